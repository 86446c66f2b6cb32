package docs

import (
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

// maxWidth is the most characters that a line of code may have.
const maxWidth = 120

// codeExtensions are those of the files with code. Scripts without an extension begin with "#!".
var codeExtensions = []string{".go", ".js", ".rs", ".py", ".sh", ".c", ".h", ".css", ".html"}

// address matches an address, which cannot be wrapped.
var address = regexp.MustCompile(`https?://[^\s"'` + "`]+")

// widthOf returns the number of characters of a line, without its addresses. A tab counts as four.
func widthOf(line string) int {
	line = address.ReplaceAllString(line, "")
	return utf8.RuneCountInString(line) + 3*strings.Count(line, "\t")
}

func TestWidthOf(t *testing.T) {
	require.Equal(t, 9, widthOf("\t\t§"))
	require.Equal(t, len(`f("", x)`), widthOf(`f("https://example.com/a?b=c", x)`))
}

// TestLinesAreShort checks all files with code. It has two exceptions: addresses do not count, and folders named
// testdata may have any lines, because they imitate the code of others.
func TestLinesAreShort(t *testing.T) {
	list, err := exec.Command("git", "-C", "..", "ls-files", "-z", "--cached").Output()
	if err != nil {
		t.Skipf("the test needs a clone of the repository: %v", err)
	}
	checked := map[string]bool{}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(list), "\x00"), "\x00") {
		extension := path.Ext(name)
		if strings.Contains(name, "/testdata/") || extension != "" && !slices.Contains(codeExtensions, extension) {
			continue
		}
		text := read(t, "../"+name)
		if extension == "" && !strings.HasPrefix(text, "#!") {
			continue
		}
		checked[name] = true
		for i, line := range strings.Split(text, "\n") {
			if width := widthOf(line); width > maxWidth {
				t.Errorf("%s:%d: the line has %d characters, want at most %d (a tab counts as 4)",
					name, i+1, width, maxWidth)
			}
		}
	}
	require.True(t, checked["raft/raft.go"] && checked[".ci/run"], "the test found only %d files", len(checked))
}
