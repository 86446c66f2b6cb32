package checker

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
)

// An ednParser is a [parser] for the part of EDN that histories use. It skips tags.
type ednParser struct {
	text  []byte
	at    int
	event int // where the current event begins

	space *byteSet
	// words has some of the strings and atoms so far by their text, because events repeat them. It may be nil.
	words map[string]any
}

// maxWords is the size of [ednParser.words].
const maxWords = 1024

func newEDNParser(text []byte, space *byteSet) *ednParser {
	return &ednParser{text: text, space: space, words: map[string]any{}}
}

// remember adds a value to p.words if there is room, and returns it.
func (p *ednParser) remember(text []byte, value any) any {
	if p.words != nil && len(p.words) < maxWords {
		p.words[string(text)] = value
	}
	return value
}

func (p *ednParser) position() int { return p.at }

func (p *ednParser) each(f func(value any, begin int) error) error {
	for {
		if err := p.skip(0); err != nil || p.at == len(p.text) {
			return err
		}
		event := func() error {
			p.event = p.at
			value, err := p.value(0)
			if err != nil {
				return err
			}
			return f(value, p.event)
		}
		var err error
		if c := p.text[p.at]; c == '[' || c == '(' {
			err = p.elements(0, event)
		} else {
			err = event()
		}
		if err != nil {
			return err
		}
	}
}

type byteSet [256]bool

func newByteSet(members string) *byteSet {
	set := new(byteSet)
	for _, c := range []byte(members) {
		set[c] = true
	}
	return set
}

var (
	ednSpace   = newByteSet(" \t\r\n\f,")
	delimiters = newByteSet(" \t\r\n\f," + `;"[](){}`)
	lineBreaks = newByteSet("\r\n")
)

// skip skips what is not a value: space, comments, and values after #_.
func (p *ednParser) skip(depth int) error {
	for p.at < len(p.text) {
		switch c := p.text[p.at]; {
		case p.space[c]:
			p.at++
		case c == ';':
			p.until(lineBreaks)
		case c == '#' && bytes.HasPrefix(p.text[p.at:], []byte("#_")):
			if depth == 0 {
				p.event = p.at
			}
			p.at += 2
			if _, err := p.value(depth + 1); err != nil {
				return err
			}
		default:
			return nil
		}
	}
	return nil
}

// value returns the next value.
func (p *ednParser) value(depth int) (any, error) {
	if err := checkLimits(depth, p.at-p.event); err != nil {
		return nil, err
	}
	if err := p.skip(depth); err != nil {
		return nil, err
	}
	switch rest := p.text[p.at:]; {
	case len(rest) == 0:
		return nil, io.ErrUnexpectedEOF
	case rest[0] == '[' || rest[0] == '(':
		return p.list(depth)
	case rest[0] == '{':
		values, err := p.list(depth)
		if err != nil {
			return nil, err
		}
		return newObject(values)
	case rest[0] == ']' || rest[0] == ')' || rest[0] == '}':
		return nil, fmt.Errorf("unexpected %q", rest[0])
	case rest[0] == '"':
		return p.string()
	case bytes.HasPrefix(rest, []byte("#{")):
		p.at++
		values, err := p.list(depth)
		return set(values), err
	case rest[0] == '#' && !bytes.HasPrefix(rest, []byte("##")): // ##Inf is a number
		if tag := p.until(delimiters); len(tag) == 1 {
			return nil, errors.New("want a tag after #; a comment in EDN begins with ;")
		}
		return p.value(depth + 1)
	case rest[0] == '\\' && len(rest) > 1: // a character, which may be a delimiter
		p.at += 2
		return atom(string(rest[:2]) + string(p.until(delimiters))), nil
	}
	word := p.until(delimiters)
	if len(word) == 0 { // This delimiter is space only in EDN.
		return nil, fmt.Errorf("unexpected %q", p.text[p.at])
	}
	if value, isKnown := p.words[string(word)]; isKnown || string(word) == "nil" || string(word) == "null" {
		return value, nil
	}
	return p.remember(word, newAtom(string(word))), nil
}

// until reads the text up to the next of some characters.
func (p *ednParser) until(end *byteSet) []byte {
	begin := p.at
	for p.at < len(p.text) && !end[p.text[p.at]] {
		p.at++
	}
	return p.text[begin:p.at]
}

// elements reads an opening bracket, and calls read before each value up to the closing bracket.
func (p *ednParser) elements(depth int, read func() error) error {
	begin := p.at
	end := "])}"[strings.IndexByte("[({", p.text[begin])]
	p.at++
	for {
		if err := p.skip(depth); err != nil {
			return err
		}
		switch {
		case p.at == len(p.text):
			return fmt.Errorf("the bracket in line %d is not closed by %q", lineAt(p.text, begin), end)
		case p.text[p.at] == end:
			p.at++
			return nil
		}
		if err := read(); err != nil {
			return err
		}
	}
}

// list returns the values between two brackets.
func (p *ednParser) list(depth int) (values []any, err error) {
	const usualEvent = 12 // keys and values
	if depth == 0 {
		values = make([]any, 0, usualEvent)
	}
	err = p.elements(depth+1, func() error {
		value, err := p.value(depth + 1)
		values = append(values, value)
		return err
	})
	return values, err
}

// breaks escapes what EDN allows in a string, but JSON and Go do not.
var breaks = strings.NewReplacer("\n", `\n`, "\r", `\r`, "\t", `\t`)

// string reads a string.
func (p *ednParser) string() (any, error) {
	end := p.at + 1
	for ; end < len(p.text) && p.text[end] != '"'; end++ {
		if p.text[end] == '\\' {
			end++
		}
	}
	if end >= len(p.text) {
		return nil, errors.New("unterminated string")
	}
	raw := p.text[p.at : end+1]
	value, isKnown := p.words[string(raw)]
	if !isKnown {
		text, err := unquote(string(raw))
		if err != nil {
			return nil, err
		}
		value = p.remember(raw, text)
	}
	p.at = end + 1
	return value, nil
}

// unquote returns the text of a string. Its escapes are those of JSON, or those of Go as in Porcupine's tests.
func unquote(raw string) (text string, err error) {
	if !strings.Contains(raw, `\`) {
		return raw[1 : len(raw)-1], nil
	}
	raw = breaks.Replace(raw)
	if json.Unmarshal([]byte(raw), &text) == nil {
		return text, checkSurrogates([]byte(raw), text)
	}
	text, err = strconv.Unquote(raw)
	if err != nil {
		return "", fmt.Errorf("the string %s has an invalid escape", quote(raw[1:len(raw)-1]))
	}
	return text, nil
}
