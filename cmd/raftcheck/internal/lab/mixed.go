package lab

import (
	"go/ast"
	"maps"
	"path"
	"slices"
	"strings"
)

// separate returns a package without the lab's tester, if files have code of both. It leaves
// out functions of the student's files that take a type of the tester, or a test. From the lab's files it
// takes methods of the student's types, and what the student's code uses. used are further
// names that are needed.
func separate(students, labs []source, used map[string]bool) (sources []source) {
	own := map[string]bool{}
	for _, s := range students {
		for _, d := range s.file.Decls {
			for _, name := range declared(d) {
				own[name] = true
			}
		}
	}
	testers := slices.DeleteFunc(append([]string{persisterType}, testerTypes...),
		func(name string) bool { return own[name] })
	used = maps.Clone(used)
	for _, s := range students {
		sources = append(sources, s.only(func(d ast.Decl) bool {
			f, ok := d.(*ast.FuncDecl)
			keep := !ok || !slices.ContainsFunc(typesOf(f.Type.Params), func(t string) bool {
				return t == "*testing.T" || slices.Contains(testers[1:], t[strings.LastIndexAny(t, ".*]")+1:])
			})
			if keep {
				addTo(used, d)
			}
			return keep
		}))
	}
	// Code that is taken may use more of the lab's files.
	taken := map[ast.Decl]bool{}
	for before := -1; before < len(taken); {
		before = len(taken)
		for _, s := range labs {
			for _, d := range s.file.Decls {
				f, isFunc := d.(*ast.FuncDecl)
				isMethod := isFunc && f.Recv != nil
				isOwn := func(receiver string) bool { return own[strings.TrimPrefix(receiver, "*")] }
				wanted := isMethod && slices.ContainsFunc(typesOf(f.Recv), isOwn) ||
					slices.ContainsFunc(declared(d), func(name string) bool { return used[name] && !own[name] })
				names := identifiers(d)
				if wanted && !taken[d] && !slices.ContainsFunc(testers, func(name string) bool { return names[name] }) {
					taken[d] = true
					addTo(used, d)
				}
			}
		}
	}
	for _, s := range labs {
		if slices.ContainsFunc(s.file.Decls, func(d ast.Decl) bool { return taken[d] }) {
			sources = append(sources, s.only(func(d ast.Decl) bool { return taken[d] }))
		}
	}
	return sources
}

// declared returns the names that a declaration adds to the package.
func declared(d ast.Decl) (names []string) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		if d.Recv == nil {
			names = append(names, d.Name.Name)
		}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}

// identifiers returns the names in a part of a file, without those after a dot.
func identifiers(n ast.Node) map[string]bool {
	names := map[string]bool{}
	addTo(names, n)
	return names
}

func addTo(names map[string]bool, n ast.Node) {
	ast.Inspect(n, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.SelectorExpr:
			addTo(names, n.X)
			return false
		case *ast.Field: // its name refers to nothing
			addTo(names, n.Type)
			return false
		case *ast.Ident:
			names[n.Name] = true
		}
		return true
	})
}

// selected returns the names that files use of a package. The imports may rename it.
func selected(sources []source, pkg string, declared []source) map[string]bool {
	names := map[string]bool{}
	for _, s := range sources {
		qualifier := ""
		if len(declared) > 0 {
			qualifier = declared[0].file.Name.Name
		}
		for _, spec := range s.file.Imports {
			if spec.Name != nil && path.Base(strings.Trim(spec.Path.Value, "\"`")) == path.Base(pkg) {
				qualifier = spec.Name.Name
			}
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			if selector, ok := n.(*ast.SelectorExpr); ok {
				if x, ok := selector.X.(*ast.Ident); ok && x.Name == qualifier {
					names[selector.Sel.Name] = true
				}
			}
			return true
		})
	}
	return names
}

// only returns the file with the imports, and the other declarations that are to be kept.
// Imports that only the others use get the name _.
func (s source) only(keep func(ast.Decl) bool) source {
	var kept []ast.Decl
	used, left := map[string]bool{}, map[string]bool{}
	for _, d := range s.file.Decls {
		g, ok := d.(*ast.GenDecl)
		switch isImport := ok && len(g.Specs) > 0 && declared(d) == nil; {
		case isImport:
			kept = append(kept, d)
		case keep(d):
			kept = append(kept, d)
			addTo(used, d)
		default:
			s.left = append(s.left, d)
			addTo(left, d)
		}
	}
	if s.left == nil {
		return s
	}
	file := *s.file
	file.Decls, file.Imports = kept, nil
	for _, spec := range s.file.Imports {
		name := path.Base(strings.Trim(spec.Path.Value, "\"`"))
		if spec.Name != nil {
			name = spec.Name.Name
		}
		short := strings.TrimRight(name, "0123456789") // the lab's tester1 is package tester
		if (left[name] || left[short]) && !used[name] && !used[short] {
			s.left = append(s.left, spec)
		} else {
			file.Imports = append(file.Imports, spec)
		}
	}
	s.file = &file
	return s
}
