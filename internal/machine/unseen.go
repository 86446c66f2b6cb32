package machine

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftcheck/raftcheck/internal/disk"
)

// No record shows how mapped memory or C code changes a file. A process with such code waits wherever its power can
// fail. Its directory then differs from the simulated disk only by these changes.

// adopt gives the disk the changes of a real file that no record has shown.
func (in *instance) adopt(file *disk.File, by caller) error {
	in.passOnWrites(file, in.writes)
	for name, other := range in.files.disk.All() {
		if other != file {
			continue
		}
		real, err := os.Open(filepath.Join(in.files.dir, name))
		if err != nil {
			return err
		}
		return errors.Join(file.Adopt(real, by), real.Close())
	}
	return nil // The file has no name, so no other process can read it.
}

// findUnseenChanges is called after the end of the process. The disk takes the changes of mapped memory. It cannot take
// those of C code, because it does not know which of them were synced.
func (in *instance) findUnseenChanges() {
	f := in.files
	for _, number := range slices.Sorted(maps.Keys(in.mapped)) {
		if f.missed == "" {
			if err := in.adopt(in.openFiles[number], in.mapped[number]); err != nil {
				f.missed = "raftcheck cannot read a mapped file: " + err.Error()
			}
		}
	}
	if f.missed != "" || len(in.calledC) == 0 {
		return
	}
	if name, err := f.disk.Compare(f.dir); err != nil {
		f.missed = "the program calls C code, and raftcheck cannot read its files: " + err.Error()
	} else if name != "" {
		f.missed = in.describeChangeByC(name)
	}
}

// describeChangeByC says that C code has changed a file. Any C function of the process may have done it.
func (in *instance) describeChangeByC(name string) string {
	const most = 3
	called := strings.Join(in.calledC[:min(most, len(in.calledC))], ", ")
	if len(in.calledC) > most {
		called += fmt.Sprintf(" and %d more", len(in.calledC)-most)
	}
	if called != "" {
		called = " (the process has called " + called + ")"
	}
	return "C code has changed the file " + name + called + ", and raftcheck does not see its syncs. " +
		"If the program can do without C, run the test with CGO_ENABLED=0"
}
