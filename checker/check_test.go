package checker

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// header is the first line of a history in testdata, such as "# illegal: two values at once".
var header = regexp.MustCompile(`^# (ok|illegal|malformed): .+`)

// recorded returns the histories in testdata by name, and the verdicts that their headers expect.
func recorded(tb testing.TB) (histories map[string]History, verdicts map[string]Verdict) {
	files, err := filepath.Glob("testdata/*.jsonl")
	require.NoError(tb, err)
	require.NotEmpty(tb, files)
	histories, verdicts = make(map[string]History), make(map[string]Verdict)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(tb, err)
		first := header.FindSubmatch(text)
		require.NotNil(tb, first, "%s must begin with a line like # illegal: what it is", file)
		name := strings.TrimSuffix(filepath.Base(file), ".jsonl")
		histories[name], err = ReadHistory(bytes.NewReader(text))
		require.NoError(tb, err, file)
		verdicts[name] = Verdict(first[1])
	}
	return histories, verdicts
}

func TestRecordedHistories(t *testing.T) {
	histories, verdicts := recorded(t)
	for name, h := range histories {
		t.Run(name, func(t *testing.T) {
			result := Check(h, DefaultTime)
			require.Equal(t, verdicts[name], result.Verdict, result.Explain())
			t.Log(result.Explain())
		})
	}
}

func TestContradictions(t *testing.T) {
	histories, _ := recorded(t)
	for name, want := range map[string]struct {
		claim      string
		at         time.Duration
		operations []int
	}{
		"append_impossible": {`this result is impossible for every value of the key`, ms(30), []int{2}},
		"append_lost": {`lost write: #2 append(x, "b") had taken effect, but #3 append(x, "c") returned "ac", ` +
			`and no later operation saw the write`, ms(50), []int{2, 3}},
		"append_seen_twice": {`get(x) returned "01", but "01" had not been written`, ms(40), []int{4}},
		"flicker": {`#5 get(x) returned "b", but #4 get(x) had already returned "a"`, ms(60),
			[]int{2, 3, 4, 5}},
		"two_views": {`the key must have held "a" from 0.025s to 0.040s, but "b" from 0.030s to 0.040s`, ms(50),
			[]int{1, 2, 3, 4}},
		"stale_read": {`stale read: #3 get(x) returned "a", which #2 put(x, "b") had overwritten`, ms(1230),
			[]int{1, 2, 3}},
		"lost_update": {`two writes found "0", but the first of them replaced it`, ms(60), []int{1, 2, 3}},
		"lost_put": {`stale read: #2 get(x) returned no such key, but #1 put(x, "a") had taken effect`,
			ms(30), []int{1, 2}},
		"read_of_the_future": {`get(x) returned "b", but "b" had not been written`, ms(30), []int{2}},
		"same_value_twice": {`stale read: #5 get(x) returned "b", but #4 get(x) had already returned "a"`, ms(70),
			[]int{2, 4, 5}},
	} {
		c := Check(histories[name], DefaultTime).Contradiction
		require.NotNil(t, c, name)
		ids := []int{}
		for _, op := range c.Operations {
			ids = append(ids, op.ID)
		}
		assert.Equal(t, want.claim, c.Claim, name)
		assert.Equal(t, want.at, c.At, name)
		assert.Equal(t, want.operations, ids, name)
	}
	require.Nil(t, Check(histories["sequential"], DefaultTime).Contradiction)
}

// The append may have found no key or an empty value, which makes a difference.
func TestAppendToAnEmptyValue(t *testing.T) {
	for _, between := range []Input{{Kind: Put, Key: "x"}, {Kind: Put, Key: "x", Value: "b"}} {
		h := History{
			{ID: 1, Outcome: Done, Call: ms(1), Return: ms(2), Input: between},
			{ID: 2, Outcome: Unknown, Call: ms(3), Input: Input{Kind: Append, Key: "x", Value: "a"}},
			{ID: 3, Outcome: Done, Call: ms(4), Return: ms(5), Input: Input{Kind: Get, Key: "x"},
				Output: Output{Value: "a", Found: true}},
		}
		want := Illegal
		if linearizable(h) {
			want = Ok
		}
		require.Equal(t, between.Value == "", want == Ok)
		require.Equal(t, want, Check(h, DefaultTime).Verdict)
	}
}

// hardHistory returns an illegal history that Porcupine can decide only if it tries every set of n
// concurrent puts. Two operations put each value, and the two reads at the end disagree.
func hardHistory(key string, n int) History {
	var h History
	for i := range n {
		h = append(h, Operation{Client: i, Outcome: Done, Return: ms(100),
			Input: Input{Kind: Put, Key: key, Value: fmt.Sprint(i / 2)}})
	}
	for i := range 2 {
		h = append(h, Operation{Client: n, Outcome: Done, Call: ms(110 + 20*i), Return: ms(120 + 20*i),
			Input: Input{Kind: Get, Key: key}, Output: Output{Value: fmt.Sprint(i), Found: true}})
	}
	return withIDs(h)
}

