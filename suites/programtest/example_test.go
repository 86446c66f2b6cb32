package programtest_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

// This tests a server with an HTTP API. The directory examples/server has such a server with its test.
func ExampleRun() {
	programtest.Run(t, programiface.Program{
		Name: "my server",
		Main: "../cmd/server",
		Args: func(n programiface.Node) []string { return []string{"-host", n.Host, "-peers", n.List("%s:7000")} },
		Connect: func(_ context.Context, n programiface.Node) (programiface.Connection, error) {
			client := &http.Client{Transport: &http.Transport{}}
			send := func(ctx context.Context, method, key, value string) (string, error) {
				url := "http://" + n.Host + ":8000/keys/" + key
				request, _ := http.NewRequestWithContext(ctx, method, url, strings.NewReader(value))
				reply, err := client.Do(request)
				if err != nil {
					return "", err
				}
				defer reply.Body.Close()
				if reply.StatusCode != http.StatusOK {
					return "", errors.New(reply.Status)
				}
				body, err := io.ReadAll(reply.Body)
				return string(body), err
			}
			return programiface.Connection{
				Get: func(ctx context.Context, key string) (string, error) { return send(ctx, "GET", key, "") },
				Put: func(ctx context.Context, key, value string) error {
					_, err := send(ctx, "PUT", key, value)
					return err
				},
			}, nil
		},
	})
}

// t stands for the argument of the user's test.
var t *testing.T
