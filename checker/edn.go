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

const (
	space      = " \t\r\n\f,"
	delimiters = space + `;"[](){}`
)

// skip skips what is not a value: space, comments, and values after #_.
func (p *ednParser) skip(depth int) error {
	for p.at < len(p.text) {
		switch c := p.text[p.at]; {
		case strings.IndexByte(space, c) >= 0:
			p.at++
		case c == ';':
			p.until("\r\n")
		case bytes.HasPrefix(p.text[p.at:], []byte("#_")):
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
		if tag := p.until(delimiters); tag == "#" {
			return nil, errors.New("want a tag after #; a comment in EDN begins with ;")
		}
		return p.value(depth + 1)
	case rest[0] == '\\' && len(rest) > 1: // a character, which may be a delimiter
		p.at += 2
		return atom(string(rest[:2]) + p.until(delimiters)), nil
	}
	if word := p.until(delimiters); word != "nil" && word != "null" {
		return newAtom(word), nil
	}
	return nil, nil
}

// until reads the text up to the next of some characters.
func (p *ednParser) until(end string) string {
	rest := p.text[p.at:]
	if i := bytes.IndexAny(rest, end); i >= 0 {
		rest = rest[:i]
	}
	p.at += len(rest)
	return string(rest)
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
	err = p.elements(depth+1, func() error {
		value, err := p.value(depth + 1)
		values = append(values, value)
		return err
	})
	return values, err
}

// breaks escapes what EDN allows in a string, but JSON and Go do not.
var breaks = strings.NewReplacer("\n", `\n`, "\r", `\r`, "\t", `\t`)

// string reads a string. Its escapes are those of JSON, or those of Go as in Porcupine's tests.
func (p *ednParser) string() (text string, err error) {
	end := p.at + 1
	for ; end < len(p.text) && p.text[end] != '"'; end++ {
		if p.text[end] == '\\' {
			end++
		}
	}
	if end >= len(p.text) {
		return "", errors.New("unterminated string")
	}
	raw := breaks.Replace(string(p.text[p.at : end+1]))
	if json.Unmarshal([]byte(raw), &text) == nil {
		err = checkSurrogates([]byte(raw), text)
	} else if unquoted, unquoteErr := strconv.Unquote(raw); unquoteErr == nil {
		text = unquoted
	} else {
		err = fmt.Errorf("the string %s has an invalid escape", quote(raw[1:len(raw)-1]))
	}
	if err == nil {
		p.at = end + 1
	}
	return text, err
}
