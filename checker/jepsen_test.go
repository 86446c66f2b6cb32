package checker

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReadEDN(t *testing.T) {
	for name, want := range map[string]Verdict{"linearizable": Ok, "keyed": Ok, "stale-read": Illegal} {
		file, err := os.Open(filepath.Join("testdata", "edn", name+".edn"))
		require.NoError(t, err)
		defer file.Close()
		h, err := ReadHistory(file)
		require.NoError(t, err, name)
		r := Check(h, DefaultTime)
		require.Equal(t, want, r.Verdict, "%s: %s", name, r.Explain())
	}
}

func read(t *testing.T, text string) History {
	t.Helper()
	h, err := ReadHistory(strings.NewReader(text))
	require.NoError(t, err, text)
	return h
}

// events returns a history in EDN with one event in each line. A step such as "write 1" is a request and
// its reply. A step such as "write 1 / fail" has another reply. A read has its result as the value.
func events(steps ...string) string {
	var b strings.Builder
	for _, step := range steps {
		step, reply, _ := strings.Cut(step, " / ")
		f, value, _ := strings.Cut(step, " ")
		for _, kind := range []string{"invoke", cmp.Or(reply, "ok")} {
			fmt.Fprintf(&b, "{:process 0, :type :%s, :f :%s, :value %s}\n", kind, f, value)
		}
	}
	return b.String()
}

func TestReadEDNOperations(t *testing.T) {
	h := read(t, `#jepsen.history.Op{:process 3, :type :invoke, :f :cas, :key "k", :value [1, 2], :time 7}
		#_{:process 9} {:process 4, :type :invoke, :f :read, :key "k", :tags #{a "b\"]" \; ##Inf}, :time 7}
		{:process :nemesis, :type :info, :time 1} {:process 3 :type :ok :f :cas :key "k" :value [1 2] :time 50}`)
	require.Equal(t, History{
		{
			ID: 1, Client: 3, Replica: -1, Input: Input{Kind: CompareAndSet, Key: "k", Expect: "1", Value: "2"},
			Output: Output{Value: "1", Found: true, Swapped: true}, Call: 7, Return: 50, Outcome: Done,
			source: source{callLine: 1, returnLine: 3},
		},
		{
			ID: 2, Client: 4, Replica: -1, Input: Input{Kind: Get, Key: "k"}, Call: 8, Outcome: Unknown,
			source: source{callLine: 2},
		},
	}, h)
}

// TestReadHistoriesOfOtherTools reads Jepsen's JSON, and the form of Porcupine's tests.
func TestReadHistoriesOfOtherTools(t *testing.T) {
	const lines = `{"process": 0, "type": "invoke", "f": "append", "key": "client", "value": "a", "time": 1000}
{"process": 0, "type": "ok", "f": "append", "key": "client", "value": "a", "time": 2000}
{"process": "1", "type": "invoke", "f": "get", "key" : "y", "value": null, "time": 3000}
{"process": 1, "type": "ok", "f": "get", "key": "y", "value": "", "time": 4000}`
	for _, text := range []string{
		lines,
		"\ufeff" + strings.ReplaceAll(lines, "\n", "\r\n"),
		"[" + strings.ReplaceAll(lines, "\n", ",\n") + "]\n",
		`{:process 0, :type :invoke, :f :append, :key "client", :value "a", :time 1000}
{:process 0, :type :ok, :f :append, :key "client", :value "a", :time 2000}
{:process 1, :type :invoke, :f :get, :key "y", :value nil, :time 3000}
{:process 1, :type :ok, :f :get, :key "y", :value "", :time 4000}`,
	} {
		require.Equal(t, History{
			{
				ID: 1, Client: 0, Replica: -1, Input: Input{Kind: Append, Key: "client", Value: "a"},
				Output: Output{Hidden: true}, Call: 1000, Return: 2000, Outcome: Done,
				source: source{callLine: 1, returnLine: 2},
			},
			{
				ID: 2, Client: 1, Replica: -1, Input: Input{Kind: Get, Key: "y"}, Call: 3000, Return: 4000,
				Outcome: Done, source: source{callLine: 3, returnLine: 4, isBlank: true},
			},
		}, read(t, text))
	}
}

