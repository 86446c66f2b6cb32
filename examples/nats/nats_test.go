// Package nats tests the NATS server with JetStream, unmodified. A key is the last message of a subject in a stream.
package nats

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

func TestNATS(t *testing.T) { suites.RunProgram(t, withKnownIssues(server("sync_interval: always"))) }

// server describes the version of the server that go.mod names, with further settings for JetStream.
func server(settings string) raftiface.Program {
	return raftiface.Program{
		Name: "nats-server", Main: "github.com/nats-io/nats-server/v2", Connect: connect,
		Args: func(raftiface.Node) []string { return []string{"-c", "server.conf"} },
		Files: func(n raftiface.Node) map[string]string {
			conf := fmt.Sprintf("server_name: n%d\njetstream { store_dir: data, %s }\n", n.Number, settings)
			if len(n.Hosts) > 1 {
				conf += "cluster { name: c, port: 6222, routes: [" + n.List("nats://%s:6222") + "] }\n"
			}
			return map[string]string{"server.conf": conf}
		},
		Options: raftiface.Options{Timing: raftiface.Timing{Election: 10 * time.Second}},
	}
}

func connect(ctx context.Context, n raftiface.Node) (c raftiface.Connection, err error) {
	conn, err := nats.Connect(n.Host, nats.NoReconnect())
	if err != nil {
		return c, err
	}
	js, _ := jetstream.New(conn)
	config := jetstream.StreamConfig{Name: "kv", Subjects: []string{"kv.*"}, Replicas: len(n.Hosts)}
	stream, err := js.CreateStream(ctx, config)
	if err != nil {
		conn.Close()
		return c, err
	}
	once := jetstream.WithRetryAttempts(0)
	c.Close = conn.Close
	c.Put = func(ctx context.Context, key, value string) error {
		_, err := js.Publish(ctx, "kv."+key, []byte(value), once)
		return err
	}
	// NATS does not promise linearizable reads. So Get writes the value again, on condition that it is still the last.
	c.Get = func(ctx context.Context, key string) (string, error) {
		last, err := stream.GetLastMsgForSubject(ctx, "kv."+key)
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			last = &jetstream.RawStreamMsg{}
		} else if err != nil {
			return "", err
		}
		_, err = js.Publish(ctx, "kv."+key, last.Data, jetstream.WithExpectLastSequencePerSubject(last.Sequence), once)
		return string(last.Data), err
	}
	return c, nil
}
