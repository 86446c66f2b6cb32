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

// A mutant is a small change to one expression or statement of a library.
type mutant struct {
	id       int // its number in the sample, or 0 if it is not in the sample
	file     string
	line     int
	function string
	change   string // says what the mutant does
	excerpt  string // the lines around it
	commit   string // the fix that it undoes, if it is a [realBug]; it then has only an ID and a change

	// The mutant wraps the bytes from start to end in prefix and suffix. The prefix is a format for the ID.
	start, end     int
	prefix, suffix string
	// operator, if not "", is the comparison at operatorOffset, which becomes an argument of the wrapper.
	operator       string
	operatorOffset int
}

func (m *mutant) String() string {
	if m.commit != "" {
		return fmt.Sprintf("#%d %s: %s", m.id, m.commit, m.change)
	}
	return fmt.Sprintf("#%d %s:%d in %s: %s", m.id, m.file, m.line, m.function, m.change)
}

// instrument returns a source in which each of the mutants can be switched on. They must be in the order of
// [mutantsOf].
func instrument(source string, mutants []*mutant) string {
	inserted := map[int]string{} // before the byte at each offset
	for _, m := range mutants {
		inserted[m.start] += fmt.Sprintf(m.prefix, m.id)
		inserted[m.end] = m.suffix + inserted[m.end]
		if m.operator != "" {
			inserted[m.operatorOffset] += `, "`
			inserted[m.operatorOffset+len(m.operator)] += `",`
		}
	}

	var result strings.Builder
	for offset := range len(source) {
		result.WriteString(inserted[offset])
		result.WriteByte(source[offset])
	}
	return result.String()
}

// diagnostic matches statements that only log, measure or assert. No client can tell whether they ran, so neither they
// nor their conditions get mutants.
var diagnostic = regexp.MustCompile(
	`^(defer )?([\w.]*([lL]ogger(\(\))?\.|[sS]aturation\.|Stats\(|\.observe\()|metrics\.|trace[A-Z]|assert|panic\()`)

// formatter matches the names of functions that only produce text or metrics.
var formatter = regexp.MustCompile(`^(String|Describe.*|.*Stats)$`)

// locking matches calls on a mutex. Without one half of such a pair, any test fails, which would inflate the score.
var locking = regexp.MustCompile(`\.R?(Lock|Unlock)\(\)$`)

// otherBoundary maps a comparison to the one that differs only for equal operands.
var otherBoundary = map[token.Token]token.Token{
	token.LSS: token.LEQ, token.LEQ: token.LSS, token.GTR: token.GEQ, token.GEQ: token.GTR,
}

// mutantsOf returns all mutants of a Go file. A mutant comes before those that it encloses.
func mutantsOf(name, source string) ([]*mutant, error) {
	m := &mutator{positions: token.NewFileSet(), source: source, lines: strings.Split(source, "\n")}
	file, err := parser.ParseFile(m.positions, name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, decl := range file.Decls {
		if function, ok := decl.(*ast.FuncDecl); ok && !formatter.MatchString(function.Name.Name) {
			m.function = function.Name.Name
			ast.Inspect(function, m.visit)
		}
	}
	return m.mutants, nil
}

// A mutator collects the mutants of one file.
type mutator struct {
	positions *token.FileSet
	source    string
	lines     []string // of the source
	function  string   // the one that is being visited
	mutants   []*mutant
}

func (m *mutator) offset(pos token.Pos) int { return m.positions.Position(pos).Offset }

func (m *mutator) text(node ast.Node) string {
	return m.source[m.offset(node.Pos()):m.offset(node.End())]
}

// wrap adds and returns a mutant of a node. The effect describes what the node becomes.
func (m *mutator) wrap(node ast.Node, prefix, suffix, effect string) *mutant {
	at := m.positions.Position(node.Pos())
	added := &mutant{
		file: at.Filename, line: at.Line, function: m.function, excerpt: m.excerpt(at.Line),
		change: fmt.Sprintf("%.120s → %s", oneLine(m.text(node)), effect),
		start:  at.Offset, end: m.offset(node.End()), prefix: prefix, suffix: suffix,
	}
	m.mutants = append(m.mutants, added)
	return added
}

// excerpt returns a marked line with its neighbors.
func (m *mutator) excerpt(line int) string {
	const context = 5
	var shown []string
	for n := max(1, line-context); n <= min(len(m.lines), line+context); n++ {
		mark := " "
		if n == line {
			mark = ">"
		}
		shown = append(shown, fmt.Sprintf("    %s %4d %s", mark, n, strings.ReplaceAll(m.lines[n-1], "\t", "  ")))
	}
	return strings.Join(shown, "\n")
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
			canSkip = !locking.MatchString(m.text(statement))
		case *ast.AssignStmt:
			canSkip = statement.Tok != token.DEFINE
		}
		if canSkip && m.hasEffect(statement) {
			m.wrap(statement, "if !mutation.On(%d) { ", " }", "skipped")
		}
	}
}

// force adds the mutant in which a condition is still evaluated, but always has the given value.
func (m *mutator) force(condition ast.Expr, value bool) {
	m.wrap(condition, "mutation.Choose(%d, ", fmt.Sprintf(", %t)", value), fmt.Sprint(value))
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
			m.wrap(e, "mutation.Shift(%d, ", fmt.Sprintf(", -(%v1))", e.Op), m.text(e.X))
		}
	case token.LSS, token.LEQ, token.GTR, token.GEQ:
		added := m.wrap(e, "mutation.Compare(%d, ", ")", otherBoundary[e.Op].String())
		added.operator = e.Op.String()
		added.operatorOffset = m.offset(e.OpPos)
	}
}

func TestMutantsOf(t *testing.T) {
	const source = `package p
func f() {
	if a < b && c { n = n + 1 }
	r.mu.Lock()
	if d { r.logger.Info(n + 1) }
}`
	mutants, err := mutantsOf("p.go", source)
	require.NoError(t, err)

	var changes []string
	for i, m := range mutants {
		m.id = i + 1
		changes = append(changes, m.change)
	}
	require.Equal(t, []string{
		"a < b && c → true", "a < b && c → false", "a < b → true", "c → true", "a < b → <=",
		"n = n + 1 → skipped", "n + 1 → n",
	}, changes)

	require.Contains(t, strings.ReplaceAll(instrument(source, mutants), "mutation.", ""),
		`if Choose(1, Choose(2, Choose(3, Compare(5, a , "<", b), true) && Choose(4, c, true), false), true) `+
			`{ if !On(6) { n = Shift(7, n + 1, -(+1)) } }`)
}
