package lab

import (
	"embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/raftcheck/raftcheck/cmd/raftcheck/internal/launch"
	"github.com/raftcheck/raftcheck/internal/project"
)

// shims are the files that raftcheck adds to the generated module: stand-ins for the lab's own packages, and the test.
//
//go:embed shims
var shims embed.FS

// labPackages are the lab's own packages that a Raft imports. Each has a stand-in.
var labPackages = []string{"labrpc", "labgob", "tester1"}

const (
	// modulePath is the import path of every generated module. So a checkout cannot choose the path of
	// raftcheck or of a module that it needs.
	modulePath = "6.5840"
	// testPackage is the package of the generated module with the test that runs the suites.
	testPackage = project.GeneratedTests
)

// A module is generated around a checkout. It has the student's packages, the stand-ins,
// and the test.
type module struct {
	root          *os.Root // dir
	c             *checkout
	electionsOnly bool
	done          map[string]bool // packages that are written
}

// assemble creates the module for a checkout in dir.
func assemble(c *checkout, dir string, electionsOnly bool) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	m := &module{root: root, c: c, electionsOnly: electionsOnly, done: map[string]bool{testPackage: true}}
	steps := []func() error{
		func() error { return m.shim("labrpc", c.rpc) },
		m.writeTester,
		func() error { return m.copyPackage(c.raft, c.sources) },
		m.writePersister,
		m.writeTest,
		m.writeServices,
		m.writeGoMod,
	}
	if c.tinyKV {
		steps = []func() error{
			func() error { return m.copyPackage(c.raft, c.sources) }, m.writeTinyKVTest, m.writeGoMod,
		}
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// shimFor returns the folder of the stand-in for a package of the generated module, if it has one.
func shimFor(pkg string) (name string, ok bool) {
	if pkg == protobufStandIn {
		return "protobuf", true
	}
	return path.Base(pkg), slices.Contains(labPackages, path.Base(pkg))
}

// shim writes the stand-in for a package.
func (m *module) shim(name, pkg string) error {
	if m.done[pkg] {
		return nil
	}
	m.done[pkg] = true
	file := strings.TrimSuffix(name, "1") + ".go"
	const rpcShim = project.Command + "/internal/lab/shims/labrpc"
	to := path.Join(pkg, project.Generated+file)
	return m.copyShim(path.Join(name, file), to, rpcShim, modulePath+"/"+m.c.rpc)
}

// writeTester writes the stand-in for the lab's tester if that declares the Persister.
func (m *module) writeTester() error {
	if m.c.storedIn == m.c.raft {
		return nil
	}
	return m.shim("tester1", m.c.storedIn)
}

// writePersister writes the Persister into the package that had the lab's.
func (m *module) writePersister() error {
	pkg := "tester"
	if m.c.storedIn == m.c.raft {
		pkg = m.c.sources[0].file.Name.Name
	}
	edits := []string{"package shims", "package " + pkg}
	if m.c.readsCopies() {
		edits = append(edits, "neverNil = false", "neverNil = true")
	}
	return m.copyShim("persister.go", path.Join(m.c.storedIn, project.Generated+"persister.go"), edits...)
}

// copyPackage copies the student's files of a package and the packages of the checkout
// that they import. Import paths become those of the generated module.
func (m *module) copyPackage(name string, sources []source) error {
	m.done[name] = true
	for _, s := range sources {
		var imports []string
		text, err := s.text(func(imported string) (string, bool) {
			if imported == protobuf {
				imports = append(imports, protobufStandIn)
				return modulePath + "/" + protobufStandIn, true
			}
			local, ok := m.c.local(name, imported)
			if ok {
				imports = append(imports, local)
			}
			return modulePath + "/" + local, ok
		}, m.c.old, m.c.graded)
		if err != nil {
			return err
		}
		if err := m.write(path.Join(name, filepath.Base(s.path)), text); err != nil {
			return err
		}
		for _, other := range imports {
			if m.done[other] {
				continue
			}
			if !filepath.IsLocal(filepath.FromSlash(other)) {
				return fmt.Errorf("the checkout imports %s, which is outside of the checkout", other)
			}
			if name, ok := shimFor(other); ok {
				if err := m.shim(name, other); err != nil {
					return err
				}
				continue
			}
			students, labs, err := readPackage(m.c.top, filepath.Join(m.c.root, filepath.FromSlash(other)))
			if err != nil {
				return fmt.Errorf("%s imports %s of the checkout: %w", s.path, other, err)
			}
			used := selected(sources, other, slices.Concat(students, labs))
			if err := m.copyPackage(other, separate(students, labs, used)); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeTest writes the test that runs the suites, and the one that examines the types.
func (m *module) writeTest() error {
	asks, skips := m.c.testerHabits()
	return m.writeTestFile(path.Join(testPackage, "raft_test.go"), testFile{
		shim:      "raft.go",
		directory: m.c.raftDir(),
		packages:  map[string]string{"raft": m.c.raft},
		constants: map[string]bool{
			"asksBeforeInstalling": asks,
			"skipsBehindSnapshots": skips,
			"electionsOnly":        m.electionsOnly,
			"snapshotUnwritten":    m.c.lacks("Snapshot"),
		},
	})
}

// A testFile is a file of shims/suites, with what it needs to know about the checkout.
type testFile struct {
	shim      string
	directory string            // replaces "checkout/directory"
	packages  map[string]string // the package that replaces "checkout/<key>", except for labrpc and storage
	constants map[string]bool   // the values of constants that the file declares as false
}

// writeTestFile writes a file of the test package.
func (m *module) writeTestFile(name string, f testFile) error {
	edits := []string{`"checkout/directory"`, strconv.Quote(f.directory)}
	packages := map[string]string{"labrpc": m.c.rpc, "storage": m.c.storedIn}
	maps.Copy(packages, f.packages)
	for role, pkg := range packages {
		edits = append(edits, strconv.Quote("checkout/"+role), strconv.Quote(modulePath+"/"+pkg))
	}
	for constant, value := range f.constants {
		edits = append(edits, constant+" = false", fmt.Sprintf("%s = %t", constant, value))
	}
	return m.copyShim(path.Join("suites", f.shim), name, edits...)
}

// copyShim writes a file of the folder shims to the module. edits are pairs of an old text and a new one.
func (m *module) copyShim(shim, name string, edits ...string) error {
	text, err := shims.ReadFile(path.Join("shims", shim))
	if err != nil {
		return err
	}
	code := strings.TrimPrefix(string(text), "//go:build ignore\n")
	return m.write(name, strings.NewReplacer(edits...).Replace(code))
}

// writeGoMod writes the module's go.mod. It requires the raftcheck that this program was
// built from, what that requires and, unless the checkout is graded, what the checkout requires.
func (m *module) writeGoMod() error {
	goMod, err := os.ReadFile(filepath.Join(launch.Source(), "go.mod"))
	sums, unread := os.ReadFile(filepath.Join(launch.Source(), "go.sum"))
	if err := errors.Join(err, unread); err != nil {
		return fmt.Errorf("raftcheck needs its own source to build the checkout with. "+
			"Run go install in a clone, and keep the clone: %w", err)
	}
	var text strings.Builder
	text.WriteString(strings.Replace(string(goMod), "module "+project.Module, "module "+modulePath, 1))
	fmt.Fprintf(&text, "require %s v0.0.0\nreplace %[1]s => %q\n", project.Module, launch.Source())
	if own := m.c.goMod; own != nil && !m.c.graded {
		for _, r := range own.Require {
			if r.Path != project.Module {
				fmt.Fprintf(&text, "require %s %s\n", r.Path, r.Version)
			}
		}
		for _, r := range own.Replace {
			if r.Old.Path == project.Module {
				continue // the checkout is not tested by its own copy of raftcheck
			}
			to := r.New.Path
			if r.New.Version == "" && !filepath.IsAbs(to) {
				to = filepath.Join(m.c.root, filepath.FromSlash(to))
			}
			fmt.Fprintf(&text, "replace %s %s => %q %s\n", r.Old.Path, r.Old.Version, to, r.New.Version)
		}
		if data, err := os.ReadFile(filepath.Join(m.c.root, "go.sum")); err == nil {
			sums = slices.Concat(data, []byte("\n"), sums)
		}
	}
	if err := m.write("go.mod", text.String()); err != nil {
		return err
	}
	return m.write("go.sum", string(sums))
}

// write writes a file of the module.
func (m *module) write(name, text string) error {
	if err := m.root.MkdirAll(filepath.Dir(filepath.FromSlash(name)), 0o777); err != nil {
		return err
	}
	return m.root.WriteFile(filepath.FromSlash(name), []byte(text), 0o666)
}