// undecidable is a history whose contradiction only a search can find.
func undecidable(key string) History {
	h := hardHistory(key, 40)
	last := &h[len(h)-1]
	last.Input = Input{Kind: CompareAndSet, Key: key, Expect: "0", Value: "1"}
	last.Output = Output{Hidden: true}
	return h
}

// withIDs joins histories and gives each operation an ID.
func withIDs(parts ...History) (h History) {
	for _, part := range parts {
		for _, op := range part {
			op.ID = len(h) + 1
			h = append(h, op)
		}
	}
	return h
}

func TestUndecided(t *testing.T) {
	result := Check(hardHistory("x", 8), DefaultTime)
	require.Equal(t, Illegal, result.Verdict)
	require.Equal(t, []int{1, 1}, []int{result.Histories, result.ByPorcupine})
	require.Contains(t, result.Explain(),
		`stale read: #10 get(x) returned "1", but #9 get(x) had already returned "0"`)
	require.Contains(t, result.Explain(), `#10 get(x) by client 8 on replica 0, [0.130s, 0.140s], returned "1"`)

	result = Check(undecidable("x"), 50*time.Millisecond)
	require.Equal(t, Undecided, result.Verdict)
	require.Equal(t, "x", result.Key)
	require.Equal(t, []int{1, 0}, []int{result.Histories, result.ByPorcupine})
	require.Regexp(t,
		`key x is undecided: Porcupine ran out of time \(\d+ms\) with 42 operations`,
		result.Explain())
	require.NoError(t, result.WriteHTML(&bytes.Buffer{}))
}

func TestIllegalBeatsUndecided(t *testing.T) {
	longer := hardHistory("y", 8)
	for i := range 40 {
		longer = append(longer, Operation{Outcome: Done, Call: ms(1000 + i), Return: ms(1000 + i),
			Input: Input{Kind: Put, Key: "y", Value: "z"}})
	}
	for _, illegal := range []History{hardHistory("y", 8), longer} {
		result := Check(withIDs(undecidable("x"), illegal), time.Second)
		require.Equal(t, Illegal, result.Verdict)
		require.Equal(t, "y", result.Key)
	}
}

// Each state that Porcupine keeps of this history has a set of 1 KB.
func TestMemoryIsBounded(t *testing.T) {
	const limit = 32 << 20
	var h History
	for i := range 8000 {
		h = append(h, Operation{Outcome: Done, Call: ms(i), Return: ms(i),
			Input: Input{Kind: Put, Key: "x", Value: fmt.Sprint(i % 5)}})
	}
	for _, op := range hardHistory("x", 40) {
		op.Call, op.Return = op.Call+ms(9000), op.Return+ms(9000)
		h = append(h, op)
	}
	allocated := func() uint64 {
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return m.TotalAlloc
	}
	before := allocated()
	require.Equal(t, Undecided, search(withIDs(h), budget{steps: math.MaxInt, memory: limit}))
	require.Less(t, allocated()-before, uint64(3*limit))
}

func TestMalformed(t *testing.T) {
	good := Operation{ID: 1, Client: 0, Replica: 0, Input: Input{Kind: Put, Key: "x", Value: "a"}, Call: 1, Return: 2,
		Outcome: Done}
	require.Equal(t, Ok, Check(History{good}, DefaultTime).Verdict)
	require.Equal(t, Empty, Check(nil, DefaultTime).Verdict)
	require.NotEqual(t, Ok, Result{}.Verdict)
	for reason, change := range map[string]func(op *Operation){
		"id is 0":                       func(op *Operation) { op.ID = 0 },
		"id 1 was used before":          func(op *Operation) { op.ID = 1 },
		"client is -1":                  func(op *Operation) { op.Client = -1 },
		"replica is -2":                 func(op *Operation) { op.Replica = -2 },
		"index is -1":                   func(op *Operation) { op.Index = -1 },
		`kind is "drop"`:                func(op *Operation) { op.Input.Kind = "drop" },
		`a get has the value "a"`:       func(op *Operation) { op.Input.Kind = Get },
		`a put expects "b"`:             func(op *Operation) { op.Input.Expect = "b" },
		`outcome is ""`:                 func(op *Operation) { op.Outcome = "" },
		"the output of a put is hidden": func(op *Operation) { op.Output.Hidden = true },
		"called at -1ns":                func(op *Operation) { op.Call = -1 },
		"returned at 2ns, before its ":  func(op *Operation) { op.Call = 3 },
	} {
		bad := good
		bad.ID = 2
		change(&bad)
		result := Check(History{good, bad}, DefaultTime)
		require.Equal(t, Malformed, result.Verdict, reason)
		require.Contains(t, result.Explain(), reason)
		require.Error(t, result.WriteHTML(&bytes.Buffer{}))
	}
}

