package programbuild

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/programs"
	"github.com/raftcheck/raftcheck/internal/rules"
	"github.com/raftcheck/raftcheck/internal/scenario"
	"github.com/raftcheck/raftcheck/internal/testenv"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// connectToKVD returns a client of the tutorial's server.
func connectToKVD(_ context.Context, n programiface.Node) (programiface.Connection, error) {
	return programiface.Connection{
		Get: func(ctx context.Context, key string) (string, error) {
			value, err := send(ctx, http.MethodGet, n.Host+":8000/"+key, "")
			if err != nil && strings.HasPrefix(err.Error(), "404") {
				return "", nil
			}
			return value, err
		},
		Put: func(ctx context.Context, key, value string) error {
			_, err := send(ctx, http.MethodPut, n.Host+":8000/"+key+"/"+value, "")
			return err
		},
	}, nil
}

// syncMetadata is C++ that updates and syncs a small file as often as the variable META says.
const syncMetadata = `
	for (int i = 0; getenv("META") && i < atoi(getenv("META")); i++) {
		static int meta = open("meta", O_RDWR | O_CREAT, 0644);
		long version = random();
		check(pwrite(meta, &version, sizeof version, 0) > 0 && fsync(meta) == 0, "meta");
	}
`

// buildKVD compiles the tutorial's server without its deliberate bug. The variable KEEP or EXIT in its environment
// makes it mishandle a torn record, and with HEADER it only removes one that has become zeros. With ZEROS it
// removes all but those.
func buildKVD(t *testing.T) (path string) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("../../../examples/tutorial/kvd")))
	wal := filepath.Join(dir, "wal.h")
	data, err := os.ReadFile(wal)
	require.NoError(t, err)

	source := string(data)
	for old, edited := range map[string]string{
		"write_buffer();\n        if (!buffer.empty())": "if (buffer.empty()) return;" + syncMetadata +
			"write_buffer();",
		"check(ftruncate": `if (getenv("KEEP") || (getenv("HEADER") && data[valid])) break;
			if (getenv("ZEROS") && !data[valid]) break;
			if (getenv("EXIT")) errx(1, "torn record"); check(ftruncate`,
	} {
		require.Contains(t, source, old)
		source = strings.Replace(source, old, edited, 1)
	}
	require.NoError(t, os.WriteFile(wal, []byte(source), 0o666))

	path = filepath.Join(dir, "kvd")
	output, err := exec.Command("g++", "-std=c++17", "-o", path, filepath.Join(dir, "main.cc")).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return path
}

func TestTornRecords(t *testing.T) {
	testenv.Long(t, "compiles a server in C++, and runs it under the supervisor")
	testenv.NeedCommands(t, "g++")
	correct := prepare(t, programiface.Program{
		Name: "kvd", Command: "/bin/true", Connect: connectToKVD, Sizes: []int{3}, MaxValueSize: 1000,
		Args: func(n programiface.Node) []string { return append([]string{fmt.Sprint(n.Number)}, n.Hosts...) },
	})
	correct.Command = buildKVD(t) // The client process repeats the test up to prepare, and cannot run a compiler.
	correct.Binaries.Main = correct.Command
	withEnv := func(env ...string) programs.Setup {
		p := correct
		p.Env = func(programiface.Node) []string { return env }
		return p
	}

	t.Run("the server removes them", func(t *testing.T) {
		for _, meta := range []string{"META=0", "META=2"} {
			r := runScenario(t, withEnv(meta), "PowerLosses", 1)
			require.Nil(t, r.Failure)
			require.False(t, r.EndedEarly)
			require.Equal(t, 1, r.Guarantees[string(scenario.TornWrites)], meta)
		}
	})
	t.Run("the server takes zeros for the end of its log", func(t *testing.T) {
		requireFailure(t, runScenario(t, withEnv("ZEROS=1"), "PowerLosses", 2), rules.Linearizability, "torn write")

		r := runScenario(t, correct, "PowerLosses", 2)
		require.Nil(t, r.Failure)
		require.Equal(t, 1, r.Guarantees[string(scenario.TornWrites)])
	})
	t.Run("the check does not count if one log stays intact", func(t *testing.T) {
		p := correct
		p.Env = func(n programiface.Node) []string {
			if n.Number == 1 {
				return []string{"META=4"}
			}
			return nil
		}
		r := runScenario(t, p, "PowerLosses", 2) // The value is short, so the metadata could contain it.
		require.Nil(t, r.Failure)
		require.Zero(t, r.Guarantees[string(scenario.TornWrites)])
	})
	for name, env := range map[string][]string{
		"the log has the second fsync":  {"KEEP=1", "META=1"},
		"the log has the third fsync":   {"KEEP=1", "META=2"},
		"the server only removes zeros": {"HEADER=1"},
	} {
		t.Run(name, func(t *testing.T) {
			r := runScenario(t, withEnv(env...), "PowerLosses", 1)
			requireFailure(t, r, rules.Linearizability, "torn write")
			require.False(t, r.EndedEarly, "the final probe follows all faults of the schedule")
			require.Equal(t, 1, r.Guarantees[string(scenario.TornWrites)])
		})
	}
	t.Run("the server appends after them", func(t *testing.T) {
		for seed := uint64(1); seed <= 5; seed++ {
			r := runScenario(t, withEnv("KEEP=1"), "PowerLosses", seed)
			requireFailure(t, r, rules.Linearizability, "^stale read: .*on server .*torn write")
			require.NotRegexp(t, `replica \d`, r.Failure.String())
		}
	})
	t.Run("the server does not start after a full disk", func(t *testing.T) {
		r := storeRun{servers: 3, steps: func(c *programs.Programs) {
			c.StartBusyClients(6)
			c.FillDisk(2)
			c.Sleep(time.Minute)
		}}.on(t, withEnv("EXIT=1"))
		requireFailure(t, r, rules.Recovery, "server 2 does not start after a disk error.*torn record")
	})
	t.Run("an exit is not explained by another server's disk", func(t *testing.T) {
		r := storeRun{servers: 3, steps: func(c *programs.Programs) {
			c.StartBusyClients(6)
			c.Servers[0].SetTearsWrites(true)
			c.CrashBeforeSave(0, 1)
			c.Until(time.Minute, func() bool { return len(c.Servers[0].Status().Losses) > 0 })
			c.Servers[2].Machine.Terminate() // The cluster does not expect this exit.
			c.Sleep(time.Second)
		}}.on(t, correct)
		requireFailure(t, r, rules.ServerError, "server 2 exited")
		require.Empty(t, r.Failure.Causes)
		require.True(t, r.EndedEarly)
	})
}