func TestReadStrings(t *testing.T) {
	for written, want := range map[string]string{
		`"\ud83d\ude00"`: "😀", `"a\/b"`: "a/b", `"\ufffd"`: "\ufffd", `"\\ud800\b"`: "\\ud800\b",
	} {
		for _, event := range []string{
			`{"process": 0, "type": "invoke", "f": "put", "value": %s}`,
			`{:process 0, :type :invoke, :f :put, :value %s}`,
		} {
			require.Equal(t, want, read(t, fmt.Sprintf(event, written))[0].Input.Value)
		}
	}
}

func TestValuesAreEqualOnlyIfTheyAre(t *testing.T) {
	for _, c := range []struct {
		written, returned string
		want              Verdict
	}{
		{`{:a 1}`, `{:a 2}`, Illegal},
		{`["a b" c d]`, `["a" b c d]`, Illegal},
		{`10`, `1`, Illegal},
		{`1.05`, `1.5`, Illegal},
		{`9223372036854775808`, `9223372036854775809`, Illegal},
		{`{:a 1, :b 2}`, `{:b 2, :a 1}`, Ok},
		{`#{1 2 3}`, `#{3 1 2}`, Ok},
		{`10N`, `10.0`, Ok},
		{`1.50`, `1.5`, Ok},
		{`""`, `""`, Ok},
	} {
		r := Check(read(t, events("put "+c.written, "get "+c.returned)), DefaultTime)
		require.Equal(t, c.want, r.Verdict, "%v: %s", c, r.Explain())
	}
}

func TestInitialValues(t *testing.T) {
	const none = "none"
	for _, c := range []struct {
		steps     []string
		suggested string
		says      string
	}{
		{[]string{"read 0", "write 1", "read 1"}, "0", "value that nobody wrote"},
		{[]string{"read 0", "write 1", "write 0", "read 0"}, "0", `"0" had not been written`},
		{[]string{"cas [0 1]", "read 1"}, "0", "value that nobody wrote"},
		{[]string{"cas [0 1] / info", "read 1"}, "1", `"0" had not been written`},
		{[]string{"read 7", "append 1", `read "71"`}, "7", "value that nobody wrote"},
		{[]string{"read [1 0]", "read [2 0]"}, "0", "value that nobody wrote"},
		{[]string{"read 1", "write 1"}, "1", `"1" had not been written`},
		{[]string{"write 1 / fail", "read 1"}, "1", `"1" had not been written`},
		{[]string{"write 0 / fail", "read 0"}, "0", `"0" had not been written`},
		{[]string{"write [1 7]", "read [2 7]"}, "7", "value that nobody wrote"},
		{[]string{`append "a" / info`, `read "aa"`}, "aa", "took effect twice"},
		{[]string{`get ""`, `put "a"`, `get ""`}, none, "stale read"},
		{[]string{"read 0", "read 7"}, none, "value that nobody wrote"},
		{[]string{"read nil", "read 7"}, none, "value that nobody wrote"},
		{[]string{"write 1", "read 7"}, none, "value that nobody wrote"},
	} {
		h := read(t, events(c.steps...))
		r := Check(h, DefaultTime)
		require.Equal(t, Illegal, r.Verdict, c.steps)
		require.Contains(t, r.Explain(), c.says, c.steps)
		value, ok := r.SuggestInitialValue(DefaultTime)
		require.Equal(t, c.suggested != none, ok, c.steps)
		if ok {
			require.Equal(t, c.suggested, value, c.steps)
			r = Check(h.WithInitialValue(value), DefaultTime)
			require.Equal(t, Ok, r.Verdict, c.steps)
		}
		require.NoError(t, r.WriteHTML(io.Discard))
	}
}

func TestDeclaredInitialValue(t *testing.T) {
	check := func(steps ...string) Result {
		return Check(read(t, events(steps...)).WithInitialValue("0"), DefaultTime)
	}
	require.Equal(t, "linearizable (operations: 1), decided by Porcupine", check("read 0").Explain())
	require.Contains(t, check("read 0", "write 1", "read 0").Explain(), `returned "0", which #2 put(register, "1")`)
	require.Contains(t, check("read 0", "write 1", "write 2", "read 1").Explain(), "stale read: #4")
	require.Equal(t, Illegal, check("read nil").Verdict)
	require.Equal(t, Empty, check("write 1 / info").Verdict)

	missing := History{{ID: 1, Input: Input{Kind: Get, Key: "x"}, Outcome: Done}}
	require.Equal(t, Illegal, Check(missing.WithInitialValue("0"), DefaultTime).Verdict, "a call at the time 0")
}

