package checker

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// watchedHistory has one operation for each line, one after the other. The lines are "put x a", "unknown x a",
// "delete x", "get x a", and "watch 1 1:x=a 2:x= 5:" with a put, a delete and a mark.
func watchedHistory(lines ...string) (h History) {
	for i, line := range lines {
		words, at := strings.Fields(line), time.Duration(i+1)*time.Second
		op := Operation{ID: i + 1, Call: at, Return: at + time.Millisecond, Outcome: Done}
		op.Input = Input{Kind: Kind(words[0]), Key: words[1]}
		switch words[0] {
		case "unknown":
			op.Input.Kind = Put
			op.Input.Value = words[2]
			op.Outcome = Unknown
			op.Return = 0
		case "put":
			op.Input.Value = words[2]
		case "get":
			op.Output = Output{Value: words[2], Found: true}
		case "watch":
			op.Input.Key, op.Input.Value = "", words[1]
			for _, word := range words[2:] {
				position, write, _ := strings.Cut(word, ":")
				c := Change{At: at}
				c.Position, _ = strconv.ParseInt(position, 10, 64)
				c.Key, c.Value, _ = strings.Cut(write, "=")
				op.Changes = append(op.Changes, c)
			}
		}
		h = append(h, op)
	}
	return h
}

func TestCheckWatches(t *testing.T) {
	for lines, want := range map[string]WatchRule{
		"put x a; delete x; put y b; watch 1 2:x=a 4:x= 9:y=b 9:; watch 10 9:":     "",
		"put x a; put y b; watch 1 1:x=a 1:y=b 1:; watch 1 1:x=a":                  "",
		"put x a; put y b; put x c; watch 1 1:x=a; watch 3 3:x=c":                  "",
		"put x a; unknown y b; put x c; watch 1 1:x=a 2:other=1 3:x=c":             "",
		"delete x; put x a; delete x; delete x; put y b; watch 1 1:x=a 2:x= 3:y=b": "",
		"put x a; delete x; put x b; delete x; watch 1 1:x=a 1:x= 1:x=b 1:x=":      "",
		"unknown x a; put x b; watch 1 1:x=a 2:x=b 3:x=a; get x a":                 WriteOnce,
		"put x a; delete x; watch 1 1:x=a 2:x= 2:x=":                               WatchOrder,
		"put x a; put y b; watch 2 1:x=a 2:y=b":                                    WatchStart,
		"put x a; watch 5 3:":                                                      WatchStart,
		"put x a; put y b; watch 1 1:x=a 2:y=b 1:x=a":                              WatchOrder,
		"put x a; put y b; watch 1 1:x=a 2:y=b; watch 1 1:x=a 2: 2:y=b":            WatchOrder,
		"put x a; put y b; watch 1 1:x=a 2:y=b; watch 1 2:y=b":                     WatchCompleteness,
		"put x a; put y b; watch 1 1:x=a 1:y=b; watch 1 1:x=a 1:":                  WatchCompleteness,
		"put x a; unknown y b; unknown y c; watch 1 1:x=a 2:y=b; watch 2 2:y=c":    WatchAgreement,
		"put x a; watch 1 1:x=a 2:x=a":                                             WriteOnce,
		"put x a; delete x; watch 1 1:x=a 2:x= 3:x=":                               WriteOnce,
		"put x a; put y b; watch 1 1:y=b 2:x=a":                                    LoggedWrites,
		"put x a; watch 1 1:x=a 2:x=":                                              LoggedWrites,
		"put x a; put y b; watch 1 2:y=b":                                          LoggedWrites,
		"put x a; delete x; put y b; watch 1 1:x=a 2:y=b":                          LoggedWrites,
		"put x a; unknown y b; get y b; put x c; watch 1 1:x=a 3:x=c":              LoggedWrites,
	} {
		h := watchedHistory(strings.Split(lines, ";")...)
		require.NoError(t, h.validate())
		broken := slices.Collect(maps.Keys(CheckWatches(h)))
		require.ElementsMatch(t, []WatchRule{want}[:min(1, len(want))], broken, lines)
	}
}

func TestWatchesAreInTheFile(t *testing.T) {
	h := watchedHistory("put x a", "delete x", "watch 1 1:x=a 2:x= 2:")
	var file bytes.Buffer
	require.NoError(t, h.Write(&file))
	again, err := ReadHistory(&file)
	require.NoError(t, err)
	require.Equal(t, h, again)
	require.Equal(t, Ok, Check(again, DefaultTime).Verdict)
}

func TestLogHasTheOrderThatReadsShow(t *testing.T) {
	for read, want := range map[string]int{"a": 1, "b": 0} {
		h := watchedHistory("put x a", "put x b", "watch 1 1:x=a 2:x=b", "get x "+read)
		h[0].Return = h[1].Return // Both orders are linearizable.
		require.Equal(t, Ok, Check(h, time.Minute).Verdict)
		require.Len(t, CheckWatches(h), want)
	}
}

func TestDisagreementHidesNoOtherViolation(t *testing.T) {
	const writes = "put x a; unknown y b; unknown y c; put x d; "
	for watches, others := range map[string][]WatchRule{
		"watch 1 1:x=a 2:y=b 3:y=c; watch 2 2:y=c 3:y=b":                nil,
		"watch 1 1:x=a 2:y=b; watch 2 2:y=invented":                     {LoggedWrites},
		"watch 1 1:x=a 2:x=a; watch 2 2:y=b":                            {WriteOnce},
		"watch 1 1:x=a 2:y=b 3:x=d; watch 2 2:y=c; watch 1 1:x=a 3:x=d": {WatchCompleteness},
		"watch 1 1:y=b 2:x=d; watch 1 1:y=c":                            {LoggedWrites},
	} {
		broken := CheckWatches(watchedHistory(strings.Split(writes+watches, ";")...))
		require.ElementsMatch(t, append(others, WatchAgreement), slices.Collect(maps.Keys(broken)), watches)
	}
}
