package docs

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// maxAssignedValues allows a swap, or a pair such as an index and its term.
const maxAssignedValues = 2

// compressedStatements returns a message for each statement of a Go file that hides one effect behind another.
func compressedStatements(name, source string) ([]string, error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	var messages []string
	for node := range ast.Preorder(file) {
		if problem := problemOf(node); problem != "" {
			messages = append(messages, fmt.Sprintf("%s: %s", positions.Position(node.Pos()), problem))
		}
	}
	return messages, nil
}

// problemOf returns what is wrong with a node, or "" if nothing is.
func problemOf(node ast.Node) string {
	var init ast.Stmt
	switch node := node.(type) {
	case *ast.IfStmt:
		init = node.Init
	case *ast.SwitchStmt:
		init = node.Init
	case *ast.TypeSwitchStmt:
		init = node.Init
	case *ast.ForStmt:
		// Assigning to the loop variable is what this position is for.
		if _, assigns := node.Init.(*ast.AssignStmt); !assigns {
			init = node.Init
		}
	case *ast.AssignStmt:
		if len(node.Rhs) > maxAssignedValues {
			return fmt.Sprintf("the statement assigns %d values; give each its own line", len(node.Rhs))
		}
	}

	if init != nil && !isDeclaration(init) {
		return "the header has a side effect; move it to a statement of its own"
	}
	return ""
}

// isDeclaration reports whether a statement is a short variable declaration, such as err := f().
func isDeclaration(statement ast.Stmt) bool {
	assignment, ok := statement.(*ast.AssignStmt)
	return ok && assignment.Tok == token.DEFINE
}

func TestCompressedStatements(t *testing.T) {
	for statement, want := range map[string]int{
		"if err := f(); err != nil {}":  0,
		"for i = 0; i < n; i++ {}":      0,
		"a, b = b, a":                   0,
		"a, b, c := f()":                0,
		"if mu.Unlock(); !ok {}":        1,
		"if n++; n > 1 {}":              1,
		"if a {} else if x = f(); x {}": 1,
		"switch c <- 1; {}":             1,
		"switch f(); x.(type) {}":       1,
		"for f(); ok; {}":               1,
		"a, b, c = 1, 2, 3":             1,
	} {
		messages, err := compressedStatements("p.go", "package p; func _() { "+statement+" }")
		require.NoError(t, err)
		require.Len(t, messages, want, statement)
	}
}

// TestOneEffectPerStatement checks all Go files outside testdata directories, which imitate other people's code.
func TestOneEffectPerStatement(t *testing.T) {
	list, err := exec.Command("git", "-C", "..", "ls-files", "*.go", ":!*/testdata/*").Output()
	if err != nil {
		t.Skipf("the test needs a clone of the repository: %v", err)
	}
	names := strings.Fields(string(list))
	require.Contains(t, names, "raft/raft.go")

	for _, name := range names {
		messages, err := compressedStatements(name, read(t, "../"+name))
		require.NoError(t, err)
		for _, message := range messages {
			t.Error(message)
		}
	}
}
