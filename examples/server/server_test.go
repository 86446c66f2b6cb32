package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/internal/testenv"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

func TestServer(t *testing.T) {
	p := raftiface.Program{
		Name: "server", Main: ".", Connect: connect, Decode: decode, AnyClocks: true,
		Args: func(n raftiface.Node) []string {
			me := fmt.Sprint(n.Number)
			return []string{"-peers", n.List("%s:7000"), "-me", me, "-http", n.Host + ":8000", "-max-log", "4000"}
		},
		Options: raftiface.Options{Timing: raftiface.Timing{Election: 2 * time.Second}},
	}
	if !testenv.IsLong(t) { // This keeps the tests of raftcheck short. Leave it out of your copy.
		p.Sizes, p.Timing.Election = []int{1, 3}, time.Second
	}
	suites.RunProgram(t, p)
}

func connect(_ context.Context, n raftiface.Node) (raftiface.Connection, error) {
	client, keys := &http.Client{Transport: &http.Transport{}}, "http://"+n.Host+":8000/keys/"
	send := func(ctx context.Context, method, key, body string) (string, error) {
		request, _ := http.NewRequestWithContext(ctx, method, keys+key, strings.NewReader(body))
		reply, err := client.Do(request)
		if err != nil {
			return "", err
		}
		defer reply.Body.Close()
		text, err := io.ReadAll(reply.Body)
		if reply.StatusCode != http.StatusOK {
			return "", fmt.Errorf("%s: %s", reply.Status, text)
		}
		return string(text), err
	}
	return raftiface.Connection{
		Get: func(ctx context.Context, key string) (string, error) { return send(ctx, "GET", key, "") },
		Put: func(ctx context.Context, key, value string) error { _, err := send(ctx, "PUT", key, value); return err },

		Delete: func(ctx context.Context, key string) error { _, err := send(ctx, "DELETE", key, ""); return err },
		CompareAndSet: func(ctx context.Context, key, old, value string) (bool, error) {
			found, err := send(ctx, "PUT", key+"?old="+old, value)
			return found == old, err
		},
	}, nil
}
