package checker

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
)

// A jsonParser is a [parser] for JSON. Valid JSON is EDN in which colons are space, so package json only validates it.
// Its decoder would accept a repeated field and half of a surrogate pair.
type jsonParser struct{ *ednParser }

var jsonSpace = newByteSet(" \t\r\n,:")

func newJSONParser(text []byte) jsonParser { return jsonParser{newEDNParser(text, jsonSpace)} }

var errTruncatedJSON = errors.New("the JSON ends in the middle of a value")

func (p jsonParser) each(f func(value any, begin int) error) error {
	for inList := false; ; {
		p.at = len(p.text) - len(bytes.TrimLeft(p.text[p.at:], " \t\r\n,"))
		switch {
		case p.at == len(p.text) && !inList:
			return nil
		case p.at == len(p.text):
			return errTruncatedJSON
		case p.text[p.at] == '[' && !inList, p.text[p.at] == ']' && inList:
			p.at++
			inList = !inList
			continue
		}
		value, err := p.validValue()
		if err != nil {
			return err
		}
		if err := f(value, p.event); err != nil {
			return err
		}
	}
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
	case errors.Is(invalid, io.ErrUnexpectedEOF) && len(rest) <= maxEvent:
		return nil, errTruncatedJSON
	case err == nil:
		return nil, errors.New("want JSON, got " + quote(string(p.text[p.event:p.at])))
	}
	return nil, err
}
