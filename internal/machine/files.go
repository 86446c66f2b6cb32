package machine

import (
	"archive/tar"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/raftcheck/raftcheck/internal/disk"
	"github.com/raftcheck/raftcheck/internal/goruntime/machine/raftcheck/protocol"
)

// files are the directory of a machine, and the simulated disk that follows it.
type files struct {
	dir         string
	disk        *disk.Disk
	isInstalled bool   // The disk has got the files of the first process.
	isStale     bool   // the directory must get the content of the disk
	mayMiss     bool   // a process has called C, so it can change files without a record
	missed      string // describes the first such change; the disk then no longer follows the directory
}

func newFiles(dir string) *files {
	return &files{dir: dir, disk: disk.New(), isStale: true}
}

// install puts files on the empty disk.
func (f *files) install(contents map[string]string, now time.Time) error {
	for _, name := range slices.Sorted(maps.Keys(contents)) {
		if !fs.ValidPath(name) {
			return fmt.Errorf(`Program.Files: want a relative path such as "conf/server.toml", got %q`, name)
		}
		for i := range name {
			if name[i] == '/' && f.disk.Lookup(name[:i]) == nil {
				f.disk.Mkdir(name[:i], nil) // If it fails, Create fails, too.
			}
		}
		file, err := f.disk.Create(name, nil)
		if err != nil {
			return fmt.Errorf("Program.Files: %w", err)
		}
		file.Write(0, []byte(contents[name]), nil)
	}
	f.disk.SyncAll()
	for _, file := range f.disk.All() {
		file.Modified = now
	}
	return nil
}

// mount prepares the directory for a process. Its files get their virtual times, and their modes.
func (f *files) mount() error {
	if f.isStale {
		if err := os.RemoveAll(f.dir); err != nil {
			return err
		}
		if _, err := f.disk.WriteTo(f.dir); err != nil {
			return err
		}
		f.isStale = false
	}
	if f.missed != "" { // Only the directory knows them.
		return nil
	}
	for name, file := range f.disk.All() {
		name = filepath.Join(f.dir, name)
		if info, err := os.Lstat(name); err == nil && info.Mode()&fs.ModeSymlink == 0 {
			if file.Mode != 0 {
				err = syscall.Chmod(name, file.Mode&0o7777)
			}
			if err := errors.Join(err, os.Chtimes(name, file.Modified, file.Modified)); err != nil {
				return err
			}
		}
	}
	return nil
}

// Losses describe what a power loss has destroyed.
type Losses struct {
	// Lines has a line for each of the most important losses, and one for the others.
	Lines []string
	// Renamed has the new names of the files whose rename was undone.
	Renamed []string
	// HasWrite means that a file which the program had not removed has lost content.
	HasWrite bool
	// AreMinor means that all losses belong to files that the program had removed.
	AreMinor bool
}

