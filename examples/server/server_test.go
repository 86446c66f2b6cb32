package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

func TestServer(t *testing.T) {
	programtest.Run(t, programiface.Program{
		Name: "server", Main: ".", Connect: connect, Decode: decode, AnyClocks: true, MaxValueSize: maxValueSize,
		DetectsCorruption: true,
		Args: func(n programiface.Node) []string {
			me := fmt.Sprint(n.Number)
			return []string{"-peers", n.List("%s:7000"), "-me", me, "-http", n.Host + ":8000", "-max-log", "4000"}
		},
		Options: raftiface.Options{Timing: raftiface.Timing{Election: 2 * time.Second}},
	})
}

func connect(_ context.Context, n programiface.Node) (programiface.Connection, error) {
	client := &http.Client{Transport: &http.Transport{}}
	send := func(ctx context.Context, method, path, body string) (string, error) {
		request, _ := http.NewRequestWithContext(ctx, method, "http://"+n.Host+":8000"+path, strings.NewReader(body))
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
	write := func(ctx context.Context, method, key, value string) error {
		_, err := send(ctx, method, "/keys/"+key, value)
		return err
	}
	return programiface.Connection{
		Get:      func(ctx context.Context, key string) (string, error) { return send(ctx, "GET", "/keys/"+key, "") },
		GetLocal: func(ctx context.Context, key string) (string, error) { return send(ctx, "GET", "/local/"+key, "") },
		Put:      func(ctx context.Context, key, value string) error { return write(ctx, "PUT", key, value) },
		Delete:   func(ctx context.Context, key string) error { return write(ctx, "DELETE", key, "") },
		CompareAndSet: func(ctx context.Context, key, old, value string) (bool, error) {
			found, err := send(ctx, "PUT", "/keys/"+key+"?old="+old, value)
			return found == old, err
		},
	}, nil
}
