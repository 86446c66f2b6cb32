// Package nats tests the NATS server with JetStream, unmodified. A stream is a log: clients append and watch.
package nats

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/raftiface/programiface"
	"github.com/raftcheck/raftcheck/suites/programtest"
)

func TestNATS(t *testing.T) { programtest.Run(t, withKnownIssues(server("sync_interval: always"))) }

// server describes the version of the server that go.mod names, with further settings for JetStream.
func server(settings string) programiface.Program {
	return programiface.Program{
		Name: "nats-server", Main: "github.com/nats-io/nats-server/v2", Connect: connect,
		Args: func(programiface.Node) []string { return []string{"-c", "server.conf"} },
		Files: func(n programiface.Node) map[string]string {
			conf := fmt.Sprintf("server_name: n%d\njetstream { store_dir: data, %s }\n", n.Number, settings)
			if len(n.Hosts) > 1 {
				conf += "cluster { name: c, port: 6222, routes: [" + n.List("nats://%s:6222") + "] }\n"
			}
			return map[string]string{"server.conf": conf}
		},
		Admin:   map[string]func(context.Context, programiface.Node, int64) error{"step down": stepDown},
		Options: raftiface.Options{Timing: raftiface.Timing{Election: 10 * time.Second}},
	}
}

func connect(_ context.Context, n programiface.Node) (programiface.Connection, error) {
	conn, err := nats.Connect(n.Host, nats.NoReconnect())
	if err != nil {
		return programiface.Connection{}, err
	}
	js, err := jetstream.New(conn)
	return programiface.Connection{
		SetUp: func(ctx context.Context) error {
			config := jetstream.StreamConfig{Name: "log", Subjects: []string{"log.*"}, Replicas: len(n.Hosts)}
			_, err := js.CreateStream(ctx, config)
			return err
		},
		Put: func(ctx context.Context, key, value string) error {
			_, err := js.Publish(ctx, "log."+key, []byte(value), jetstream.WithRetryAttempts(0))
			return err
		},
		Watch: func(ctx context.Context, from int64, deliver func(programiface.WatchEvent)) error {
			return watch(ctx, js, from, deliver)
		},
		Close: conn.Close,
	}, err
}

func watch(ctx context.Context, js jetstream.JetStream, from int64, deliver func(programiface.WatchEvent)) error {
	consumer, err := js.CreateConsumer(ctx, "log", jetstream.ConsumerConfig{
		DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: uint64(from),
		AckPolicy: jetstream.AckNonePolicy, InactiveThreshold: 2 * time.Second, MemoryStorage: true, Replicas: 1,
	})
	if err != nil {
		return err
	}
	messages, err := consumer.Messages()
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, messages.Stop)()
	for count := uint64(1); ; count++ {
		m, err := messages.Next()
		if err != nil {
			return err
		}
		meta, err := m.Metadata()
		if err != nil {
			return err
		}
		if meta.Sequence.Consumer != count {
			return errors.New("a delivery was dropped, as NATS allows")
		}
		key := strings.TrimPrefix(m.Subject(), "log.")
		deliver(programiface.WatchEvent{Position: int64(meta.Sequence.Stream), Key: key, Value: string(m.Data())})
	}
}

// stepDown makes the leader of the stream hand over.
func stepDown(ctx context.Context, n programiface.Node, _ int64) error {
	conn, err := nats.Connect(n.Host, nats.NoReconnect())
	if err != nil {
		return err
	}
	defer conn.Close()
	reply, err := conn.RequestWithContext(ctx, "$JS.API.STREAM.LEADER.STEPDOWN.log", nil)
	if err == nil && len(n.Hosts) > 1 && !strings.Contains(string(reply.Data), `"success":true`) {
		return errors.New(string(reply.Data))
	}
	return err
}
