// Package testsource hashes the source code of a Go test, so that a replay can tell an edit of the test from a fix of
// the system under test.
//
// A test consists of its function and of the declarations in _test.go files that it uses, directly or not. Uses are
// found by name, without type checking. syntax.go leaves out what does not affect the run in question.
package testsource

import (
	"crypto/sha256"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
)

// A Test is the subtest of one scenario.
type Test struct {
	// Dir is the directory of its package.
	Dir string
	// Name is its full name, such as "TestRaft/election/ReElection", and Scenario is the name of the scenario.
	Name, Scenario string
	// Functions belong to the test wherever they are declared, as does what they use in their files. Any may be nil.
	Functions []any
}

// Hashes returns a hash for each declaration of the test, by a description for users. It skips unreadable files.
func (t Test) Hashes() map[string]string {
	x := index{positions: token.NewFileSet(), isRead: map[string]bool{}, declarations: map[string][]ast.Node{}}
	entries, _ := os.ReadDir(t.Dir)
	for _, entry := range entries {
		if isTestFile(entry.Name()) {
			x.read(filepath.Join(t.Dir, entry.Name()))
		}
	}
	function, _, _ := strings.Cut(t.Name, "/")
	pending := []string{function, "TestMain", "init"}
	for _, f := range t.Functions {
		pending = append(pending, x.readFunction(f)...)
	}

	hashes := map[string]string{}
	for i := 0; i < len(pending); i++ {
		nodes := x.declarations[pending[i]]
		description := "the code of " + pending[i]
		if len(nodes) == 0 || hashes[description] != "" {
			continue
		}
		hash := sha256.New()
		for _, node := range nodes {
			pending = append(pending, t.writeSyntax(hash, node)...)
		}
		hashes[description] = fmt.Sprintf("%.8x", hash.Sum(nil))
	}
	return hashes
}

func isTestFile(path string) bool { return strings.HasSuffix(path, "_test.go") }

// An index has the top-level declarations of some files.
type index struct {
	positions    *token.FileSet
	isRead       map[string]bool       // by path
	declarations map[string][]ast.Node // by name; methods are under the name of their type
}

// read adds the declarations of a file, once.
func (x index) read(path string) {
	if x.isRead[path] {
		return
	}
	x.isRead[path] = true
	file, err := parser.ParseFile(x.positions, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return
	}

	ast.Inspect(file, func(node ast.Node) bool {
		names := declaredNames(node)
		for _, name := range names {
			if name.Name != "_" {
				x.declarations[name.Name] = append(x.declarations[name.Name], node)
			}
		}
		return names == nil
	})
}

// declaredNames returns the names under which an index keeps a node, or nil if it is not a declaration.
func declaredNames(node ast.Node) []*ast.Ident {
	switch node := node.(type) {
	case *ast.ValueSpec:
		return node.Names
	case *ast.TypeSpec:
		return []*ast.Ident{node.Name}
	case *ast.FuncDecl:
		if node.Recv.NumFields() == 0 {
			return []*ast.Ident{node.Name}
		}
		for part := range ast.Preorder(node.Recv.List[0].Type) {
			if name, ok := part.(*ast.Ident); ok {
				return []*ast.Ident{name}
			}
		}
	}
	return nil
}

// readFunction adds the file of a function that is not in a test file, and names the declarations around the function.
func (x index) readFunction(function any) (names []string) {
	value := reflect.ValueOf(function)
	if value.Kind() != reflect.Func || value.IsNil() {
		return nil
	}
	path, line := runtime.FuncForPC(value.Pointer()).FileLine(value.Pointer())
	if isTestFile(path) {
		return nil
	}

	x.read(path)
	for name, nodes := range x.declarations {
		for _, node := range nodes {
			start, end := x.positions.Position(node.Pos()), x.positions.Position(node.End())
			if start.Filename == path && start.Line <= line && line <= end.Line {
				names = append(names, name)
			}
		}
	}
	return names
}
