package lab

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/project"
)

// sharing says why package variables that change are a problem.
const sharing = "All replicas share package variables here, and they survive crashes. " +
	"Make them fields of your Raft or server."

// sharedVariables names each package variable of the student that functions may change after initialization. It
// looks only at the code in the directory dir and below.
func (p *program) sharedVariables(dir string) (notes []string) {
	noted := map[*types.Var]bool{}
	p.uses(func(id *ast.Ident, v *types.Var, u use, once bool) {
		if u != reads && !once && p.isStudents(v) && !noted[v] && isBelow(p.fset.Position(id.Pos()).Filename, dir) {
			noted[v] = true
			notes = append(notes,
				fmt.Sprintf("%v may change the package variable %s.", p.fset.Position(id.Pos()), v.Name()))
		}
	})
	return notes
}

// A use is what code does with a variable.
type use int

const (
	reads   use = iota
	shares      // code elsewhere gets a reference, with which it may change the variable
	changes     // or takes the address
)

// uses calls f for each use of a package variable in the student's functions. once is true in init functions
// and in what a sync.Once runs.
func (p *program) uses(f func(id *ast.Ident, v *types.Var, u use, once bool)) {
	for _, file := range p.files {
		ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
			id, _ := n.(*ast.Ident)
			v, ok := p.info.Uses[id].(*types.Var)
			inFunction := slices.ContainsFunc(stack, func(n ast.Node) bool { _, ok := n.(*ast.BlockStmt); return ok })
			if ok && inFunction && v.Pkg() != nil && v.Parent() == v.Pkg().Scope() {
				f(id, v, p.useOf(id, stack), slices.ContainsFunc(stack, p.runsOnce))
			}
			return true
		})
	}
}

func (p *program) runsOnce(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.FuncDecl:
		return n.Recv == nil && n.Name.Name == "init"
	case *ast.CallExpr:
		called, ok := n.Fun.(*ast.SelectorExpr)
		if !ok || called.Sel.Name != "Do" || !isOnce(p.info.TypeOf(called.X)) {
			return false
		}
		id, _ := called.X.(*ast.Ident) // each replica can have a field or a local variable
		v := p.info.Uses[id]
		return v != nil && v.Parent() == v.Pkg().Scope()
	}
	return false
}

// useOf returns what the code around an expression does with it. The last node of the stack contains the expression.
func (p *program) useOf(e ast.Expr, stack []ast.Node) use {
	parent, above := stack[len(stack)-1], stack[:len(stack)-1]
	switch parent := parent.(type) {
	case *ast.SelectorExpr:
		method, ok := p.info.Uses[parent.Sel].(*types.Func)
		switch {
		case !ok:
			return p.useOf(parent, above) // of a field, or of a variable of another package
		case refers(method.Signature().Recv().Type()):
			return shares
		}
		return reads
	case *ast.ParenExpr, *ast.StarExpr, *ast.SliceExpr:
		return p.useOf(parent.(ast.Expr), above)
	case *ast.TypeAssertExpr:
		if parent.Type != nil { // otherwise a switch gives the value other types
			return p.useOf(parent, above)
		}
	case *ast.IndexExpr:
		if parent.X == e {
			return p.useOf(parent, above)
		}
		return reads
	case *ast.AssignStmt:
		if t := p.info.TypeOf(e); slices.Contains(parent.Lhs, e) && (isOnce(t) || !isTool(t)) {
			return changes
		}
	case *ast.IncDecStmt:
		return changes
	case *ast.RangeStmt:
		switch {
		case e != parent.X:
			return changes
		case !refers(p.info.TypeOf(parent.Key)) && !refers(p.info.TypeOf(parent.Value)):
			return reads
		}
	case *ast.UnaryExpr:
		t := p.info.TypeOf(e)
		switch {
		case parent.Op == token.ARROW:
			return p.useOf(parent, above)
		case parent.Op == token.AND && (isOnce(t) || !isTool(t)):
			return changes
		}
		return reads
	case *ast.BinaryExpr:
		return reads
	case *ast.CallExpr:
		called, _ := parent.Fun.(*ast.Ident)
		if s, ok := parent.Fun.(*ast.SelectorExpr); ok {
			called = s.Sel
		}
		if f := p.info.Uses[called]; f != nil && readers.MatchString(types.ObjectString(f, nil)) &&
			isTable(p.info.TypeOf(e)) {
			return reads
		}
	}
	if refers(p.info.TypeOf(e)) {
		return shares
	}
	return reads
}

// readers matches functions that do not change the slices and maps that they get, and do not return them.
var readers = regexp.MustCompile(`^(builtin (cap|len|max|min|panic)|` +
	`func (\(\*log\.Logger\)|errors|fmt\.(Errorf|Print|Sprint)|log|strings|` +
	`slices\.(Binary|Clone|Contains|Equal|Index|M|Sorted|Values)|maps\.(Clone|Equal|Keys|Values)|` +
	`sort\.Search|github\.com/raftcheck/|` + regexp.QuoteMeta(modulePath+"/"+project.Generated) + `))`)

// tool matches types whose values have no state of a Raft.
var tool = regexp.MustCompile(`^(log/|math/)?(sync\.(Cond|Mutex|Once|RWMutex|WaitGroup)|` +
	`(log|slog)\.Logger|os\.File|rand(/v2)?\.Rand|regexp\.Regexp|time\.Location)$`)

func isOnce(t types.Type) bool { return isTool(t) && strings.HasSuffix(t.String(), "sync.Once") }

// isTable reports whether something is a slice or map whose elements refer to nothing.
func isTable(t types.Type) bool {
	switch t := t.Underlying().(type) {
	case *types.Slice:
		return !refers(t.Elem())
	case *types.Map:
		return !refers(t.Key()) && !refers(t.Elem())
	}
	return false
}

func isTool(t types.Type) bool {
	return t != nil && tool.MatchString(strings.TrimLeft(types.TypeString(t, nil), "*"))
}

// refers reports whether code that has a value of this type can change something behind it.
func refers(t types.Type) bool {
	if t == nil || isTool(t) || types.Identical(t, types.Universe.Lookup("error").Type()) {
		return false
	}
	switch t := t.Underlying().(type) {
	case *types.Array:
		return refers(t.Elem())
	case *types.Tuple: // a value, and whether it exists
		return refers(t.At(0).Type())
	case *types.Struct:
		return slices.ContainsFunc(slices.Collect(t.Fields()), func(f *types.Var) bool { return refers(f.Type()) })
	case *types.Basic:
		return false
	}
	return true
}

// isStudents reports whether something is declared in a package of the checkout, or by the language.
func (p *program) isStudents(o types.Object) bool {
	return o.Pkg() == nil ||
		strings.HasPrefix(o.Pkg().Path(), modulePath+"/") && !strings.Contains(o.Pkg().Path(), project.Generated)
}
