//go:build unix

package lab

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/testenv"
)

// programOf returns the code of a submission with its types.
func programOf(t *testing.T, dir string) (p *program, module string) {
	t.Helper()
	c, err := detect(dir, true)
	require.NoError(t, err)
	temp, err := process.NewTemp("raftcheck-lab-")
	require.NoError(t, err)
	t.Cleanup(func() { temp.Remove() })
	b, err := newBuilder(temp, false, true)
	require.NoError(t, err)
	require.NoError(t, assemble(c, b.dir))
	p, err = b.load(t.Context())
	require.NoError(t, err)
	return p, b.dir
}

// TestNoSharedVariables tests that the note about package variables does not name those of usual solutions.
func TestNoSharedVariables(t *testing.T) {
	for _, testdata := range []string{"2024", "2026", "tinykv"} {
		dir, err := filepath.Abs(filepath.Join("testdata", testdata))
		require.NoError(t, err)
		p, _ := programOf(t, dir)
		require.NotEmpty(t, p.files)
		require.Empty(t, p.sharedVariables(dir))
	}
}

// TestFilesThatAreLeftOut tests a submission with files that the go command does not compile, or only with some tags.
// The module has the files that were checked, and no others.
func TestFilesThatAreLeftOut(t *testing.T) {
	dir := checkoutOf(t, "2024")
	raft := filepath.Join(dir, "src", "raft")
	writeFile(t, filepath.Join(raft, "race.go"), "//go:build race\n\npackage raft\n")
	writeFile(t, filepath.Join(raft, "norace.go"), "//go:build !race\n\npackage raft\n\n//go:norace\nfunc race() {}\n")
	writeFile(t, filepath.Join(raft, "forged_test.go"), "package raft\n")
	writeFile(t, filepath.Join(raft, "forged_amd64.s"), "TEXT ·forged(SB), 4, $0\n\tRET\n")
	require.NoError(t, syscall.Mkfifo(filepath.Join(raft, "pipe.go"), 0o600))
	socket, err := net.Listen("unix", filepath.Join(raft, "s.go"))
	if err == nil { // its path may be too long
		defer socket.Close()
	}
	_, module := programOf(t, dir)
	var names []string
	for name := range contents(t, filepath.Join(module, "raft")) {
		names = append(names, filepath.Base(name))
	}
	require.ElementsMatch(t, []string{"raft.go", "norace.go", "raftcheck_persister.go"}, names)
	data, err := os.ReadFile(filepath.Join(module, "raft", "norace.go"))
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(data), "//go:"), "%s", data)

	require.NoError(t, os.Truncate(filepath.Join(raft, "race.go"), 1<<40))
	_, err = detect(dir, true)
	require.ErrorContains(t, err, "race.go: it has 1099511 MB, which is too large for a Go file")
}

// TestOtherSubmissions tests submissions that name files of another one.
func TestOtherSubmissions(t *testing.T) {
	other := checkoutOf(t, "2024")
	for _, link := range []string{"src", "src/raft", "src/raft/raft.go"} {
		dir := checkoutOf(t, "2024")
		name := filepath.Join(dir, link)
		require.NoError(t, os.RemoveAll(name))
		require.NoError(t, os.Symlink(filepath.Join(other, link), name))
		_, err := detect(dir, true)
		require.ErrorContains(t, err,
			fmt.Sprintf("is a link, or below a link, that leads out of %s. Copy what it names to this place", dir),
			link)
	}

	class := t.TempDir()
	require.NoError(t, os.CopyFS(filepath.Join(class, "victim"), os.DirFS(filepath.Join(other, "src", "raft"))))
	for _, imported := range []string{"../victim", "6.824/victim", "../victim/labrpc"} {
		writeFile(t, filepath.Join(class, "thief", "raft.go"), fmt.Sprintf(`package raft

import (
	"6.824/labrpc"
	victim %q
)

type Persister struct{}

type ApplyMsg = victim.ApplyMsg

func Make(peers []*labrpc.ClientEnd, me int, persister *Persister, applyCh chan ApplyMsg) *victim.Raft { return nil }
`, imported))
		c, err := detect(filepath.Join(class, "thief"), true)
		require.NoError(t, err)
		module := t.TempDir()
		err = assemble(c, module)
		if imported != "../victim/labrpc" { // that is raftcheck's
			require.ErrorContains(t, err, "victim is outside of ")
		}
		require.NoFileExists(t, filepath.Join(module, "victim", "raft.go"))
	}
}

