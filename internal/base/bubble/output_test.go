package bubble

import (
	"fmt"
	"log"
	"os"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/goruntime/hooks"
)

// TestExactReceive prints in several ways. Package exact also runs this test with the changed runtime.
func TestExactReceive(t *testing.T) {
	require.Equal(t, IsExact(), hooks.Printed != nil, "setting the hook later would race with writes to other files")
	synctest.Test(t, func(t *testing.T) {
		var lines []string
		stop := CaptureOutput(func(line string) { lines = append(lines, line) })
		log.Printf("term %d\n  leader", 1)
		want := []string{"term 1", "leader"}
		if IsExact() {
			fmt.Println("voted for 2")
			fmt.Fprintln(os.Stderr, "killed")
			want = append(want, "voted for 2", "killed")
		}
		stop()
		log.Print("after the run")
		require.Equal(t, want, lines)
	})
}
