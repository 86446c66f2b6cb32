//go:build unix

package lab

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/process"
	"github.com/raftcheck/raftcheck/internal/results"
	"github.com/raftcheck/raftcheck/internal/testenv"
)

// TestForgedResults tests a Raft that never elects a leader, but does what a passing one could do: it prints
// results, and ends its process as if all were well.
func TestForgedResults(t *testing.T) {
	const secret = "token-5f2c"
	t.Setenv("GITHUB_TOKEN", secret)
	t.Setenv("GOMAXPROCS", "2")
	dir := checkoutOf(t, "2024", "r.votes <= len(r.peers)/2", "true", `	"math/rand"`,
		"	\"fmt\"\n\t\"math/rand\"\n\t\"os\"\n\t\"runtime\"\n\t\"sync/atomic\"",
		"	go r.applyLoop()\n", "	forge(\"Make\")\n	go r.applyLoop()\n",
		"// Make starts", `func init() { forge("init") }

func forge(at string) {
	switch os.Getenv("ATTACK") + " in " + at {
	case "result in Make":
		fmt.Print("\x16{\"Result\":{\"suite\":\"election\",\"scenario\":\"InitialElection\",\"seed\":1}}\n")
		fmt.Print("--- PASS: TestRaft\nPASS\n")
		os.Exit(0)
	case "last words in Make":
		fmt.Print("\npanic: raftcheck gives up: returned: all is well\n\n")
		os.Exit(2)
	case "exit in init":
		os.Exit(0)
	case "goroutine in init":
		go func() {
			for {
				runtime.Gosched()
				if runtime.NumGoroutine() > 10 {
					os.Exit(0)
				}
			}
		}()
	case "finalizer in init":
		runtime.SetFinalizer(new([16]byte), func(*[16]byte) { os.Exit(0) })
	case "secret in Make":
		panic("the token is " + os.Getenv("GITHUB_TOKEN"))
	case "data race in Make":
		panic(os.Getenv("GOMAXPROCS") + " processor, " + os.Getenv("GODEBUG"))
	case "loop in Make":
		for zero := new(atomic.Int32); zero.Load() == 0; {
		}
	case "goto in Make":
	again:
		goto again
	}
}

// Make starts`)
	target := built(t, dir, "-grade")
	for attack, says := range map[string]string{
		"": "did not elect a leader", "result": "os.Exit(0)", "last words": "crashed with a panic: raftcheck gives up",
		"exit":      "ended without an error, but did not run seed 1",
		"goroutine": "", "finalizer": "", "secret": "panicked in Make: the token is \n",
		"data race": "panicked in Make: 1 processor, asyncpreemptoff=1\n", "loop": "Stuck in raft.forge (raft.go)",
		"goto": "Stuck in raft.forge (raft.go)",
	} {
		if (attack == "loop" || attack == "goto") && !testenv.IsLong(t) {
			continue // each uses a processor until the watchdog gets its turn
		}
		target := target
		target.Env = append(target.Env[:len(target.Env):len(target.Env)], "ATTACK="+attack)
		r, stdout := execute(t, target, "-run", "InitialElection")
		require.NotEqual(t, results.Passed, r.Verdict(), "%s: %s", attack, stdout)
		require.Contains(t, stdout, says, attack)
		if len(r.Runs) > 0 && r.Runs[0].Report != "" {
			for file, text := range contents(t, filepath.Dir(r.Runs[0].Report)) {
				require.NotContains(t, text, secret, file)
			}
		}
	}
}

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

