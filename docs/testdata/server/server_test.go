package main

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

func TestServer(t *testing.T) {
	programtest.Run(t, programiface.Program{
		Name: "product", Main: "../cmd/server", Sizes: []int{1},
		Args: func(n programiface.Node) []string { return []string{n.Host} },
		Connect: func(_ context.Context, n programiface.Node) (programiface.Connection, error) {
			send := func(ctx context.Context, method, key, value string) (string, error) {
				r, _ := http.NewRequestWithContext(ctx, method, "http://"+n.Host+":8000/"+key, strings.NewReader(value))
				reply, err := http.DefaultClient.Do(r)
				if err != nil {
					return "", err
				}
				defer reply.Body.Close()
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
