package results

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestProgress(t *testing.T) {
	var file bytes.Buffer
	var news strings.Builder
	p := &Progress{Announcements: &news}
	describe := follow(&file, p)
	require.Contains(t, describe(), "no scenario has begun")
	file.WriteString(`{"started":{"scenario":"election/A"}}` + "\n" + `{"run":{}}` + "\n")
	const failed = `{"run":{"suite":"election","scenario":"A","seed":2,"signature":"One Vote","failure":{}}}` + "\n"
	file.WriteString(failed[:20])
	require.Equal(t, "1 run, 0 failed; running election/A", describe())
	file.WriteString(failed[20:] + failed + `{"finished":{"scenario":"election/A"}}` + "\n")
	require.Equal(t, "3 runs, 2 failed", describe())
	p.Total = 9
	require.Equal(t, "1 of 9 scenarios; 3 runs, 2 failed", describe())
	require.Equal(t, "failed: election/A, seed 2: One Vote\n", news.String())
}
