package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/selftest/testenv"
)

// shellLine is a command in a block. Commands with docker need another machine.
var shellLine = regexp.MustCompile(`(?m)^    ((?:go |(?:bin/)?raftcheck |\(cd |git |jq |cd |for \w+ in |~/).*)$`)

// isRunByCI has the commands that .ci/run and .ci/full run themselves.
var isRunByCI = map[string]bool{
	"go test ./...": true, "go test ./suites/...": true, "go test -race ./suites/... -run 4A": true,
	"go -C examples/etcd test -v -run TestEtcd//NoFaults": true,
}

// copiesForCI matches the commands that TestDocumentedGate runs.
var copiesForCI = regexp.MustCompile(`copy\.sh|third_party`)

// fewer makes long commands short. A later -run of the same command takes precedence.
var fewer = strings.NewReplacer(
	"seeds=1000", "seeds=2", "seeds=100", "seeds=2", "-seeds 400", "-seeds 2", "-seeds 20", "-seeds 1",
	"-for 10m", "-for 5s", "-for 2m", "-for 5s",
	"raftcheck lab ", "raftcheck lab -for 0 -run InitialElection ",
	// The sample's tester has other tests, and none for a service.
	"TestFigure8Unreliable3C -seeds 500", "TestLossyRestarts3C -seeds 2",
	"-tests ~/course -run 'kv/|course/(kvraft|rsm)'", "-run kv/OneClient",
	"run -- ", "run -run InitialElection -- ",
	"/|agreement/|reads/|persistence/|unreliable/|snapshot/|chaos/", "/InitialElection",
	"-run kv/", "-run kv/OneClient",
	"go test . ", "go test . -run TestRaft/election/InitialElection ",
	"raftcheck ci ", "raftcheck ci -run TestRaft/election/InitialElection ",
	"Patches/ -timeout", "Patches/corpus/commit/at-once -timeout",
	"Search/open ", "Search/open/corpus/commit/by-half ", "Search/held ", "Search/held/corpus/commit/at-once ",
	"RealBugs/open ", "RealBugs/open/etcdraft -only 72d62a1 ",
	"Rounds/corpus/persistence ", "Rounds/corpus/persistence/failed-vote-granted ",
	"-mutants 100", "-mutants 1", "Rates/corpus/commit ", "Rates/corpus/commit/at-once ",
	"corpus/election ", "corpus/election/vote-not-saved ", "Patches/variants", "Patches/variants/back-up-by-one",
)

// setup makes the files that the manual assumes, in the home directory $1. The user's module is "mine".
const setup = `
mkdir -p "$1/raftcheck" "$1/mine/class" "$1/6.5840" "$1/tmp/patches"
git ls-files -co --exclude-standard | tar -c -T - | tar -x -C "$1/raftcheck"
cp examples/external/*.go examples/process/python/node.py "$1/mine"
printf '{:process 0, :type :%s, :f :write, :value 1}\n' invoke ok >"$1/mine/history.edn"
cp internal/selftest/corpus/election/vote-not-saved.patch "$1/tmp/patches"
for dir in 6.5840/src course mine/submission mine/class/alice; do
	cp -r internal/lab/testdata/2024/src "$1/$dir"
	cp -r internal/lab/testdata/tester/. "$1/$dir"
done
go -C "$1/mine" mod init example.com/mine
`

// pushToMain gives the user's module, as it is by then, the branch that the manual compares with.
const pushToMain = `
git init -q
git add -- '*.go' go.mod go.sum
git -c user.name=test -c user.email=test@example.com commit -qm base
git update-ref refs/remotes/origin/main HEAD
`

// TestCommandsRun runs the commands in the blocks of the manual as a new user would, in a copy of this checkout.
// A command must succeed, or exit with code 1 if its comment is "fails".
func TestCommandsRun(t *testing.T) {
	testenv.Long(t, "compiles everything again")
	t.Setenv("RAFTCHECK_TESTS", "") // A reader has not set it.
	home := t.TempDir()
	shell := func(t *testing.T, dir, script string) (output string, exit int) {
		command := exec.Command("bash", "-ec", script, "bash", home)
		command.Dir = dir
		command.Env = append(os.Environ(), "GOBIN="+home+"/bin", "PATH="+home+"/bin:"+os.Getenv("PATH"))
		out, err := command.CombinedOutput()
		require.NotNil(t, command.ProcessState, "%v", err)
		return string(out), command.ProcessState.ExitCode()
	}
	output, exit := shell(t, "..", setup)
	require.Zero(t, exit, output)
	paths := strings.NewReplacer("~/", home+"/", "$HOME/", home+"/", "/tmp/", home+"/tmp/")
	printed := map[string]string{}
	for _, page := range []string{
		"../README.md", "install.md", "libraries/README.md", "labs/README.md", "labs/grading.md",
		"libraries/protocol.md", "failures.md", "fixes.md", "histories.md", "reference/commands.md",
		"reference/faults.md", "../internal/selftest/README.md", "ci.md",
	} {
		dir := filepath.Join(home, "mine")
		if page == "../README.md" {
			dir = filepath.Join(home, "raftcheck")
		}
		text, _, _ := strings.Cut(read(t, page), releaseHeading) // TestRelease runs the commands after it.
		for _, m := range shellLine.FindAllStringSubmatch(text, -1) {
			if isRunByCI[m[1]] || copiesForCI.MatchString(m[1]) {
				continue
			}
			line := paths.Replace(fewer.Replace(m[1]))
			if to, ok := strings.CutPrefix(line, "cd "); ok {
				dir = to
				continue
			}
			if strings.Contains(line, "-base origin/main") {
				line = pushToMain + line
			}
			output, exit := shell(t, dir, line)
			t.Logf("%s: %s", page, line)
			require.Equal(t, strings.Count(line, "# fails"), exit, output)
			require.NotContains(t, output, "no tests to run")
			printed[page] += output
		}
	}
	require.Equal(t, 5, strings.Count(printed["labs/grading.md"], "score: 100\n"), printed["labs/grading.md"])

	_, history, _ := strings.Cut(read(t, "histories.md"), "```json\n")
	history, _, _ = strings.Cut(history, "```")
	output, _ = shell(t, home, "raftcheck check - <<'END'\n"+history+"END")
	require.Equal(t, "linearizable (operations: 2), decided by Porcupine\n", output)
}
