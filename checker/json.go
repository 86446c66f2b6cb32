package checker

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// A jsonParser is a [parser] for JSON. Valid JSON is EDN in which colons are space, so package json only validates it.
// Its decoder would accept a repeated field and half of a surrogate pair.
type jsonParser struct{ *ednParser }

var jsonSpace = newByteSet(" \t\r\n,:")

func newJSONParser(text []byte) jsonParser { return jsonParser{newEDNParser(text, jsonSpace)} }

var errTruncatedJSON = errors.New("the JSON ends in the middle of a value")

func (p jsonParser) each(f func(value any, begin int) error) error {
	event := func() error {
		value, err := p.validValue()
		if err != nil {
			return err
		}
		return f(value, p.event)
	}
	for {
		var err error
		isList := p.accept('[')
		switch {
		case isList:
			err = p.restOfList(event)
		case p.at == len(p.text):
			return nil
		default:
			err = event()
		}
		if err != nil {
			return err
		}
	}
}

// restOfList calls read before each element of a list whose bracket has been read.
func (p jsonParser) restOfList(read func() error) error {
	for isFirst := true; !p.accept(']'); isFirst = false {
		switch {
		case p.at == len(p.text):
			return errTruncatedJSON
		case !isFirst && !p.accept(','):
			return fmt.Errorf("want a comma between the events of a list, got %q", p.text[p.at])
		}
		p.skipBlanks()
		if err := read(); err != nil {
			return err
		}
	}
	return nil
}

func (p jsonParser) skipBlanks() { p.at = len(p.text) - len(bytes.TrimLeft(p.text[p.at:], " \t\r\n")) }

// accept reads the next character after any blanks, if it is c.
func (p jsonParser) accept(c byte) bool {
	p.skipBlanks()
	isNext := p.at < len(p.text) && p.text[p.at] == c
	if isNext {
		p.at++
	}
	return isNext
}

// validValue returns the next value, which must be JSON.
func (p jsonParser) validValue() (any, error) {
	p.event = p.at
	value, err := p.value(0)
	if err == nil && json.Valid(p.text[p.event:p.at]) {
		return value, nil
	}

	rest := p.text[p.event:]
	invalid := json.NewDecoder(bytes.NewReader(rest[:min(len(rest), maxEvent)])).Decode(new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](invalid); ok && p.event+int(syntax.Offset) <= p.at+1 {
		p.at = p.event + int(syntax.Offset) - 1
		return nil, syntax
	}
	switch {
	case (errors.Is(invalid, io.ErrUnexpectedEOF) || errors.Is(invalid, io.EOF)) && len(rest) <= maxEvent:
		return nil, errTruncatedJSON
	case err == nil:
		return nil, errors.New("want JSON, got " + quote(string(p.text[p.event:p.at])))
	}
	return nil, err
}
