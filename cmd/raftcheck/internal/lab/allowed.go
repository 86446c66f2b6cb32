package lab

import (
	"fmt"
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
)

// allowedPackages are the packages of the standard library that a submission may import. With them it cannot
// change files, start processes, use the network, or change the memory of raftcheck. A slash at the end
// adds all packages below.
var allowedPackages = strings.Fields(`bufio bytes cmp compress/ container/ context crypto/md5 crypto/rand crypto/sha1
	crypto/sha256 crypto/sha512 encoding/ errors fmt hash/ io iter log log/slog maps math/ path reflect regexp slices
	sort strconv strings sync/ text/tabwriter time unicode/`)

// allowedNames are what a submission may use of further packages.
var allowedNames = map[string][]string{
	"io/ioutil":     {"Discard", "ReadAll"},
	"os":            {"Exit", "File", "Getenv", "Getpid", "LookupEnv", "Stderr", "Stdout"},
	"path/filepath": {"Base", "Dir", "Ext", "Join"},
	// The list has nothing that adds processors, see newBuilder.
	"runtime": strings.Fields(`Caller Callers CallersFrames Error Frame Frames Func FuncForPC GC GOARCH GOOS Goexit
		Gosched KeepAlive MemStats NumCPU NumGoroutine ReadMemStats SetFinalizer Stack Version`),
	"runtime/debug": {"PrintStack", "Stack"},
}

// refused returns what a submission may not have, one thing a line, or "".
func (p *program) refused() string {
	var lines []string
	refuse := func(n ast.Node, found, allowed string) {
		lines = append(lines, fmt.Sprintf("%v: found %s; allowed are %s", p.fset.Position(n.Pos()), found, allowed))
	}
	packages := "packages of the checkout and " + strings.Join(allowedPackages, ", ")
	for _, file := range p.files {
		imports := map[string]bool{}
		for _, spec := range file.Imports {
			imported := importPath(spec)
			if imports[imported] = true; !isAllowed(imported) {
				refuse(spec, "import "+spec.Path.Value, packages)
				packages = "those above"
			}
		}
		prints := map[*ast.Ident]bool{} // functions of package log that get a writer of the standard library
		ast.Inspect(file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) > 0 {
				called, _ := call.Fun.(*ast.SelectorExpr)
				writer, _ := call.Args[0].(*ast.SelectorExpr)
				if called != nil && writer != nil {
					to := p.info.Uses[writer.Sel]
					prints[called.Sel] = to != nil && !p.isStudents(to) && to.Parent() == to.Pkg().Scope()
				}
			}
			id, ok := n.(*ast.Ident)
			if !ok || p.info.Uses[id] == nil || p.isStudents(p.info.Uses[id]) {
				return true
			}
			used := p.info.Uses[id]
			from, name := used.Pkg().Path(), used.Pkg().Name()+"."+used.Name()
			switch some := allowedNames[from]; {
			case !isAllowed(from) && !imports[from]: // a method or field of a value from elsewhere
				refuse(n, name+" of package "+from, "names of packages that you may import")
			case some != nil && used.Parent() == used.Pkg().Scope() && !slices.Contains(some, used.Name()):
				refuse(n, name, used.Pkg().Name()+"."+strings.Join(some, ", "+used.Pkg().Name()+"."))
			case strings.HasPrefix(from, "log") &&
				strings.Contains(types.TypeString(used.Type(), nil), "io.Writer") && !prints[id],
				loggerState.MatchString(name):
				refuse(n, name, "loggers that only print, to os.Stdout, os.Stderr or io.Discard")
			case strings.Contains(types.TypeString(used.Type(), nil), "unsafe.Pointer"):
				refuse(n, name, "names without unsafe.Pointer, which can change any memory")
			}
			return true
		})
	}
	p.uses(func(id *ast.Ident, v *types.Var, u use, _ bool) {
		if u == changes && !p.isStudents(v) {
			refuse(id, "a change of "+v.Pkg().Name()+"."+v.Name(), "changes of your own variables")
		}
	})
	if shared := p.sharedVariables(true); shared != nil {
		lines = append(append(lines, shared...), sharing)
	}
	return strings.Join(lines, "\n")
}

// loggerState matches names of the packages log and slog with which replicas could share state.
var loggerState = regexp.MustCompile(`^(log\.Prefix|slog\.(Attr|Handler|Record|ReplaceAttr))$`)

// isAllowed reports whether a submission may import a package. The path is that in the generated module.
func isAllowed(imported string) bool {
	if strings.HasPrefix(imported, modulePath+"/") || allowedNames[imported] != nil {
		return true
	}
	return slices.ContainsFunc(allowedPackages, func(allowed string) bool {
		return imported == allowed || strings.HasSuffix(allowed, "/") && strings.HasPrefix(imported+"/", allowed)
	})
}

// isStudents reports whether something is declared in the generated module, or by the language.
func (p *program) isStudents(o types.Object) bool {
	return o.Pkg() == nil || strings.HasPrefix(o.Pkg().Path(), modulePath+"/")
}