func TestWriteHTML(t *testing.T) {
	histories, verdicts := recorded(t)
	for name, h := range histories {
		var page bytes.Buffer
		require.NoError(t, Check(h, DefaultTime).WriteHTML(&page), name)
		require.Equal(t, verdicts[name] == Illegal, strings.Contains(page.String(), "is not linearizable"), name)
		require.Contains(t, page.String(), "</html>")
	}

	long := generator{Rand: rand.New(rand.NewPCG(1, 3)), keys: 2, kinds: allKinds, concurrent: 3,
		unknown: 0.1}.history(2000)
	var page bytes.Buffer
	require.NoError(t, Check(long, DefaultTime).WriteHTML(&page))
	require.Contains(t, page.String(), "1750 earlier operations are not shown")
	require.Less(t, page.Len(), 8<<20)
	require.Error(t, Result{}.WriteHTML(&bytes.Buffer{}))
}

// The page has a row for each number up to the highest client.
func TestWriteHTMLRenumbersHighClients(t *testing.T) {
	h := sequence(put("a"), get("a"))
	h[1].Client = 1 << 40
	var page bytes.Buffer
	require.NoError(t, Check(h, DefaultTime).WriteHTML(&page))
	require.Equal(t, []string{`"ClientId":0`, `"ClientId":1`},
		regexp.MustCompile(`"ClientId":\d+`).FindAllString(page.String(), -1))
}

func TestWriteHTMLEscapes(t *testing.T) {
	const script = "<img src=x onerror=alert(1)>"
	history := History{{ID: 1, Input: Input{Kind: Put, Key: script, Value: script}, Return: ms(1), Outcome: Done}}
	var page bytes.Buffer
	require.NoError(t, Check(history, DefaultTime).WriteHTML(&page))
	// The page inserts these two as HTML.
	require.Regexp(t, `"(Metadata|StateDescription)":"[^"]*(&|\\u0026)lt;img`, page.String())
	require.NotRegexp(t, `"(Metadata|StateDescription)":"[^"]*(<|\\u003c)img`, page.String())
}

func BenchmarkCheck(b *testing.B) {
	for _, bb := range []struct {
		name       string
		operations int
		generator
	}{
		{"1k operations, 1 key", 1000, generator{keys: 1, kinds: allKinds, concurrent: 5}},
		{"1k operations, 1 key, 10 unknown", 1000, generator{keys: 1, kinds: allKinds, concurrent: 5, unknown: 0.01}},
		{"1k operations, 1 key, 300 unknown", 1000, generator{keys: 1, kinds: allKinds, concurrent: 5, unknown: 0.3}},
		{"100k operations, 100 keys, 2k unknown", 100_000,
			generator{keys: 100, kinds: allKinds, concurrent: 20, unknown: 0.02}},
		{"1k operations, 1 key, 4 values", 1000, generator{keys: 1, kinds: registerKinds, concurrent: 5, values: 4}},
	} {
		bb.Rand = rand.New(rand.NewPCG(1, 4))
		h := bb.history(bb.operations)
		b.Run(bb.name, func(b *testing.B) {
			for b.Loop() {
				if r := Check(h, DefaultTime); r.Verdict != Ok {
					b.Fatal(r.Explain())
				}
			}
		})
		b.Run(bb.name+", only Porcupine", func(b *testing.B) {
			undecided := 0
			for b.Loop() {
				for _, ops := range h.byKey() {
					if search(ops, stepBudget(ops)) != Ok {
						undecided++
					}
				}
			}
			b.ReportMetric(float64(undecided)/float64(b.N), "undecided/op")
		})
	}
}

// TestHiddenResults has appends that return no value, as those of the labs.
func TestHiddenResults(t *testing.T) {
	add := func(id int, value string, at time.Duration) Operation {
		return Operation{ID: id, Input: Input{Kind: Append, Key: "x", Value: value}, Output: Output{Hidden: true},
			Call: at, Return: at + 1, Outcome: Done}
	}
	read := func(value string) Operation {
		return Operation{ID: 9, Input: Input{Kind: Get, Key: "x"}, Output: Output{Value: value, Found: true},
			Call: 30, Return: 31, Outcome: Done}
	}
	require.Equal(t, Ok, Check(History{add(1, "a", 10), add(2, "b", 20), read("ab")}, DefaultTime).Verdict)
	require.Equal(t, Illegal, Check(History{add(1, "a", 10), add(2, "b", 20), read("ba")}, DefaultTime).Verdict)

	many, value := History{read("")}, ""
	for i := range 40 { // too many for Porcupine without reveal
		op := add(10+i, fmt.Sprintf("<%d>", i), 10)
		op.Return = 20
		many, value = append(many, op), value+op.Input.Value
	}
	many[0].Output.Value = value
	require.Equal(t, Ok, Check(many, DefaultTime).Verdict)
	many[0].Output.Value = strings.Replace(value, "<7>", "", 1)
	require.Equal(t, Illegal, Check(many, DefaultTime).Verdict, "one is lost")
}
