package results

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/raftcheck/raftcheck/internal/rules"
)

func TestOneCauseIsOneGroup(t *testing.T) {
	type failure struct {
		property rules.Property
		lead     string
	}
	for name, c := range map[string]struct {
		failures []failure
		want     []string
	}{
		"no obstacle": {
			[]failure{{rules.CommitLiveness, ""}, {rules.CatchUpLiveness, ""}}, []string{"Catch-Up Liveness"}},
		"one obstacle": {
			[]failure{{rules.CommitLiveness, "a"}, {rules.ServiceLiveness, "a"}, {rules.CatchUpLiveness, ""}},
			[]string{"Commit Liveness"}},
		"two obstacles": {
			[]failure{{rules.CommitLiveness, "a"}, {rules.CatchUpLiveness, "b"}},
			[]string{"Commit Liveness", "Catch-Up Liveness"}},
		"a rule and its consequence": {
			[]failure{{rules.ElectionSafety, "Election Quorum"}, {rules.ElectionQuorum, ""}},
			[]string{"Election Quorum"}},
		"no evidence": {
			[]failure{{rules.ElectionSafety, ""}, {rules.ElectionQuorum, ""}},
			[]string{"Election Safety", "Election Quorum"}},
	} {
		var lines []Line
		for i, f := range c.failures {
			line := run(string(f.property), uint64(1+i), f.property)
			line.Run.Failure.Lead = f.lead
			lines = append(lines, line)
		}
		var got []string
		for _, g := range Of(lines...).Groups() {
			got = append(got, g.Signature)
		}
		require.Equal(t, c.want, got, name)
	}
}