func TestGetReturnsAnEmptyStringForAMissingKey(t *testing.T) {
	requireVerdict(t, Ok, events(`get ""`, `put "a"`, `put ""`, `get ""`))
	requireVerdict(t, Ok, events(`put ""`, `put "a"`, "delete nil", `get ""`))
	requireVerdict(t, Illegal, events(`put ""`, `put "a"`, `get ""`))
	requireVerdict(t, Illegal, events("get nil", `get ""`, `put ""`))
}

func TestExplanationsNameLines(t *testing.T) {
	text := events(`write "3.000s"`, "write 2", `read "3.000s"`)
	const want = `get(register) by client 0, [line %d, line %d], returned "3.000s"`
	require.Contains(t, Check(read(t, text), DefaultTime).Explain(), fmt.Sprintf(want, 5, 6))
	oneLine := strings.ReplaceAll(text, "\n", " ")
	require.Contains(t, Check(read(t, oneLine), DefaultTime).Explain(), fmt.Sprintf(want, 1, 1))
	oneTime := strings.Replace(text, "}", ", :time 1000000000000}", 1)
	require.Contains(t, Check(read(t, oneTime), DefaultTime).Explain(), fmt.Sprintf(want, 5, 6))
}

func TestReadEventsNamesWhatIsWrong(t *testing.T) {
	event := func(kind, rest string) string { return "{:process 0, :type :" + kind + ", " + rest + "}\n" }
	invoke, write := event("invoke", ":f :read"), event("invoke", ":f :write, :key 1, :value 1")
	const json = `{"process": 0, "type": "invoke", "f": "read"}` + "\n"
	const number = "line 1: want the :process as :nemesis or a number from 0 to 2^63-1, got "
	for _, c := range []struct{ text, want string }{
		{"; nothing\n\nhello\n", "line 3: want an event such as {:process 0, :type :invoke, :f :read}, got hello"},
		{"\n[" + invoke, "the bracket in line 2 is not closed by ']'"},
		{"{:process}", "line 1: a map has a key without a value"},
		{"]", "line 1: unexpected ']'"},
		{invoke + "#_", "line 2: unexpected EOF"},
		{invoke + "# " + invoke, "line 2: want a tag after #"},
		{invoke + `{:value "never `, "line 2: unterminated string"},
		{invoke + `{:value "\q"}`, `line 2: the string "\\q" has an invalid escape`},
		{invoke + "{:value \"\xff\"}", "line 2: want UTF-8"},
		{invoke + `{:value "\udc00"}`, "line 2: a string has half of a surrogate pair"},
		{json + `{"value": "\\ufffd\udc00"}`, "line 2: a string has half of a surrogate pair"},
		{json + `{"value": 1, "value": 2}`, `line 2: a map has the key "value" twice`},
		{json + `{"process": 0,`, "line 2: the JSON ends in the middle of a value"},
		{"[" + json, "the JSON ends in the middle of a value"},
		{json + "\nhello", "line 3: invalid character 'h'"},
		{json + "{\"process\": 0,\f\"f\": 1}", "line 2: invalid character '\\f'"},
		{"[" + json + json + "]", "line 2: want a comma"},
		{"[" + json + ",," + json + "]", "line 2: invalid character ','"},
		{`{:process 0 :value 1 "value" 2}`, `has the key "value" twice`},
		{json + "]", "line 2: invalid character ']'"},

		{"{:type :invoke}", number + "nil"},
		{"{:process -1}", number + "-1"},
		{`{"process": "client-2"}`, number + `"client-2"`},
		{`{"process": 9223372036854775808}`, number + "9223372036854775808"},
		{event("invoke", ":time 1.5"), "want the :time as a whole number of nanoseconds from 0 to 2^62, got 1.5"},
		{event("invoke", ":time -1"), "got -1"},
		{event("invoke", ":time 9223372036854775807"), "got 9223372036854775807"},
		{
			event("invoke", ":f :read, :time 5") + event("ok", ":f :read, :time 4"),
			"line 2: the :time 4 is before the time 5 in line 1",
		},

		{event("invoke", ":f :enqueue"),
			"want read, write, cas, get, put, append or delete in the field f, got :enqueue"},
		{event("invoke", ":f :cas, :value 1"), "want the :value of a :cas as [old new], got 1"},
		{event("invoke", ":f :write, :value nil"), "want the value of a :write, got nil"},
		{event("ok", ":f :read"), "line 1: process 0 has an event of type :ok, but has not invoked an operation"},
		{invoke + invoke, "line 2: process 0 invokes an operation before the one in line 1 has returned"},
		{invoke + event("done", ":f :read"), "want the :type :invoke, :ok, :fail or :info, got :done"},
		{write + event("ok", ":f :read"), `line 2: process 0 invoked put(1, "1") in line 1, but this event has the :f`},
		{write + event("ok", ":f :write, :key 2, :value 1"), "but this event has the key 2"},
		{write + event("fail", ":f :write, :key 2"), "but this event has the key 2"},
		{write + event("ok", ":f :write, :key 1, :value 2"), "but this event has the value 2"},
		{invoke + event("ok", ":f :read, :value [7 1]"), "but this event has the key 7"},
		{event("invoke", ":f :cas, :value [1 2]") + event("ok", ":f :cas, :value false"), "has the value false"},
		{events("write [1 1]", "read 1"), "line 3: the operation in line 1 has a key, but the one in line 3 does not"},
		{events("write [1 5]", `write ["1" 6]`), `line 3: "1" is here and in line 1, but only once as a string`},
		{events("append 1", "read [1]"), "line 4: line 1 appends to key register, so want a string"},

		{strings.Repeat("[", 6<<20), "line 1: values are nested more than 100 deep"},
		{strings.Repeat("#_", 3<<20), "line 1: values are nested more than 100 deep"},
		{strings.Repeat("#a ", 2<<20), "line 1: values are nested more than 100 deep"},
		{`{"value": ` + strings.Repeat("[", 6<<20), "line 1: values are nested more than 100 deep"},
		{"{" + strings.Repeat(" ", maxEvent) + ":a 1}", "line 1: an event is larger than 16 MiB"},
	} {
		_, err := ReadHistory(strings.NewReader(c.text))
		require.ErrorContains(t, err, c.want, "%.200s", c.text)
	}
}

