package lab

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"go/ast"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/project"
	"github.com/raftcheck/raftcheck/suites/kv"
	"github.com/raftcheck/raftcheck/suites/shards"
)

// A service is a program on the Raft of a checkout: its key-value server, or the one with shards.
type service struct {
	suite    string // that tests it
	what     string // for people
	pkg      string
	packages []studentPackage // to copy
	problem  string           // why it cannot be tested, "" if it can
	// test is a file of the test package, which describes the service. It is written last.
	test func(*module) (string, error)
}

// A studentPackage has the files of one package.
type studentPackage struct {
	name    string
	sources []source
}

// function returns the declaration of a function, or nil.
func (p studentPackage) function(name string) *ast.FuncDecl {
	for _, s := range p.sources {
		if f := s.function(name); f != nil {
			return f
		}
	}
	return nil
}

// findPackage reads the first package that exists. It returns false if no package exists, or if the package has
// only files of the lab.
func (c *checkout) findPackage(names ...string) (p studentPackage, found bool, err error) {
	for _, name := range names {
		p.name = path.Join(c.src, name)
		students, labs, err := readPackage(c.top, filepath.Join(c.root, filepath.FromSlash(p.name)))
		if errors.Is(err, fs.ErrNotExist) || err == nil && len(students) == 0 {
			continue
		}
		p.sources = separate(students, labs, map[string]bool{})
		return p, true, err
	}
	return p, false, nil
}

// serviceDirs are the names of the server's directory over the years, the newest first.
var serviceDirs = []string{"kvraft1", "kvraft"}

// startShape is what the parameters of StartKVServer look like. The group is new in 2025.
var startShape = regexp.MustCompile(`^\[\]\*\w+\.ClientEnd (\w+\.Tgid )?int \*\w+\.Persister int$`)

// findServer returns the key-value server beside the Raft.
func (c *checkout) findServer() *service {
	s := &service{suite: kv.Suite.Name, what: "key-value server"}
	p, found, err := c.findPackage(serviceDirs...)
	switch s.pkg = p.name; {
	case !found:
		return nil
	case err != nil:
		s.problem = err.Error()
		return s
	}
	start, clerk := p.function("StartKVServer"), p.function("MakeClerk")
	if start == nil || clerk == nil {
		s.problem = "it does not declare StartKVServer and MakeClerk"
		return s
	}
	results := typesOf(start.Type.Results)
	if found := strings.Join(typesOf(start.Type.Params), " "); !startShape.MatchString(found) {
		s.problem = fmt.Sprintf("expected func StartKVServer([]*labrpc.ClientEnd, int, *Persister, int), or with a tester.Tgid since 2025; found the parameters %s", found)
	} else if len(results) != 1 {
		s.problem = fmt.Sprintf("expected StartKVServer to return one value, found %d", len(results))
	} else if p.isUnwritten() {
		s.problem = unwritten
	}
	s.packages = []studentPackage{p}
	s.test = func(m *module) (string, error) { return m.serverTest(s, results[0]) }
	return s
}

// unwritten is the problem of a server that is still the lab's skeleton.
const unwritten = "its handler Get does nothing yet"

// isUnwritten reports whether the handler for reads is that of the skeleton.
func (p studentPackage) isUnwritten() bool {
	return slices.ContainsFunc(p.sources, func(file source) bool {
		return slices.ContainsFunc(file.file.Decls, func(d ast.Decl) bool {
			f, ok := d.(*ast.FuncDecl)
			return ok && f.Recv != nil && f.Name.Name == "Get" && len(typesOf(f.Type.Params)) == 2 && f.Body != nil && len(f.Body.List) == 0
		})
	})
}

// missing says why a suite for services cannot test anything.
func (c *checkout) missing(suite string) string {
	if s := c.serviceFor(suite); s != nil {
		return fmt.Sprintf("The %s in %s is not tested: %s", s.what, s.pkg, s.problem)
	}
	what, dirs := "key-value server", serviceDirs
	switch suite {
	case kv.Single.Name:
		what, dirs = "single key-value server", singleDirs
	case shards.Suite.Name:
		what, dirs = "key-value server with shards", shardDirs
	}
	return fmt.Sprintf("The checkout has no %s: there is no package %s beside %s", what, strings.Join(dirs, " or "), c.raftDir())
}

