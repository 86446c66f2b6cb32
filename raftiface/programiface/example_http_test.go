package programiface_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/raftcheck/raftcheck/raftiface/programiface"
)

// This is the client of a server with an HTTP API.
func ExampleConnection() {
	connect := func(_ context.Context, n programiface.Node) (programiface.Connection, error) {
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
	}

	program := programiface.Program{
		Name:    "my server",
		Main:    "../cmd/server",
		Args:    func(n programiface.Node) []string { return []string{"-http", n.Host + ":8000"} },
		Connect: connect,
	}
	fmt.Println(program.Validate())
	// Output: <nil>
}