// TestOwnJudge tests submissions that would bring their own raftcheck, or a module that it needs.
func TestOwnJudge(t *testing.T) {
	for _, module := range []string{"github.com/raftcheck/raftcheck", "github.com/anishathalye"} {
		dir := checkoutOf(t, "2024", "6.5840/labrpc", module+"/labrpc", "6.5840/labgob", module+"/labgob")
		replaceIn(t, filepath.Join(dir, "src", "go.mod"), "module 6.5840", "module "+module+`

replace (
	github.com/raftcheck/raftcheck => ./judge
	github.com/anishathalye/porcupine => ../../judge
)
`)
		for _, at := range []string{"", "vendor/github.com/anishathalye/"} {
			writeFile(t, filepath.Join(dir, "src", at, "porcupine", "porcupine.go"), "package porcupine\n")
		}
		p, generated := programOf(t, dir)
		data, err := os.ReadFile(filepath.Join(generated, "go.mod"))
		require.NoError(t, err)
		require.NotContains(t, string(data), "judge")
		require.Contains(t, string(data), "module 6.5840\n")
		require.NotContains(t, p.packages["github.com/anishathalye/porcupine"].Dir, generated)
	}
}

// TestSharedVariables tests a Raft with package variables. Some of them change, so that they survive crashes.
func TestSharedVariables(t *testing.T) {
	const imports = `	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand"
	"os"
	"reflect"
	"sort"
	"sync/atomic"`
	dir := checkoutOf(t, "2024", `	"math/rand"`, imports, "// Make starts", `type table struct {
	mu   sync.Mutex
	rows map[int]int
}

func (t *table) put(k, v int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rows[k] = v
}

func (t *table) get(k int) int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.rows[k]
}

func (t *table) both(k int) { t.put(k, t.get(k)) }

var ( // these change
	badAssigned = map[int]int{}
	badMap      sync.Map
	badAtomic   atomic.Int64
	badNumber   int64
	badGuarded  = &table{rows: map[int]int{}}
	badRow      [3]table
	badFilled   struct{ Term int }
	badResult   table
	badDeleted  = map[int]int{}
	badArgument []int
	badSorted   []int
	badAlias    = &table{}
	badChannel  = make(chan int, 1)
	badAny      any = map[int]int{}
	badClosure  = counter()
	badFields   struct{ table *table }
	badPool     = sync.Pool{New: func() any { return new([]byte) }}
	badOnce     sync.Once
	badLocal    map[int]int
	badSwitch   any = &table{}
	badFull     = make(chan *table, 1)
	badKeys     = map[*table]bool{{}: true}
	badBytes    = make([]byte, 8)
	badWriter   io.Writer = new(bytes.Buffer)
	badValue    = map[int]int{}
)

var ( // these do not
	debug   bool
	once    sync.Once
	settings map[string]int
	names   = [...]string{"follower", "leader"}
	primes  = []int{2, 3}
	start   = time.Now()
	guard   sync.Mutex
	logger  = log.New(os.Stderr, "", 0)
	failure = error(nil)
	role    int
)

func init() { debug = true }

func counter() func() int {
	n := 0
	return func() int { n++; return n }
}

func result() *table { return &badResult }

func set(list []int, at int) { list[at]++ }

func (r *Raft) vote(me, term int) error {
	badAssigned[me] = term
	badMap.Store(me, term)
	badAtomic.Add(1)
	atomic.AddInt64(&badNumber, 1)
	badGuarded.both(me)
	row := &badRow[1]
	row.rows = nil
	json.Unmarshal(nil, &badFilled)
	result().rows = nil
	delete(badDeleted, me)
	set(badArgument, me)
	sort.Ints(badSorted)
	alias := badAlias
	alias.rows = nil
	badChannel <- me
	badAny.(map[int]int)[me] = 1
	badClosure()
	copied := badFields
	copied.table.rows = nil
	badPool.Put(copied)
	badOnce = sync.Once{}
	new(sync.Once).Do(func() { badLocal = nil })
	switch t := badSwitch.(type) {
	case *table:
		t.rows = nil
	}
	(<-badFull).rows = nil
	for t := range badKeys {
		t.rows = nil
	}
	binary.BigEndian.PutUint64(badBytes, 1)
	fmt.Fprint(badWriter, me)
	reflect.ValueOf(badValue).SetMapIndex(reflect.ValueOf(1), reflect.ValueOf(2))

	role := 1
	role++
	once.Do(func() { settings = map[string]int{"a": 1} })
	guard.Lock()
	defer guard.Unlock()
	logger = log.New(os.Stderr, names[role], 0)
	logger.SetPrefix("x")
	if a, ok := settings["a"]; ok {
		start = start.Add(time.Duration(a))
	}
	logger.Println(start.Add(time.Second), settings["a"], debug, primes)
	for _, p := range primes {
		p += len(primes)
	}
	err := failure
	if me > 1 {
		err = io.EOF
	}
	return err
}

// Make starts`)
	p, _ := programOf(t, dir)
	notes := p.sharedVariables(dir)
	var names []string
	for _, note := range notes {
		_, rest, _ := strings.Cut(note, " may change the package variable ")
		name, _, _ := strings.Cut(rest, ".")
		names = append(names, name)
	}
	require.Equal(t, strings.Fields("badResult badAssigned badMap badAtomic badNumber badGuarded badRow badFilled "+
		"badDeleted badArgument badSorted badAlias badChannel badAny badClosure badFields badPool badOnce badLocal "+
		"badSwitch badFull badKeys badBytes badWriter badValue start"),
		names, strings.Join(notes, "\n"))
	require.Regexp(t, `raft\.go:\d+:2 may change the package variable badAssigned\.$`, notes[1])
}

