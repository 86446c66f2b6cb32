package programs

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLogKeepsItsBeginningAndItsEnd(t *testing.T) {
	var l log
	for i := range 10_000 {
		l.add(0, fmt.Sprintf("%-992d", i))
	}
	lines := l.lines()
	require.Len(t, lines, quotedLines+1+longestLog/1024)
	require.Regexp(t, "^0 ", lines[0].text)
	require.Equal(t, "(raftcheck has dropped 5900 lines)", lines[quotedLines].text)
	require.Regexp(t, "^9999 ", lines[len(lines)-1].text)
}

func TestUsageDoesNotHideTheError(t *testing.T) {
	log := []line{{text: "Error: corrupt"}, {text: "Usage:"}, {text: "  demo"}, {}, {text: "Flags:"}, {text: "  -v"}}
	require.Equal(t, []string{quoteLine(log[0])}, quoteEnd(log, 0))

	log = append(log, line{text: "listening"})
	require.Equal(t, log, withoutUsage(log))
}
