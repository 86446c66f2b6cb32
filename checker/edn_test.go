package checker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestReadEDN(t *testing.T) {
	for name, want := range map[string]Verdict{"linearizable": Ok, "keyed": Ok, "stale-read": Illegal} {
		file, err := os.Open(filepath.Join("testdata", "edn", name+".edn"))
		require.NoError(t, err)
		defer file.Close()
		h, err := ReadEDN(file)
		require.NoError(t, err, name)
		r := Check(h, DefaultTime)
		require.Equal(t, want, r.Verdict, "%s: %s", name, r.Explain())
	}
}

func TestReadEDNOperations(t *testing.T) {
	h, err := ReadEDN(strings.NewReader(`#jepsen.history.Op{:process 3, :type :invoke, :f :cas, :key "k", :value [1, 2]}
		#_{:process 9} {:process 4, :type :invoke, :f :read, :key "k", :tags #{a "b\"]"}} {:process 3 :type :ok :f :cas :key "k" :value [1 2] :time 5000000000}`))
	require.NoError(t, err)
	require.Equal(t, History{
		{ID: 1, Client: 3, Replica: -1, Input: Input{Kind: CompareAndSet, Key: "k", Expect: "1", Value: "2"}, Output: Output{Value: "1", Found: true, Swapped: true},
			Call: time.Second, Return: 5 * time.Second, Outcome: Done},
		{ID: 2, Client: 4, Replica: -1, Input: Input{Kind: Get, Key: "k"}, Call: 2 * time.Second, Outcome: Unknown},
	}, h)
}

// TestReadHistoriesOfOtherTools reads Jepsen's JSON, and the form of Porcupine's tests.
func TestReadHistoriesOfOtherTools(t *testing.T) {
	for _, text := range []string{`{"process": 0, "type": "invoke", "f": "append", "key": "x", "value": "a", "time": 1000}
{"process": 0, "type": "ok", "f": "append", "key": "x", "value": "a", "time": 2000}
{"process": 1, "type": "invoke", "f": "get", "key": "y", "value": null, "time": 3000}
{"process": 1, "type": "ok", "f": "get", "key": "y", "value": "", "time": 4000}`,
		`{:process 0, :type :invoke, :f :append, :key "x", :value "a", :time 1000}
{:process 0, :type :ok, :f :append, :key "x", :value "a", :time 2000}
{:process 1, :type :invoke, :f :get, :key "y", :value nil, :time 3000}
{:process 1, :type :ok, :f :get, :key "y", :value "", :time 4000}`} {
		h, err := ReadEDN(strings.NewReader(text))
		require.NoError(t, err)
		require.Equal(t, History{
			{ID: 1, Client: 0, Replica: -1, Input: Input{Kind: Append, Key: "x", Value: "a"}, Output: Output{Hidden: true}, Call: 1000, Return: 2000, Outcome: Done},
			{ID: 2, Client: 1, Replica: -1, Input: Input{Kind: Get, Key: "y"}, Call: 3000, Return: 4000, Outcome: Done},
		}, h)
		require.Equal(t, Ok, Check(h, DefaultTime).Verdict)
	}
}

func TestReadEDNNamesWhatIsWrong(t *testing.T) {
	const invoke = "{:process 0, :type :invoke, :f :read, :value nil}\n"
	for text, want := range map[string]string{
		"":                     "the history has no operations",
		"; nothing\n\nhello\n": "line 3: want an event such as {:process 0, :type :invoke, :f :read, :value nil}, got \"hello\"",
		"\n[" + invoke:         "the bracket in line 2 is not closed by ']'",
		"{:type :invoke}":      "line 1: the event {:process <nil>, :type :invoke, :f <nil>, :value <nil>} has no :process",
		"{:process}":           "line 1: a map has a key without a value",
		"]":                    "line 1: unexpected ']'",
		invoke + invoke:        "line 2: process 0 invokes an operation before its last one has returned",
		invoke + "{:process 0, :type :ok, :f :write, :value 1}":  "line 2: process 0 invoked a get, but the event has the :f :write",
		invoke + "{:process 0, :type :done, :f :read, :value 1}": "want the :type :invoke, :ok, :fail or :info, got :done",
		"{:process 0, :type :ok, :f :read, :value 1}":            "line 1: process 0 has an event of type :ok, but has not invoked an operation",
		"{:process 0, :type :invoke, :f :enqueue, :value 1}":     "want read, write, cas, get, put or append in the field f, got :enqueue",
		"{:process 0, :type :invoke, :f :cas, :value 1}":         "want the :value of a :cas as [old new], got 1",
		"{:process 0, :type :invoke, :f :write, :value nil}":     "want the value of a :write, got nil",
		"{:process 0, :type :invoke, :f :write, :value \"never ": "a string does not end",
	} {
		_, err := ReadEDN(strings.NewReader(text))
		require.ErrorContains(t, err, want, text)
	}
}

func FuzzReadEDN(f *testing.F) {
	f.Add(`[{:process 0, :type :invoke, :f :write, :value "a\n"} #{1 2N} #_ :x #tag () nil]`)
	f.Fuzz(func(t *testing.T, text string) {
		if h, err := ReadEDN(strings.NewReader(text)); err == nil {
			require.NoError(t, h.validate())
		}
	})
}