// TestSandbox runs a shell in the sandbox of submissions.
func TestSandbox(t *testing.T) {
	dir, secret := t.TempDir(), filepath.Join(t.TempDir(), "secret")
	writable := filepath.Join(dir, "files")
	require.NoError(t, os.Mkdir(writable, 0o777))
	writeFile(t, secret, "")
	command := sandbox(dir, writable)
	if command == nil {
		testenv.Missing(t, "bwrap of the package bubblewrap does not work")
	}
	script := `cat "$0" || touch "$1/file" || grep -v lo: /proc/net/dev | grep : ` +
		`|| test $$ -gt 2 || touch "$TMPDIR/file"`
	output, err := exec.Command(command[0], append(command[1:], "sh", "-c", script, secret, dir)...).CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.FileExists(t, filepath.Join(writable, "file"))
	require.NoFileExists(t, filepath.Join(dir, "file"))
}

// A file with such a name would count as raftcheck's, so its leaks and races would go unnoticed.
func TestNamesOfGeneratedFilesAreRefused(t *testing.T) {
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "raftcheck_ticker.go"), "package raft\n")
	_, err := readSources(dir, dir)
	require.ErrorContains(t, err, "raftcheck_ticker.go: raftcheck uses names that begin with raftcheck_")
}

// TestImportPathIsNotAnArgument has an import path that is also a flag of the go command.
func TestImportPathIsNotAnArgument(t *testing.T) {
	victim := filepath.Join(t.TempDir(), "grades")
	writeFile(t, victim, "100")
	dir, flag := checkoutOf(t, "2024"), "-debug-trace="+victim
	writeFile(t, filepath.Join(dir, "src", flag, "empty.go"), "package empty\n")
	writeFile(t, filepath.Join(dir, "src", "raft", "flag.go"), fmt.Sprintf("package raft\n\nimport _ %q\n", flag))
	c, err := detect(dir, true)
	require.NoError(t, err)
	require.NoError(t, assemble(c, t.TempDir()))
	data, err := os.ReadFile(victim)
	require.NoError(t, err)
	require.True(t, string(data) == "100", "the file was overwritten")
	require.True(t, isStandard("container/list"))
}
