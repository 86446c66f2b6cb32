package lab

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// A program has the types of a package in the generated module, and of all packages that it imports. They
// come from the files that are compiled.
type program struct {
	fset     *token.FileSet
	packages map[string]goPackage // by import path
	checked  map[string]*types.Package
	info     types.Info  // of the student's files
	files    []*ast.File // those of the student
}

// A goPackage has a part of the output of go list -json.
type goPackage struct {
	ImportPath, Dir         string
	GoFiles, IgnoredGoFiles []string
}

// load returns the types of the module.
func (b *builder) load(ctx context.Context) (*program, error) {
	const fields = "-json=ImportPath,Dir,GoFiles,IgnoredGoFiles"
	output, err := b.goCommand(ctx, "list", "-e", "-test", "-deps", fields, "./"+testPackage).Output()
	if err != nil {
		return nil, errors.New(stderrOf(err))
	}
	p := &program{
		fset:     token.NewFileSet(),
		packages: map[string]goPackage{},
		checked:  map[string]*types.Package{"unsafe": types.Unsafe},
		info: types.Info{
			Defs:  map[*ast.Ident]types.Object{},
			Uses:  map[*ast.Ident]types.Object{},
			Types: map[ast.Expr]types.TypeAndValue{},
		},
	}
	for decoder := json.NewDecoder(bytes.NewReader(output)); decoder.More(); {
		var found goPackage
		if err := decoder.Decode(&found); err != nil {
			return nil, err
		}
		p.packages[found.ImportPath] = found
	}
	for _, path := range slices.Sorted(maps.Keys(p.packages)) {
		// A package for its own test has a space.
		if strings.HasPrefix(path, modulePath+"/") && !strings.Contains(path, " ") {
			_, _ = p.Import(path) // the compiler reports errors
		}
	}
	return p, nil
}

// Import implements [types.Importer].
func (p *program) Import(path string) (*types.Package, error) {
	switch done, ok := p.checked[path]; {
	case ok && done == nil:
		return nil, errors.New("this package of yours imports itself, directly or through others")
	case ok:
		return done, nil
	}
	found, ok := p.packages[path]
	if !ok {
		return nil, fmt.Errorf("there is no package %s", path)
	}
	names := found.GoFiles
	if strings.HasPrefix(path, modulePath+"/") {
		names = append(names, found.IgnoredGoFiles...) // with cgo, which the race detector needs, they are compiled
	}
	var files []*ast.File
	before := len(p.files)
	for _, name := range names {
		file, _ := parser.ParseFile(p.fset, filepath.Join(found.Dir, name), nil,
			parser.ParseComments|parser.SkipObjectResolution)
		if file == nil || name == assignedFile { // its import would add all of raftcheck
			continue
		}
		files = append(files, file)
		isLineComment := func(c *ast.CommentGroup) bool { return strings.HasPrefix(c.List[0].Text, lineComment) }
		if slices.ContainsFunc(file.Comments, isLineComment) {
			p.files = append(p.files, file)
		}
	}
	students := len(p.files) > before
	config := types.Config{Importer: p, IgnoreFuncBodies: !students, FakeImportC: true, Error: func(error) {}}
	p.checked[path] = nil // it may import itself
	done, _ := config.Check(path, p.fset, files, &p.info)
	p.checked[path] = done
	return done, nil
}
