package sanitizer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/base/project"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
)

func TestOrdinaryLogsHaveNoReport(t *testing.T) {
	for _, line := range []string{
		"panic: runtime error: index out of range [3] with length 2",
		"2027/01/01 00:00:01 server.go:12: runtime error: invalid memory address",
		"http: panic serving 127.0.1.4:40000: runtime error: integer divide by zero",
		"2027-01-01T00:00:01: runtime error: recovered",
		"built with AddressSanitizer: yes",
	} {
		require.Empty(t, Find(line))
	}
}

func TestReportInPieces(t *testing.T) {
	const report = `WARNING: ThreadSanitizer: data race (pid=601)
  Write of size 8 at 0x7b04 by thread T2 (mutexes: write M0):
    #0 memcpy <null> (libtsan.so.2+0x1234)
    #1 Log::append(int, char const*) /src/log.cc:12:3 (server+0x12) (BuildId: ab12)

  Previous read of size 8 at 0x7b04 by main thread:
    #0 last_index <null> (server+0x34)

SUMMARY: ThreadSanitizer: data race
`
	var s Scanner
	for _, b := range []byte("starting\n\x1b[31m" + report) {
		require.False(t, s.IsComplete())
		s.Add([]byte{b})
	}
	s.Add([]byte("serving\n"))
	require.True(t, s.IsComplete())
	require.Equal(t, report, s.Report())

	f := Failure(report)
	require.Equal(t, []string{"Log::append(int, char const*) (log.cc:12:3)", "last_index (server+0x34)"}, f.Places)
}

func TestFirstLineDecides(t *testing.T) {
	for line, want := range map[string]outcome.Property{
		"WARNING: DATA RACE": outcome.NoRace,
		"==601==ERROR: AddressSanitizer: SEGV on unknown address 0x00": outcome.NoSanitizerReport,
		"FATAL: ThreadSanitizer: unexpected memory mapping 0x1-0x2":    outcome.ResourceLimit,
	} {
		f := Failure(Find(line))
		require.Equal(t, want, f.Property)
		require.NotEmpty(t, f.What)
	}
}

func TestOnlyARaceWithTheImplementationFailsIt(t *testing.T) {
	const (
		standard = "  os.(*File).Write()\n      os/file.go:212 +0x5a\n"
		own      = "  " + project.Module + "/labrpc.encode()\n      /raftcheck/labrpc/codec.go:26 +0x3c\n"
		foreign  = "  example.com/raft.(*Raft).send()\n      /lab/raft.go:95 +0x14a\n"
		report   = "WARNING: DATA RACE\nRead at 0x01 by goroutine 13:\n%s\n" +
			"Previous write at 0x01 by goroutine 16:\n%s\nGoroutine 13 (running) created at:\n" + foreign
	)
	for _, test := range []struct {
		name, read, write string
		want              outcome.Property
	}{
		{"both in raftcheck", standard + own, own, outcome.Harness},
		{"one in the implementation", own, foreign, outcome.NoRace},
		{"one for the implementation", own + foreign, own, outcome.NoRace},
		{"one in the standard library alone", standard, own, outcome.NoRace},
		{"one without a stack", own, "  [failed to restore the stack]\n", outcome.NoRace},
	} {
		require.Equal(t, test.want, Failure(fmt.Sprintf(report, test.read, test.write)).Property, test.name)
	}
}
