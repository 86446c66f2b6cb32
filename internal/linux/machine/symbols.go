package machine

import (
	"cmp"
	"debug/elf"
	"fmt"
	"path"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/check/crash"
)

// frameLine matches a frame from a supervisor: the path of an executable or a library, and an address in it.
var frameLine = regexp.MustCompile(`(?m)^\t(/.*)\+0x([0-9a-f]+)$`)

// symbols caches the results of [functionsOf] by path.
var symbols sync.Map

// HasFunction reports whether the symbols of an executable include a function.
func HasFunction(file, name string) bool {
	return slices.ContainsFunc(functionsOf(file), func(s elf.Symbol) bool { return s.Name == name })
}

// functionsOf returns the function symbols of an ELF file, sorted by address. It returns nil for an unreadable file.
func functionsOf(file string) []elf.Symbol {
	if known, ok := symbols.Load(file); ok {
		return known.([]elf.Symbol)
	}
	var all []elf.Symbol
	if f, err := elf.Open(file); err == nil {
		own, _ := f.Symbols()
		exported, _ := f.DynamicSymbols()
		all = slices.DeleteFunc(append(own, exported...), func(s elf.Symbol) bool {
			return elf.ST_TYPE(s.Info) != elf.STT_FUNC || s.Size == 0
		})
		f.Close()
	}
	slices.SortStableFunc(all, func(a, b elf.Symbol) int { return cmp.Compare(a.Value, b.Value) })
	symbols.Store(file, all)
	return all
}

// nameOf returns the function of a match of frameLine, or "" if its file has no symbol for it.
func nameOf(frame []string) string {
	address, _ := strconv.ParseUint(frame[2], 16, 64)
	all := functionsOf(frame[1])
	i := sort.Search(len(all), func(i int) bool { return all[i].Value > address }) - 1
	if i < 0 || address >= all[i].Value+all[i].Size {
		return ""
	}
	return demangle(all[i].Name)
}

// mangledName matches the beginning of a name of C++ or Rust.
var mangledName = regexp.MustCompile(`^_Z(N[KVr]*|L)?(St)?`)

// rustHash matches the last component of a Rust symbol.
var rustHash = regexp.MustCompile(`^h[0-9a-f]{16}$`)

var rustEscapes = strings.NewReplacer("_$LT$", "<", "$LT$", "<", "$GT$", ">", "$u20$", " ", "$u7b$", "{", "$u7d$", "}",
	"$RF$", "&", "$C$", ",", "..", "::")

// demangle returns the qualified name of a C++ or Rust symbol, without its parameters. Other names are unchanged.
func demangle(name string) string {
	prefix := mangledName.FindString(name)
	if prefix == "" {
		return name
	}

	var parts []string
	if strings.HasSuffix(prefix, "St") {
		parts = []string{"std"}
	}
	rest := name[len(prefix):]
	for { // Each component is a decimal length, followed by that many characters.
		digits := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
		n, err := strconv.Atoi(rest[:digits])
		if err != nil || digits+n > len(rest) || rustHash.MatchString(rest[digits:digits+n]) {
			break
		}
		parts = append(parts, rustEscapes.Replace(rest[digits:digits+n]))
		rest = rest[digits+n:]
	}
	return cmp.Or(strings.Join(parts, "::"), name)
}

// symbolize adds the function names and source lines to the frames in a text.
func symbolize(text string) string {
	return frameLine.ReplaceAllStringFunc(text, func(line string) string {
		frame := frameLine.FindStringSubmatch(line)
		position := cmp.Or(lineOf(frame), path.Base(frame[1])+"+0x"+frame[2])
		return fmt.Sprintf("\t%s (%s)", cmp.Or(nameOf(frame), "?"), position)
	})
}

// Frames in these libraries and functions only wrap a syscall, so reports skip them.
var (
	runtimeLibrary  = regexp.MustCompile(`^(libc|libstdc\+\+|libgcc_s|libpthread|ld-linux-x86-64)\.so`)
	runtimeFunction = regexp.MustCompile(`^<?&?(std|core|alloc)::|^(syscall|os|io|bufio|runtime|internal/.*)\.|^__`)
)

// programFrames returns the matches of frameLine in a stack trace that do not belong to the runtime.
func programFrames(trace string) [][]string {
	return slices.DeleteFunc(frameLine.FindAllStringSubmatch(trace, -1), func(frame []string) bool {
		return runtimeLibrary.MatchString(path.Base(frame[1])) || runtimeFunction.MatchString(nameOf(frame))
	})
}

// innermostNames names the first of some frames and its caller.
func innermostNames(frames [][]string) (names []string) {
	for _, frame := range frames[:min(2, len(frames))] {
		name := nameOf(frame)
		if name == "" && names != nil { // One address is enough for addr2line.
			break
		}
		names = append(names, cmp.Or(name, path.Base(frame[1])+"+0x"+frame[2]))
	}
	return names
}

// placesOf names the program's innermost function in a stack trace and its caller, as in "save, from main". The result
// has that one element, or none if all frames belong to the runtime. It may enter the trace of the run, so it has no
// lines, which any edit moves.
func placesOf(trace string) []string {
	names := innermostNames(programFrames(trace))
	if names == nil {
		return nil
	}
	return []string{strings.Join(names, ", from ")}
}

// crashPlaces returns [Exit.Places] for the stack trace of a fatal signal.
func crashPlaces(trace string, status int) []string {
	frames := slices.DeleteFunc(programFrames(trace), func(frame []string) bool { return nameOf(frame) == "_start" })
	own := slices.IndexFunc(frames, func(frame []string) bool { return !bubble.IsAssertion(nameOf(frame)) })
	if status == crash.AbortStatus && own > 0 { // Any other signal is a bug of the function itself.
		frames = frames[own:]
	}

	places := innermostNames(frames)
	for i := range places {
		if line := lineOf(frames[i]); line != "" {
			places[i] += " (" + path.Base(line) + ")"
		}
	}
	return places
}
