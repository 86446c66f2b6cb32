package suites_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/raftcheck/raftcheck/raft"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/suites"
)

// Call this in a test. Without the name of a suite, all suites run.
func ExampleRun() {
	suites.Run(t, raftiface.Implementation{
		Name: "my raft",
		Make: func(env raftiface.Env) (raftiface.Raft, error) { return raft.New(env) },
	}, "election")
}

// This tests a server whose API is HTTP. The directory examples/server has such a server with its test.
func ExampleRunProgram() {
	suites.RunProgram(t, programiface.Program{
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

// TestExamples runs ExampleRun, which go test would only compile. ExampleRunProgram lacks its server.
func TestExamples(test *testing.T) {
	test.Run("Run", func(test *testing.T) { t = test; ExampleRun() })
}