// DescribeLosses describes losses. Lost content comes first, and files that the program had removed come last.
func DescribeLosses(losses []disk.Loss) Losses {
	const most = 3
	removed := map[string]bool{}
	for _, l := range losses {
		if l.Op.Kind == disk.Remove || l.Op.Kind == disk.Create || l.Op.Kind == disk.Rename {
			removed[l.Op.Path] = l.Op.Kind == disk.Remove
		}
	}
	const minor = -2
	rank := func(l disk.Loss) int {
		if removed[l.Op.Path] {
			return minor
		}
		return slices.Index([]disk.Kind{disk.Rename, disk.Write}, l.Op.Kind)
	}
	losses = slices.SortedStableFunc(slices.Values(losses), func(a, b disk.Loss) int { return rank(b) - rank(a) })
	var lines []string
	for _, l := range losses {
		if len(lines) == most {
			break
		}
		if line := l.String(); !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	if len(losses) > len(lines) {
		lines = append(lines, fmt.Sprintf("and %d more changes", len(losses)-len(lines)))
	}
	var renamed []string
	for _, l := range losses {
		if l.Op.Kind == disk.Rename {
			renamed = append(renamed, l.Op.To)
		}
	}
	hasWrite := len(losses) > 0 && losses[0].Op.Kind == disk.Write && rank(losses[0]) != minor
	return Losses{lines, renamed, hasWrite, len(losses) > 0 && rank(losses[0]) == minor}
}

// isChange reports whether a record changes a file or a directory.
func isChange(r protocol.Record) bool {
	switch r.Kind {
	case protocol.Mkdir, protocol.Remove, protocol.Rename, protocol.Link, protocol.Symlink, protocol.Write,
		protocol.Resize:
		return true
	}
	return r.Kind == protocol.Open && r.B == 1
}

// repeatOnDisk repeats a record on the simulated disk. It ignores records that are not about files.
func (in *instance) repeatOnDisk(r protocol.Record) {
	f := in.files
	switch r.Kind {
	case protocol.Caller:
		in.callers[r.A] = caller(r.Data)
	case protocol.Failed:
		in.exit.DiskFailed, in.exit.SyncFailed = true, in.exit.SyncFailed || r.B == 1
	case protocol.CallsC:
		f.mayMiss, in.hasCalledC = true, true
		in.cluster.limits["the program calls C code, which sees the real clock and real random numbers. "+
			"So a seed may not repeat"] = protocol.Harmless
	}
	if f.missed != "" {
		return
	}
	var unknown *fs.PathError
	switch err := in.change(r); {
	case err == nil:
	case f.mayMiss && errors.As(err, &unknown):
		in.missChangeByC(strings.TrimPrefix(unknown.Path, f.dir+"/"))
	default:
		in.exit.Err = fmt.Errorf("the simulated disk of machine %d has missed a change: %w", in.number, err)
	}
}

// A write waits before the simulated disk gets it. A sync takes time, and does not cover the writes during this time.
// But its record comes after theirs.
type write struct {
	number int64
	file   *disk.File
	at     int64
	data   []byte
	by     caller
}

// passOnWrites gives the disk the waiting writes to a file up to a number. nil stands for all files.
func (in *instance) passOnWrites(file *disk.File, upTo int64) {
	in.waiting = slices.DeleteFunc(in.waiting, func(w write) bool {
		isDue := w.number <= upTo && (file == nil || w.file == file)
		if isDue {
			w.file.Write(w.at, w.data, w.by)
		}
		return isDue
	})
}

func (in *instance) change(r protocol.Record) (err error) {
	d, file, by := in.files.disk, in.openFiles[r.A], in.callers[r.C]
	var changed []*disk.File
	if r.Kind == protocol.Sync {
		in.passOnWrites(file, r.C)
	} else if isChange(r) && r.Kind != protocol.Write || r.Kind == protocol.SyncAll || r.Kind == protocol.Failed {
		in.passOnWrites(nil, in.writes)
	}
	switch r.Kind {
	case protocol.Open, protocol.Mkdir, protocol.Remove, protocol.Rename, protocol.Link, protocol.Symlink:
		changed, err = in.changeNames(r, by)
	case protocol.Write:
		in.writes++
		in.waiting = append(in.waiting, write{in.writes, file, r.B, bytes.Clone(r.Data), by})
		changed = append(changed, file)
	case protocol.Resize:
		file.Resize(r.B, by)
		changed = append(changed, file)
	case protocol.Sync:
		if number := binary.NativeEndian.Uint64; len(r.Data) > 0 {
			file.SyncRange(int64(number(r.Data)), int64(number(r.Data[8:])), r.B == 1)
		} else if r.B == 1 {
			file.SyncData()
		} else {
			file.Sync()
		}
	case protocol.SyncAll:
		d.SyncAll()
	case protocol.Failed:
		if r.B == 1 {
			file.FailSync(by)
		}
	case protocol.Mode:
		if file := d.Lookup(string(r.Data)); file != nil {
			file.Mode = uint32(r.A)
		}
	case protocol.Mapped:
		in.mapped[r.A] = by
	case protocol.Adopt:
		err = in.adopt(file, by)
	case protocol.Released:
		delete(in.openFiles, r.A)
		delete(in.mapped, r.A)
	}
	for _, file := range changed {
		if file != nil {
			file.Modified = in.wall()
		}
	}
	return err
}

// changeNames repeats a record with paths. It returns the files that get a new time.
func (in *instance) changeNames(r protocol.Record, by caller) (changed []*disk.File, err error) {
	d, first, name := in.files.disk, "", path.Clean(string(r.Data))
	if r.Kind == protocol.Rename || r.Kind == protocol.Link || r.Kind == protocol.Symlink {
		first, name = string(r.Data[:r.A]), path.Clean(string(r.Data[r.A:]))
	}
	lookup := func(name string) *disk.File {
		file := d.Lookup(name)
		if file == nil {
			err = &fs.PathError{Op: "find", Path: name, Err: fs.ErrNotExist}
		}
		return file
	}
	var made *disk.File
	switch {
	case r.Kind == protocol.Open && r.B == 0:
		in.openFiles[r.A] = lookup(name)
		return nil, err
	case r.Kind == protocol.Open:
		made, err = d.Create(name, by)
		in.openFiles[r.A] = made
	case r.Kind == protocol.Mkdir:
		made, err = d.Mkdir(name, by)
	case r.Kind == protocol.Symlink:
		made, err = d.Symlink(first, name, by)
	case r.Kind == protocol.Remove:
		err = d.Remove(name, by)
	case r.Kind == protocol.Rename:
		err = d.Rename(path.Clean(first), name, by)
	default:
		if file := lookup(path.Clean(first)); file != nil {
			err = d.Link(file, name, by)
		}
	}
	return []*disk.File{made, d.Lookup(path.Dir(name))}, err
}

// A caller has the frames of a [protocol.Caller].
type caller string

// plumbing has the folders of code that only passes on a write.
var plumbing = []string{
	"raftcheck/machine/", "raftcheck/devices/", "syscall/", "os/", "internal/", "io/", "bufio/", "bytes/", "strings/",
	"fmt/", "encoding/", "compress/", "archive/", "log/", "sync/", "runtime/", "golang.org/x/sys",
}

// String names the innermost function of the program, and the innermost one in another package or the next one. An
// example is "bolt.(*Tx).write, tx.go:12, from main.save, save.go:7".
func (c caller) String() string {
	if thread, frames, _ := strings.Cut(string(c), "\n"); strings.HasPrefix(thread, "thread \"") {
		return strings.Join(append(placesOf(frames), thread), ", in ")
	}
	var names, dirs []string
	for line := range strings.Lines(string(c)) {
		function, place, _ := strings.Cut(strings.TrimSpace(line), "\t")
		if !slices.ContainsFunc(plumbing, func(dir string) bool { return strings.HasPrefix(place, dir) }) {
			names, dirs = append(names, path.Base(function)+", "+path.Base(place)), append(dirs, path.Dir(place))
		}
	}
	if len(names) < 2 {
		return cmp.Or(strings.Join(names, ""), "the standard library")
	}
	other := slices.IndexFunc(dirs, func(dir string) bool { return dir != dirs[0] })
	return names[0] + ", from " + names[max(1, other)]
}

// archive returns a directory as a .tar.gz.
func archive(dir fs.ReadLinkFS) ([]byte, error) {
	var packed bytes.Buffer
	zipped, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed)
	files := tar.NewWriter(zipped)
	err := errors.Join(files.AddFS(withoutSpecialFiles{dir}), files.Close(), zipped.Close())
	return packed.Bytes(), err
}

// withoutSpecialFiles hides the sockets, pipes and devices of a directory.
type withoutSpecialFiles struct{ fs.ReadLinkFS }

// ReadDir implements [fs.ReadDirFS].
func (dir withoutSpecialFiles) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(dir.ReadLinkFS, name)
	isSpecial := func(e fs.DirEntry) bool { return e.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 }
	return slices.DeleteFunc(entries, isSpecial), err
}
