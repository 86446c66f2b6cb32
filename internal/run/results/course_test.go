package results

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLabCountsSkippedScenariosOnlyIfIncomplete(t *testing.T) {
	course := run("TestInitialElection3A", 1, "")
	course.Run.Suite = CourseSuite
	unwritten := Line{Skipped: &Skipped{Suite: "kv", Scenario: "A", MissingFeatures: []string{"service for suite kv"}}}
	broken := Line{Skipped: &Skipped{Suite: "kv", Scenario: "A", Broken: true}}

	require.Contains(t, written(t, course, unwritten).Summary(), "passed: 1 of 1 scenario passed")
	require.Contains(t, written(t, course, broken).Summary(),
		"not checked: the test is incomplete, although 1 of 1 scenario passed, 1 skipped")
}