// serviceFor returns the service that a suite tests, or nil.
func (c *checkout) serviceFor(suite string) *service {
	i := slices.IndexFunc(c.services, func(s *service) bool { return s.suite == suite })
	if i < 0 {
		return nil
	}
	return c.services[i]
}

// dir returns the directory of a service in the checkout.
func (c *checkout) dir(s *service) string { return filepath.Join(c.root, filepath.FromSlash(s.pkg)) }

// testFile is the file of the test package that describes a service.
func (s *service) testFile() string { return path.Join(testPackage, s.suite+"_test.go") }

// writeServices copies the services and describes them for the test.
func (m *module) writeServices() error {
	for _, s := range m.c.services {
		for _, p := range s.packages {
			if m.done[p.name] || s.problem != "" {
				continue
			}
			if err := m.copyPackage(p.name, p.sources); err != nil {
				s.problem = err.Error()
			}
		}
		if s.problem != "" {
			continue
		}
		text, err := s.test(m)
		if err != nil {
			return err
		}
		if err := m.write(s.testFile(), text); err != nil {
			return err
		}
	}
	return nil
}

// exportRaft adds a function to a package of the student that returns the Raft of a server. Until 2024 the lab's tester
// reads the field rf of the server.
func (m *module) exportRaft(p studentPackage, server string) error {
	return m.write(path.Join(p.name, "raftcheck_raft.go"), fmt.Sprintf(
		"package %s\n\n// RaftcheckRaft returns the Raft of a server.\nfunc RaftcheckRaft(kv %s) interface{} { return kv.rf }\n",
		p.sources[0].file.Name.Name, server))
}

// imports returns the beginning of a test file that describes a service. others are names and packages of the
// checkout.
func (m *module) imports(others ...string) string {
	text := fmt.Sprintf("package raftcheck\n\nimport (\n\t%q\n", project.Module+"/adapters/lab/glue")
	for i := 0; i < len(others); i += 2 {
		text += fmt.Sprintf("\t%s %q\n", others[i], modulePath+"/"+others[i+1])
	}
	return text + ")\n"
}

// serverTest describes the key-value server. server is the type that StartKVServer returns.
func (m *module) serverTest(s *service, server string) (string, error) {
	clerk, further := "server.MakeClerk", "NewClient: storage.NewClient"
	if !strings.HasPrefix(server, "[]") {
		clerk = "func(servers []*labrpc.ClientEnd) glue.Clerk { return server.MakeClerk(servers) }" // the compiler checks its methods
		further = "Raft: server.RaftcheckRaft"
		if err := m.exportRaft(s.packages[0], server); err != nil {
			return "", err
		}
	}
	return m.imports("labrpc", m.c.rpc, "server", s.pkg, "storage", m.c.storedIn) + fmt.Sprintf(`
func init() {
	services = append(services, glue.Service(glue.Servers{
		Name:         %q,
		Start:        server.StartKVServer,
		MakeClerk:    %s,
		NewEnd:       labrpc.NewEnd,
		NewPersister: storage.NewPersister,
		%s,
	}))
}
`, m.c.dir(s), clerk, further), nil
}

// buildWithServices builds the test binary. If services do not build, the binary tests only the rest.
func (b *builder) buildWithServices(ctx context.Context, c *checkout) (output []byte, err error) {
	for {
		output, err = b.build(ctx)
		left := slices.DeleteFunc(slices.Clone(c.services), func(s *service) bool { return s.problem != "" })
		if err == nil || ctx.Err() != nil || len(left) == 0 {
			return output, err
		}
		broken := left[len(left)-1]
		for _, s := range left {
			if bytes.Contains(output, []byte(c.dir(s))) {
				broken = s
			}
		}
		if err := os.Remove(filepath.Join(b.dir, filepath.FromSlash(broken.testFile()))); err != nil {
			return nil, err
		}
		broken.problem = fmt.Sprintf("it does not build: %s", compilerError.Find(output))
	}
}
