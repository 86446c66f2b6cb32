package results

import (
	"bufio"
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProgress(t *testing.T) {
	var file bytes.Buffer
	p := &progress{file: bufio.NewReader(&file)}
	require.Equal(t, "preparing the first scenario", p.describe())
	file.WriteString(`{"started":{"scenario":"election/A"}}` + "\n")
	file.WriteString(`{"run":{"operations":7}}` + "\n" + `{"run":{"fail`)
	require.Equal(t, "1 run, 0 failed, 7 operations; running election/A", p.describe())
	file.WriteString(`ure":{}}}` + "\n" + `{"finished":{"scenario":"election/A"}}` + "\n")
	require.Equal(t, "2 runs, 1 failed, 7 operations", p.describe())
	p.total = 9
	require.Equal(t, "1 of 9 scenarios; 2 runs, 1 failed, 7 operations", p.describe())
}
