package machine

import (
	"debug/dwarf"
	"debug/elf"
	"fmt"
	"slices"
	"strconv"
	"sync"
)

// sourceLines caches the debug information of executables and libraries.
var sourceLines = struct {
	sync.Mutex
	byFile  map[string]*dwarf.Data // nil for a file without debug information
	byFrame map[string]string      // the results of [lineOf]
}{byFile: map[string]*dwarf.Data{}, byFrame: map[string]string{}}

// lineOf returns the source position of a match of frameLine, such as "/src/server.cc:12", or "" if it is unknown.
func lineOf(frame []string) string {
	sourceLines.Lock()
	defer sourceLines.Unlock()
	if line, ok := sourceLines.byFrame[frame[0]]; ok {
		return line
	}

	data, ok := sourceLines.byFile[frame[1]]
	if !ok {
		data = readDWARF(frame[1])
		sourceLines.byFile[frame[1]] = data
	}
	if data == nil {
		return ""
	}

	address, _ := strconv.ParseUint(frame[2], 16, 64)
	line := findLine(data, address)
	sourceLines.byFrame[frame[0]] = line
	return line
}

// readDWARF returns the debug information in an ELF file, or nil.
func readDWARF(file string) *dwarf.Data {
	f, err := elf.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	data, _ := f.DWARF()
	return data
}

// findLine searches the line table. [dwarf.LineReader.SeekPC] requires ascending addresses, which a unit with several
// sections does not have, for example because of C++ templates or cold code.
func findLine(data *dwarf.Data, address uint64) string {
	entries := data.Reader()
	unit, err := entries.SeekPC(address)
	if err != nil {
		return ""
	}
	table, err := data.LineReader(unit)
	if err != nil || table == nil {
		return ""
	}

	own := ""
	var row, next dwarf.LineEntry
	for table.Next(&next) == nil {
		hasSource := !row.EndSequence && row.File != nil && row.Line != 0
		if hasSource && row.Address <= address && address < next.Address {
			own = fmt.Sprintf("%s:%d", row.File.Name, row.Line)
			break
		}
		row = next
	}

	// Go inlines calls such as Mutex.Lock, and a goroutine's trace needs the line of that call.
	if unit.Val(dwarf.AttrLanguage) == languageGo {
		if call := findInlinedCall(data, entries, address); call != nil {
			file, _ := call.Val(dwarf.AttrCallFile).(int64)
			if files := table.Files(); int(file) < len(files) && files[file] != nil {
				return fmt.Sprintf("%s:%v", files[file].Name, call.Val(dwarf.AttrCallLine))
			}
		}
	}
	return own
}

// languageGo is DW_LANG_Go.
const languageGo int64 = 0x16

// findInlinedCall returns the outermost inlined call that contains an address, or nil. entries is at the beginning of
// the unit that contains it.
func findInlinedCall(data *dwarf.Data, entries *dwarf.Reader, address uint64) *dwarf.Entry {
	contains := func(r [2]uint64) bool { return r[0] <= address && address < r[1] }
	for {
		entry, err := entries.Next()
		if err != nil || entry == nil || entry.Tag == dwarf.TagCompileUnit {
			return nil
		}
		ranges, _ := data.Ranges(entry)
		switch {
		case !slices.ContainsFunc(ranges, contains):
			entries.SkipChildren()
		case entry.Tag == dwarf.TagInlinedSubroutine:
			return entry
		}
	}
}
