package validate

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/checker"
)

func TestAreValuesWrapped(t *testing.T) {
	for reads, want := range map[string]bool{
		"[1-1],,[1-1]": true,
		"[null],[1-1]": true,
		"[1-1],1-1":    false,
		"1-1,1-1x":     false,
		"garbage":      false,
		"":             false,
	} {
		history := checker.History{{Input: checker.Input{Kind: checker.Put, Value: "1-1"}, Outcome: checker.Done}}
		for value := range strings.SplitSeq(reads, ",") {
			history = append(history, checker.Operation{
				Input: checker.Input{Kind: checker.Get}, Output: checker.Output{Value: value}, Outcome: checker.Done,
			})
		}
		require.Equal(t, want, areValuesWrapped(history), reads)
	}
}
