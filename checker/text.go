package checker

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
)

// A textParser is a [parser] for Jepsen's history.txt, and for the same lines in its log. A line has the process, the
// type, the function, the value in EDN, and perhaps an error as free text.
type textParser struct {
	text []byte
	at   int // where the current line begins
}

var (
	textEvent = regexp.MustCompile(`^(?:.*?jepsen\.util(?: -|:))?\s*(\d+|:nemesis)\s+(:\w+)\s+(:\S+)\s+(.+)$`)
	// eventType finds a damaged event, so that it is not mistaken for the continuation of an error.
	eventType = regexp.MustCompile(`\s:(invoke|ok|fail|info)(\s|$)`)
	// nextEvent finds an event that must not pass for the error of the one before it.
	nextEvent = regexp.MustCompile(`\d\s+:(invoke|ok|fail|info)\s+:`)
	// textError matches the name in an error such as :timeout or [:key-does-not-exist not found].
	textError = regexp.MustCompile(`^\[?(:[\w-]+)`)
)

func beginsAsText(text []byte) bool {
	first, _, _ := bytes.Cut(bytes.TrimSpace(text), []byte("\n"))
	return len(first) <= maxEvent && textEvent.Match(first)
}

func (p *textParser) position() int { return p.at }

func (p *textParser) each(f func(value any, begin int) error) error {
	inFreeText := false // The previous event may go on for several lines.
	for whole := range bytes.Lines(p.text) {
		line := bytes.TrimSpace(whole)
		if err := checkLimits(0, len(line)); err != nil {
			return err
		}
		switch columns := textEvent.FindSubmatch(line); {
		case columns != nil && string(columns[1]) == ":nemesis":
			inFreeText = true
		case columns != nil:
			e, err := parseColumns(columns[1], columns[2], columns[3], columns[4])
			if err != nil {
				return err
			}
			if err := f(e, p.at); err != nil {
				return err
			}
			inFreeText = e.field("error") != nil
		case len(line) > 0 && (!inFreeText || eventType.Match(line)):
			return fmt.Errorf("want an event such as 0 :invoke :read nil, got %s", quote(string(line)))
		}
		p.at += len(whole)
	}
	return nil
}

func parseColumns(process, kind, f, rest []byte) (object, error) {
	p := &ednParser{text: rest, space: ednSpace}
	value, err := p.value(0)
	if err != nil {
		return nil, fmt.Errorf("want a value in EDN, got %s", quote(string(rest)))
	}
	e := object{"process", atom(process), "type", atom(kind), "f", atom(f), "value", value}
	remainder := bytes.TrimSpace(rest[p.position():])
	switch name := textError.FindSubmatch(remainder); {
	case nextEvent.Match(remainder):
		return nil, errors.New("want one event in each line, and a line feed after it")
	case len(remainder) > 0 && name == nil && string(kind) == ":ok": // The value may be a text without quotes.
		return nil, fmt.Errorf("want one value in EDN, got %s", quote(string(rest)))
	case name != nil:
		e = append(e, "error", []any{atom(name[1]), string(remainder[len(name[0]):])})
	case len(remainder) > 0:
		e = append(e, "error", string(remainder))
	}
	return e, nil
}
