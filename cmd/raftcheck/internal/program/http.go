package program

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"go.yaml.in/yaml/v3"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// A request is the template of the HTTP request for an operation. Its expressions match the status, a space and the
// body of the reply.
type request struct {
	Request, Body   templateField
	Headers         map[string]templateField
	OK, No, Refused *regexp.Regexp
	Base64          bool

	line int
}

// UnmarshalYAML also accepts only the text of the field request.
func (r *request) UnmarshalYAML(node *yaml.Node) (err error) {
	type fields request // without this method, so that decoding does not recurse
	r.line = node.Line
	if node.Kind == yaml.ScalarNode {
		err = node.Decode(&r.Request)
	} else {
		err = node.Decode((*fields)(r))
		if err != nil && !strings.Contains(err.Error(), "line ") {
			err = fmt.Errorf("line %d: %w", node.Line, err)
		}
	}

	known := []string{"request", "body", "headers", "ok", "no", "refused", "base64"}
	for i := 0; i < len(node.Content) && err == nil; i += 2 {
		if key := node.Content[i]; !slices.Contains(known, key.Value) {
			err = fmt.Errorf("line %d: want one of the fields %q, got %q", key.Line, known, key.Value)
		}
	}
	if err != nil {
		return err
	}
	if !r.Request.isSet() || !strings.Contains(r.Request.Root.String(), " http") {
		return fmt.Errorf("line %d: want a request such as GET http://{{.Host}}:8000/{{.Key}}", node.Line)
	}
	return nil
}

// These expressions are the defaults.
var (
	succeeded = regexp.MustCompile(`(?s)^2\d\d (.*?)\n?$`)
	notFound  = regexp.MustCompile(`^404 `)
)

// openHTTP returns the functions of a new connection.
func (c client) openHTTP(context.Context, templateData) (_ operationFunc, end func(), _ error) {
	web := &http.Client{Transport: sendOnce{&http.Transport{}}}
	return func(ctx context.Context, operation string, v templateData, _ deliverFunc) (answer, error) {
		r := c.HTTP[operation]
		reply, err := r.send(ctx, web, v)
		if err != nil {
			return answer{}, err
		}
		if r.No == nil && slices.Contains([]string{"get", "get-local", "delete"}, operation) {
			r.No = notFound
		}
		return r.interpret(reply)
	}, web.CloseIdleConnections, nil
}

// sendOnce keeps a transport from repeating a GET after an error, because some servers take their writes in this form.
type sendOnce struct{ *http.Transport }

// RoundTrip also knows that a request without a connection had no effect.
func (t sendOnce) RoundTrip(r *http.Request) (*http.Response, error) {
	var isConnected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { isConnected.Store(true) }}
	r = r.WithContext(httptrace.WithClientTrace(r.Context(), trace))

	// The transport retries a request only if it can send the body again.
	r.GetBody = nil
	if r.ContentLength == 0 && r.Method == http.MethodGet {
		r.Body = io.NopCloser(strings.NewReader(""))
	}

	reply, err := t.Transport.RoundTrip(r)
	if isRedirect := r.Response != nil; err != nil && !isConnected.Load() && !isRedirect {
		err = fmt.Errorf("%w: %w", programiface.ErrRefused, err)
	}
	if err == nil && reply.Header.Get("Location") != "" &&
		(reply.StatusCode == http.StatusMovedPermanently || reply.StatusCode == http.StatusFound) {
		// Otherwise the client would follow with a GET, and take its success for that of a write.
		reply.StatusCode = http.StatusTemporaryRedirect
	}
	return reply, err
}

func (r request) send(ctx context.Context, web *http.Client, v templateData) (string, error) {
	method, address, _ := strings.Cut(strings.TrimSpace(r.Request.expand(v)), " ")
	sent, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(r.Body.expand(v)))
	if err != nil {
		return "", fmt.Errorf("line %d: %w", r.line, err)
	}
	for name, value := range r.Headers {
		sent.Header.Set(name, value.expand(v))
	}
	if host := sent.Header.Get("Host"); host != "" { // Package http does not send this one from the map.
		sent.Host = host
	}
	reply, err := web.Do(sent)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(reply.Body)
	return fmt.Sprintf("%d %s", reply.StatusCode, body), err
}

// interpret tries the expressions. The first group of the one for a success has the value.
func (r request) interpret(reply string) (answer, error) {
	match := succeeded.FindStringSubmatch(reply)
	if match != nil && r.OK != nil {
		if own := r.OK.FindStringSubmatch(reply); len(own) != 1 { // Without a group, the value is the body.
			match = own
		}
	}
	switch {
	case r.Refused != nil && r.Refused.MatchString(reply):
		return answer{}, fmt.Errorf("%w: %s", programiface.ErrRefused, reply)
	case (match == nil || r.OK == nil) && r.No != nil && r.No.MatchString(reply):
		return answer{No: true}, nil
	case match == nil && succeeded.MatchString(reply):
		return answer{}, fmt.Errorf("line %d: neither ok nor no matches %s", r.line, strings.TrimSpace(reply))
	case match == nil:
		return answer{}, fmt.Errorf("the reply is %s", strings.TrimSpace(reply))
	case r.Base64:
		value, err := base64.StdEncoding.DecodeString(match[1])
		return answer{Value: string(value)}, err
	}
	return answer{Value: match[1]}, nil
}
