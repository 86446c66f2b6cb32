package lab

import (
	"fmt"
	"strings"

	"github.com/raftcheck/raftcheck/suites/kv"
)

// singleDirs are the names of the directory of the server of lab 2, the newest first. It is new in 2024.
var singleDirs = []string{"kvsrv1", "kvsrv"}

// findSingle returns the key-value server that is not replicated.
func (c *checkout) findSingle() *service {
	s := &service{suite: kv.Single.Name, what: "single key-value server"}
	p, found, err := c.findPackage(singleDirs...)
	if s.pkg = p.name; !found {
		return nil
	}
	start, shim := "StartKVServer", "single2024.go"
	if strings.HasSuffix(s.pkg, "1") {
		start, shim = "MakeKVServer", "single2025.go"
	}
	switch {
	case err != nil:
		s.problem = err.Error()
	case p.function(start) == nil || p.function("MakeClerk") == nil:
		s.problem = fmt.Sprintf("it does not declare %s and MakeClerk", start)
	case p.isUnwritten():
		s.problem = unwritten
	}
	s.packages = []studentPackage{p}
	s.test = testFile{shim: shim, packages: map[string]string{"server": s.pkg}}
	return s
}
