package crash

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const pythonTraceback = `Traceback (most recent call last):
  File "/a/node.py", line 9, in <module>
    main()
  File "/a/node.py", line 5, in load
    return json.loads(text)
           ^^^^^^^^^^^^^^^^
  File "/usr/lib/python3.11/json/__init__.py", line 346, in loads
    return _default_decoder.decode(s)
ValueError: no JSON
`

const goRepanic = `panic: no entry [recovered]
	panic: wrapped

goroutine 1 [running]:
main.guard.func1()
	/a/main.go:30 +0x25
panic({0x4a0, 0x4d0})
	/usr/local/go/src/runtime/panic.go:783 +0x132
main.apply(...)
	/a/main.go:12
main.guard()
	/a/main.go:33 +0x45
`

func TestOfOutput(t *testing.T) {
	const segfault = SignalStatus + 11
	const goMessage = "panic: no entry [recovered]"
	const goPlaces = "main.apply (main.go:12), main.guard (main.go:33)"
	const pythonPlaces = "load (node.py:5), <module> (node.py:9)"
	goesOn := strings.Repeat("serving\n", maxEpilogue)
	for name, c := range map[string]struct {
		output  string
		status  int
		message string
		place   string
	}{
		"nothing":    {"\n", 1, "", ""},
		"a message":  {"listening\nno peers\n", 1, "no peers", ""},
		"a segfault": {"listening\n", segfault, "", ""},
		"an abort":   {"log has a gap\nAborted (core dumped)\n", AbortStatus, "log has a gap", ""},
		"glog":       {"Check failed: a\n*** Check failure stack trace: ***\n    @ 0x55 f", 1, "Check failed: a", ""},
		"an error with a stack in Go": {
			"empty file\nmain.open\n\tmain.go:12\nruntime.goexit\n\truntime/asm_amd64.s:1771", 1, "empty file", "",
		},
		"Go":                {"hi\n" + goRepanic, 2, goMessage, goPlaces},
		"go run":            {goRepanic + "exit status 2\n", 1, goMessage, goPlaces},
		"a recovered panic": {goRepanic + goesOn + "no peers\n", 1, "no peers", ""},
		"Python":            {pythonTraceback, 1, "ValueError: no JSON", pythonPlaces},
		"a chain in Python": {
			pythonTraceback + "\nDuring handling of the above exception, another exception occurred:\n\n" +
				"Traceback (most recent call last):\n  File \"/a/node.py\", line 20, in guard\nOSError: wrapped\n",
			1, "OSError: wrapped", pythonPlaces,
		},
		"a handler is no caller": {
			"  File \"n.py\", line 2, in vote\nKeyError\nDuring handling of the above exception\nTraceback:\n" +
				"  File \"n.py\", line 7, in report\nOSError", 1, "OSError", "vote (n.py:2)",
		},
		"a line after Python": {
			pythonTraceback + "node exiting", 1, "ValueError: no JSON | node exiting", pythonPlaces,
		},
		"a line after Go": {goRepanic + "no peers\n", 1, "panic: wrapped | no peers", goPlaces},
		"a line after Java": {
			"a.Empty\n\tat a.Log.last(Log.java:8)\n\tat a.Raft.vote(Raft.java:3)\nFATAL: crashed\nflushed\nbye", 1,
			"a.Empty | FATAL: crashed | bye", "a.Log.last (Log.java:8), a.Raft.vote (Raft.java:3)",
		},
		"a caller in Node.js": {
			"Error: no\n    at last (/a/node.js:8:3)\n    at Array.map (<anonymous>)\n    at /a/node.js:20:1", 1,
			"Error: no", "last (node.js:8), <anonymous> (node.js:20)",
		},
		"a line after a fatal one": {"up\nFATAL: a gap\nflushed\nsaved 3", 1, "FATAL: a gap | saved 3", ""},
		"an old fatal line":        {"FATAL: a gap\n" + goesOn + "no peers", 1, "no peers", ""},
		"a farewell":               {"up\nno peers\nserver stopped", 1, "no peers | server stopped", ""},
		"a farewell after an error": {
			"[ERROR] no log\n[Note] flushed\n[ERROR] Aborting", 1, "[ERROR] no log | [ERROR] Aborting", "",
		},
		"an unrelated error": {"ERROR: peer is down\nno disk", 1, "no disk", ""},
		"an assertion in Python": {
			"  File \"n.py\", line 2, in vote\n  File \"n.py\", line 7, in check\nAssertionError", 1,
			"AssertionError", "vote (n.py:2)",
		},
		"Rust": {
			"thread 'main' (7) panicked at src/log.rs:3:5:\nno entry\nnote: run with `RUST_BACKTRACE=1`", 101,
			"no entry", "log.rs:3",
		},
		"Java": {
			"Exception in thread \"main\" a.Wrapped\n\tat a.Main.main(Main.java:3)\nCaused by: a.Empty\n" +
				"\tat java.base/java.util.ArrayList.get(ArrayList.java:427)\n\tat a.Log.last(Log.java:8)\n\t... 1 more",
			1, "Caused by: a.Empty", "a.Log.last (Log.java:8)",
		},
		"Erlang": {
			"escript: exception error: bad argument\n  in function  binary_to_integer/1\n" +
				"     called as binary_to_integer(\"b\")\n     *** argument 1: not a binary\n" +
				"  in call from init:do_boot/3 \n", 127, "escript: exception error: bad argument", "",
		},
		"a long term in Erlang": {
			"escript: exception error: no match of right hand side value \n        {error,\n         {gap,7}}\n" +
				"  in function  kv:main/1 (kv.escript, line 6)\n  in call from init:do_boot/3 \n", 127,
			"escript: exception error: no match of right hand side value {error, {gap,7}}", "",
		},
		"Node.js": {
			"TypeError: no\n    at Log.last (/a/node.js:8:3)\n    at node:internal/main:28:49 {\n  code: 1\n}\n\n" +
				"Node.js v20.19.2\n", 1, "TypeError: no", "Log.last (node.js:8)",
		},
	} {
		r := OfOutput(strings.Split(c.output, "\n"), c.status)
		require.Equal(t, c.message, r.Message, name)
		require.Equal(t, c.place, strings.Join(r.Places, ", "), name)
	}
}

func TestOwnLinesSkipTheRestOfAnErlangException(t *testing.T) {
	lines := []string{
		"peers:", "    kv@a", "escript: exception exit: {gap,", "       7}", "  in call from init:do_boot/3 ",
	}
	require.Equal(t, []int{0, 1, 2}, OwnLines(lines, len(lines)))
}
