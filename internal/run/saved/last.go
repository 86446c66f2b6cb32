package saved

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// The latest failure of the code that a command tests is a file in the user's cache. It only changes the order of runs,
// so errors do not matter.
type lastFailure struct {
	Test string
	Seed uint64
}

func lastFailureFile(o Origin) (string, error) { return fileInCache("last-failure", o.LocalCode) }

// SetLastFailure records the result of [LastFailure].
func SetLastFailure(o Origin, test string, seed uint64) {
	file, err := lastFailureFile(o)
	if o.LocalCode == "" || err != nil {
		return
	}
	data, _ := json.Marshal(lastFailure{Test: test, Seed: seed})
	_ = os.MkdirAll(filepath.Dir(file), 0o700)
	_ = os.WriteFile(file, data, 0o600)
}

// LastFailure returns the test and the seed that failed first the last time that anything failed, or "".
func LastFailure(o Origin) (test string, seed uint64) {
	var last lastFailure
	if file, err := lastFailureFile(o); err == nil {
		data, _ := os.ReadFile(file)
		_ = json.Unmarshal(data, &last)
	}
	return last.Test, last.Seed
}
