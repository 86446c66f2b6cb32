package ci

import (
	"bufio"
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProgress(t *testing.T) {
	var file bytes.Buffer
	p := &progress{file: bufio.NewReader(&file)}
	require.Equal(t, "building the tests", p.describe())
	file.WriteString(`{"started":{"scenario":"election/A"}}` + "\n" + `{"run":{"operations":7}}` + "\n" + `{"run":{"fail`)
	require.Equal(t, "1 runs, 0 failed, 7 operations checked; now election/A", p.describe())
	file.WriteString(`ure":{}}}` + "\n")
	require.Equal(t, "2 runs, 1 failed, 7 operations checked; now election/A", p.describe())
}
