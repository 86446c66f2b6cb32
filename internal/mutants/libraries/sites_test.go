package libraries

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// A mutant replaces a range of bytes in one file of a library.
type mutant struct {
	file     string
	line     int
	offset   int // of old in the file
	old, new string
}

func (m mutant) String() string {
	return fmt.Sprintf("%s:%d: %s", m.file, m.line, strings.Join(strings.Fields(m.old+" → "+m.new), " "))
}

// apply returns the source of the file with the mutant.
func (m mutant) apply(source string) string {
	return source[:m.offset] + m.new + source[m.offset+len(m.old):]
}

// diagnostic matches statements that only log, measure or assert. No client can tell whether they ran, so neither they
// nor their conditions get mutants.
var diagnostic = regexp.MustCompile(`^(defer )?([\w.]*[lL]ogger(\(\))?\.|metrics\.|trace[A-Z]|assert|panic\()`)

// otherBoundary maps a comparison to the one that differs only for equal operands.
var otherBoundary = map[token.Token]token.Token{
	token.LSS: token.LEQ, token.LEQ: token.LSS, token.GTR: token.GEQ, token.GEQ: token.GTR,
}

// mutantsOf returns all mutants of a Go file. Each keeps the code that it disables, so that no variable or import
// becomes unused and the mutant still compiles.
func mutantsOf(name, source string) ([]mutant, error) {
	m := &mutator{positions: token.NewFileSet(), source: source}
	file, err := parser.ParseFile(m.positions, name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, decl := range file.Decls {
		if function, ok := decl.(*ast.FuncDecl); ok && function.Name.Name != "String" {
			ast.Inspect(function, m.visit)
		}
	}
	return m.mutants, nil
}

// A mutator collects the mutants of one file.
type mutator struct {
	positions *token.FileSet
	source    string
	mutants   []mutant
}

func (m *mutator) text(node ast.Node) string {
	return m.source[m.positions.Position(node.Pos()).Offset:m.positions.Position(node.End()).Offset]
}

// replace adds the mutant that has another text in place of a node.
func (m *mutator) replace(node ast.Node, text string) {
	at := m.positions.Position(node.Pos())
	m.mutants = append(m.mutants, mutant{
		file: at.Filename, line: at.Line, offset: at.Offset, old: m.text(node), new: text,
	})
}

func (m *mutator) hasEffect(statement ast.Stmt) bool {
	return !diagnostic.MatchString(m.text(statement))
}

// visit adds the mutants of a node, and reports whether its children may have any.
func (m *mutator) visit(node ast.Node) bool {
	if statement, ok := node.(ast.Stmt); ok && !m.hasEffect(statement) {
		return false
	}
	switch node := node.(type) {
	case *ast.BlockStmt:
		m.skipEach(node.List)
	case *ast.CaseClause:
		m.skipEach(node.Body)
	case *ast.CommClause:
		m.skipEach(node.Body)
	case *ast.IfStmt:
		if node.Else == nil && !slices.ContainsFunc(node.Body.List, m.hasEffect) {
			return false
		}
		m.force(node.Cond, true)
		m.force(node.Cond, false)
	case *ast.BinaryExpr:
		m.changeOperator(node)
	}
	return true
}

// skipEach adds a mutant for each call or assignment in a list, in which that statement does not run.
func (m *mutator) skipEach(statements []ast.Stmt) {
	for _, statement := range statements {
		canSkip := false
		switch statement := statement.(type) {
		case *ast.ExprStmt, *ast.IncDecStmt:
			canSkip = true
		case *ast.AssignStmt:
			canSkip = statement.Tok != token.DEFINE
		}
		if canSkip && m.hasEffect(statement) {
			m.replace(statement, "if false { "+m.text(statement)+" }")
		}
	}
}

// force adds the mutant in which a condition is still evaluated, but always has the given value.
func (m *mutator) force(condition ast.Expr, value bool) {
	if value {
		m.replace(condition, "("+m.text(condition)+" || true)")
	} else {
		m.replace(condition, "(("+m.text(condition)+") && false)")
	}
}

// changeOperator adds the mutants that ignore one side of && or ||, or that are off by one.
func (m *mutator) changeOperator(e *ast.BinaryExpr) {
	switch e.Op {
	case token.LAND, token.LOR:
		neutral := e.Op == token.LAND
		m.force(e.X, neutral)
		m.force(e.Y, neutral)
	case token.ADD, token.SUB:
		if m.text(e.Y) == "1" {
			m.replace(e, m.text(e.X))
		}
	case token.LSS, token.LEQ, token.GTR, token.GEQ:
		m.replace(e, fmt.Sprintf("%s %v %s", m.text(e.X), otherBoundary[e.Op], m.text(e.Y)))
	}
}

func TestMutantsOf(t *testing.T) {
	const source = `package p
func f() {
	if a < b && c { n = n + 1 }
	if d { r.logger.Info(n + 1) }
}`
	mutants, err := mutantsOf("p.go", source)
	require.NoError(t, err)

	var lines []string
	for _, m := range mutants {
		lines = append(lines, strings.TrimSpace(strings.Split(m.apply(source), "\n")[m.line-1]))
	}
	require.Equal(t, []string{
		"if (a < b && c || true) { n = n + 1 }",
		"if ((a < b && c) && false) { n = n + 1 }",
		"if (a < b || true) && c { n = n + 1 }",
		"if a < b && (c || true) { n = n + 1 }",
		"if a <= b && c { n = n + 1 }",
		"if a < b && c { if false { n = n + 1 } }",
		"if a < b && c { n = n }",
	}, lines)
}