// endless is a file without an end.
type endless struct{}

func (endless) Read(p []byte) (int, error) { return len(p), nil }

func TestEndlessFileIsRefused(t *testing.T) {
	_, err := ReadHistory(endless{})
	require.ErrorContains(t, err, "the history is larger than 256 MiB")
}

func FuzzReadEvents(f *testing.F) {
	f.Add(`[{:process 0, :type :invoke, :f :write, :value "a\n"} #{1 2N} #_ :x #tag () nil]`)
	f.Add(events("read 0", "cas [0 1] / info", "append 2", `get "12"`))
	f.Add(`[{"process": 0, "type": "invoke", "f": "put", "value": {"a": [1.0]}}]`)
	f.Fuzz(func(t *testing.T, text string) {
		if h, err := ReadHistory(strings.NewReader(text)); err == nil {
			require.NotContains(t, []Verdict{Malformed, Disputed}, Check(h, DefaultTime).Verdict)
		}
	})
}

func TestReadDeletes(t *testing.T) {
	const before = `{:process 0, :type :invoke, :f :write, :value [:x 1]} {:process 0, :type :ok, :f :write}
		{:process 0, :type :invoke, :f :delete, :value [:x nil]} {:process 0, :type :%s, :f :delete}
		{:process 1, :type :invoke, :f :read, :value [:x nil]} {:process 1, :type :ok, :f :read, :value [:x %s]}`
	for ends, want := range map[[2]string]Verdict{
		{"ok", "nil"}: Ok, {"ok", "1"}: Illegal, {"fail", "nil"}: Illegal, {"fail", "1"}: Ok,
		{"info", "nil"}: Ok, {"info", "1"}: Ok,
	} {
		h := read(t, fmt.Sprintf(before, ends[0], ends[1]))
		require.Equal(t, Input{Kind: Delete, Key: ":x"}, h[1].Input)
		require.Equal(t, want, Check(h, DefaultTime).Verdict, ends)

		var lines strings.Builder
		require.NoError(t, h.Write(&lines))
		require.Equal(t, want, Check(read(t, lines.String()), DefaultTime).Verdict, ends)
	}
	_, err := ReadHistory(strings.NewReader(`{"process": 0, "type": "invoke", "f": "delete", "value": "x"}`))
	require.EqualError(t, err, `line 1: want a delete without a value, got "x"`)
}
