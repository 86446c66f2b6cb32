package checker

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// A jsonParser is a [parser] for JSON.
type jsonParser struct {
	text    []byte
	decoder *json.Decoder
	event   int // where the current event begins
}

func newJSONParser(text []byte) *jsonParser {
	p := &jsonParser{text: text, decoder: json.NewDecoder(bytes.NewReader(text))}
	p.decoder.UseNumber()
	return p
}

func (p *jsonParser) position() int { return int(p.decoder.InputOffset()) }

func (p *jsonParser) each(f func(value any, begin int) error) error {
	for inList := false; ; {
		p.event = len(p.text) - len(bytes.TrimLeft(p.text[p.position():], " \t\r\n,"))
		if p.event == len(p.text) && !inList {
			return nil
		}
		var err error
		if next := p.text[p.event:min(p.event+1, len(p.text))]; string(next) == "[" && !inList || string(next) == "]" {
			_, err = p.token()
			inList = !inList
		} else {
			var value any
			value, err = p.value(0)
			if err == nil {
				err = f(value, p.event)
			}
		}
		if err != nil {
			return err
		}
	}
}

// token returns the next token, which must exist.
func (p *jsonParser) token() (json.Token, error) {
	begin := p.position()
	token, err := p.decoder.Token()
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return nil, errors.New("the JSON ends in the middle of a value")
	}
	if text, isString := token.(string); isString {
		err = checkSurrogates(p.text[begin:p.position()], text)
	}
	return token, err
}

// value returns the next value.
func (p *jsonParser) value(depth int) (any, error) {
	token, err := p.token()
	if err == nil {
		err = checkLimits(depth, p.position()-p.event)
	}
	if err != nil {
		return nil, err
	}
	switch token.(type) {
	case nil, string:
		return token, nil
	case bool, json.Number:
		return newAtom(fmt.Sprint(token)), nil
	}
	values := []any{}
	for p.decoder.More() {
		value, err := p.value(depth + 1)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	if _, err := p.token(); err != nil || token == json.Delim('[') {
		return values, err
	}
	return newObject(values)
}
