package sanitizer

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"

	"github.com/raftcheck/raftcheck/internal/base/bubble"
	"github.com/raftcheck/raftcheck/internal/check/outcome"
)

// Failure describes a report from a [Scanner], which may be incomplete. The failure has no time, and its Detail is the
// report. For a data race, What and Places have the two accesses.
func Failure(report string) *outcome.Failure {
	title, _, _ := strings.Cut(report, "\n")
	f := &outcome.Failure{Property: outcome.NoSanitizerReport, Detail: report}

	switch {
	case fatalTitle.MatchString(title):
		f.Property = outcome.ResourceLimit
		f.External = true
		f.What = []string{"the sanitizer cannot run: " + fatalTitle.FindString(title)}
	case ubsanTitle.MatchString(title):
		match := ubsanTitle.FindStringSubmatch(title)
		f.Quote = match[2]
		f.What = []string{"UndefinedBehaviorSanitizer: " + match[0]}
		f.Places = []string{path.Base(match[1])}
	case goRaceTitle.MatchString(title), strings.Contains(title, "ThreadSanitizer: data race"):
		f.Property = outcome.NoRace
		addAccesses(f, report)
		if isOwnRace(report) {
			f.Property = outcome.Harness
			f.What = append([]string{"raftcheck's own code has a data race, in which yours takes no part"}, f.What...)
		}
	case sanitizerTitle.MatchString(title):
		match := sanitizerTitle.FindStringSubmatch(title)
		f.Quote = match[1] + ": " + addressSuffix.ReplaceAllString(match[2], "")
		f.What = []string{f.Quote}
		if at, ok := programFrame(report); ok {
			f.What[0] += " in " + at.String()
			f.Places = []string{at.place()}
		}
	}

	if len(f.What) == 0 {
		f.What = []string{title}
	}
	return f
}

// addressSuffix matches the end of a sanitizer's message, from its first address or PID on.
var addressSuffix = regexp.MustCompile(`( on( unknown)?( address)?)?:? (0x|\(pid=).*`)

// access matches the kind of an access in the report of a race, and its stack up to the next empty line.
var access = regexp.MustCompile(`(?m)^ *([A-Z].*) at 0x\w+ by .*:\n((?:.+\n)*)`)

// addAccesses adds the two conflicting accesses of a data race to f.What and f.Places.
func addAccesses(f *outcome.Failure, report string) {
	for _, match := range access.FindAllStringSubmatch(report, 2) {
		at, ok := programFrame(match[2])
		if !ok {
			f.What = append(f.What, match[1]+", whose stack is not in the report")
			continue
		}
		f.What = append(f.What, match[1]+" in "+at.String())
		f.Places = append(f.Places, at.place())
	}
}

// isOwnRace reports whether raftcheck made both accesses of a data race, and the implementation asked for neither.
func isOwnRace(report string) bool {
	accesses := access.FindAllStringSubmatch(report, 2)
	return len(accesses) == 2 && isOwnStack(accesses[0][2]) && isOwnStack(accesses[1][2])
}

// isOwnStack reports whether a Go stack has frames of raftcheck, and none of the implementation.
func isOwnStack(stack string) (hasOwn bool) {
	for _, match := range goFrame.FindAllStringSubmatch(stack, -1) {
		isOwn, isForeign := bubble.Classify(match[1], match[2])
		if isForeign {
			return false
		}
		hasOwn = hasOwn || isOwn
	}
	return hasOwn
}

// A frame is a function, and its line or the offset in its executable.
type frame struct{ function, position string }

func (f frame) String() string { return fmt.Sprintf("%s (%s)", f.function, f.position) }

// place returns the frame in the form of [outcome.Failure.Places].
func (f frame) place() string { return frame{f.function, path.Base(f.position)}.String() }

var (
	// goFrame captures a function and its position.
	goFrame = regexp.MustCompile(`(?m)^ +(\S.*)\(\)\n +(\S.*) \+0x\w+$`)
	// nativeFrame captures a function, its position and its module. Each of them may be missing.
	nativeFrame = regexp.MustCompile(`(?m)^ +#\d+(?: 0x\w+)?(?: in)? (.*?)` +
		`(?: (\S+:\d+)| <null>)?(?: \((\S+\+0x\w+)\))?(?: \(BuildId: \w+\))?$`)
	// runtimeCode matches the frames that only access memory on behalf of their callers.
	runtimeCode = regexp.MustCompile(`^(runtime\.|internal/|sync[./]|std::|__)|` +
		`libsanitizer/|compiler-rt/|lib([atm]san|c)\.so`)
)

// programFrame returns the innermost frame of the program in a stack, or else the innermost frame of all.
func programFrame(stack string) (at frame, ok bool) {
	var frames []frame
	for _, match := range goFrame.FindAllStringSubmatch(stack, -1) {
		frames = append(frames, frame{match[1], match[2]})
	}
	for _, match := range nativeFrame.FindAllStringSubmatch(stack, -1) {
		frames = append(frames, frame{cmp.Or(match[1], "?"), cmp.Or(match[2], match[3], "?")})
	}
	if len(frames) == 0 {
		return frame{}, false
	}

	for _, f := range frames {
		if !runtimeCode.MatchString(f.String()) {
			return f, true
		}
	}
	return frames[0], true
}
