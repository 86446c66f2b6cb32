package raftiface

import "fmt"

// A Chooser decides the options of a run. It gets the name of an option and its possible values as text, and returns
// the index of one value. The suites provide it; use it through [Choose].
type Chooser func(name string, values []string) int

// Choose lets the seed pick the value of a configuration option, so that the suites test many configurations. Tiny
// limits are the most useful values, because they exercise code that comfortable ones never reach.
//
// Within a run, a name has the same value on every replica and after every restart, whatever the order of the calls.
// All calls with one name must therefore list the same values. These are equally likely, so repeat a value to make it
// more frequent. Failures and runs.jsonl show the chosen value as [fmt.Sprint] formats it, so prefer numbers, strings
// and booleans to pointers. Replaying or shrinking a run keeps its choices.
//
// With a nil Chooser, as in a unit test or in production, Choose returns usual. It is safe for concurrent use.
func Choose[T any](c Chooser, name string, usual T, others ...T) T {
	if c == nil {
		return usual
	}

	values := append([]T{usual}, others...)
	texts := make([]string, len(values))
	for i, value := range values {
		texts[i] = fmt.Sprint(value)
	}
	return values[c(name, texts)]
}