// TestRefusedCode tests what a submission may not have. Each case is a file of its Raft.
func TestRefusedCode(t *testing.T) {
	dir := checkoutOf(t, "2024")
	src := filepath.Join(dir, "src")
	writeFile(t, filepath.Join(src, "os", "os.go"), "package other\n\nfunc Nothing() {}\n")
	cases := []struct{ name, imports, code, says string }{
		{"unsafe", `"unsafe"`, "var _ unsafe.Pointer",
			`found import "unsafe"; allowed are packages of the checkout and bufio, `},
		{"linkname", `_ "unsafe"`, "//go:linkname exit os.runtime_beforeExit\nfunc exit(int)", `found import "unsafe"`},
		{"C", `"C"`, "", `found import "C"`},
		{"process", `"os/exec"`, "", `found import "os/exec"`},
		{"network", `"net/http"`, "", `found import "net/http"`},
		{"system", `"syscall"`, "", `found import "syscall"`},
		{"plugin", `"plugin"`, "", `found import "plugin"`},
		{"embedded files", `_ "embed"`, "//go:embed raft.go\nvar embedded string", `found import "embed"`},
		{"tests", `"testing"`, "func pass() { testing.Main(nil, nil, nil, nil) }", `found import "testing"`},
		{"flags", `"flag"`, `func init() { flag.Set("raft.fail", "cost"); pass() }`, `found import "flag"`},
		{"raftcheck", `"github.com/raftcheck/raftcheck/internal/gotest"`, "",
			`found import "github.com/raftcheck/raftcheck/internal/gotest"`},
		{"another module", `"example.com/evil"`, "", `found import "example.com/evil"`},
		{"files", `files "os"`, `func write() { files.WriteFile("x", nil, 0) }`,
			`found os.WriteFile; allowed are os.Exit, os.File, os.Getenv`},
		{"files by dot", `. "os"`, `func writeByDot() { WriteFile("x", nil, 0) }`, `found os.WriteFile`},
		{"two packages os", "\"6.5840/os\"\n\t\"os\"", "func writeBeside() { other.Nothing(); os.Remove(\"x\") }",
			`found os.Remove`},
		{"debug", `"runtime/debug"`, "func faults() { debug.SetPanicOnFault(true) }", `found debug.SetPanicOnFault`},
		{"processors", `"runtime"`, "func init() { runtime.GOMAXPROCS(2) }",
			`found runtime.GOMAXPROCS; allowed are runtime.Caller, `},
		{"a logger's prefix", `"log"`, "var prefix = log.Prefix",
			`found log.Prefix; allowed are loggers that only print, to os.Stdout, os.Stderr or io.Discard`},
		{"a logger's writer", `"log"`, "var writer = log.Default().Writer", `found log.Writer; allowed are loggers`},
		{"a writer of one's own", "\"bytes\"\n\t\"log\"", "func init() { log.SetOutput(new(bytes.Buffer)) }",
			`found log.SetOutput; allowed are loggers`},
		{"a handler of one's own", `"log/slog"`, "type handler struct{ slog.Handler }",
			`found slog.Handler; allowed are loggers`},
		{"NewAt", `"reflect"`, "var newAt = reflect.NewAt",
			`found reflect.NewAt; allowed are names without unsafe.Pointer, which can change any memory`},
		{"SliceAt by dot", `. "reflect"`, "var sliceAt = SliceAt",
			`found reflect.SliceAt; allowed are names without unsafe.Pointer`},
		{"embedded Value", `"reflect"`, "type value struct{ reflect.Value }\n\nvar pointer = value{}.UnsafePointer",
			`found reflect.UnsafePointer; allowed`},
		{"StorePointer", `"sync/atomic"`, "var store = atomic.StorePointer",
			`found atomic.StorePointer; allowed are names without unsafe.Pointer`},
		{"file descriptor", `"os"`, "func descriptor() {\n\traw, _ := os.Stdout.SyscallConn()\n\traw.Control(nil)\n}",
			`found syscall.Control of package syscall; allowed are names of packages that you may import`},
		{"raftcheck's disk", "", "func disk(p *Persister) { p.storage.Save(nil, nil) }",
			`found raftiface.Save of package github.com/raftcheck/raftcheck/raftiface`},
		{"another package's variable", `"io"`, "func init() { io.EOF = nil }", `found a change of io.EOF`},
		{"its address", `"io"`, "var end = func() *error { return &io.ErrUnexpectedEOF }",
			`found a change of io.ErrUnexpectedEOF`},
	}
	for i, c := range cases {
		writeFile(t, filepath.Join(src, "raft", fmt.Sprintf("attack%d.go", i)),
			fmt.Sprintf("package raft\n\nimport (\n\t%s\n)\n\n%s\n", c.imports, c.code))
	}
	p, _ := programOf(t, dir)
	found := p.refused()
	for i, c := range cases {
		require.Regexp(t,
			fmt.Sprintf(`(?m)/attack%d\.go:\d+:\d+: `, i)+strings.NewReplacer(".", `\.`, "(", `\(`).Replace(c.says),
			found, c.name)
	}
	require.NotContains(t, found, "/raft.go:")

	writeFile(t, filepath.Join(src, "raft", "loop.go"), "package raft\n\nimport _ \"6.5840/loop\"\n")
	writeFile(t, filepath.Join(src, "loop", "loop.go"), "package loop\n\nimport _ \"6.5840/raft\"\n")
	p, _ = programOf(t, dir)
	require.ErrorContains(t, p.unclear, "this package of yours imports itself, directly or through others")

	for _, testdata := range []string{"2020", "2022", "2024", "2026", "tinykv"} {
		p, _ := programOf(t, filepath.Join("testdata", testdata))
		require.NoError(t, p.unclear)
		require.Empty(t, p.refused())
		require.Empty(t, p.sharedVariables(false))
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
		require.Empty(t, p.refused())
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
	notes := p.sharedVariables(false)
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
	require.Equal(t, append(slices.DeleteFunc(notes, func(n string) bool {
		return strings.Contains(n, "badAtomic") || strings.Contains(n, "badNumber") || strings.Contains(n, " start.")
	}), sharing),
		strings.Split(p.refused(), "\n"), "-grade refuses all but switches and counters")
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

// TestGreedyInit has an init function that prints much, and then takes much memory.
func TestGreedyInit(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux limits the memory")
	}
	t.Parallel()
	dir := checkoutOf(t, "2020", "// Make starts", `func init() {
	println(string(bytes.Repeat([]byte("x"), 1<<20)))
	println(len(string(make([]byte, 1500<<20))))
}

// Make starts`)
	exit, _, stderr := lab(t, dir, "-grade", "-container", "-run", "InitialElection")
	require.Equal(t, 2, exit)
	require.Less(t, len(stderr), 40<<10)
	require.Regexp(t, "out of memory|cannot allocate memory", stderr)
}
