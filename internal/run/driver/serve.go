package driver

import (
	"context"
	"encoding/json"
	"strings"
)

// ServeVar is an environment variable with the path of a Unix socket, for [Plan.Socket]. With it, a replay command
// stays running, so that it is compiled only once. It reads changes from the socket as JSON strings, and answers each
// with a run.json.
const ServeVar = "RAFTCHECK_SERVE"

// serve answers on the socket until it is closed. Each run has a new process, so that it cannot affect the next one.
func (s *task) serve(ctx context.Context, seed uint64) error {
	conn, err := dialUnix(s.plan.Socket)
	if err != nil {
		return err
	}
	defer conn.Close()
	unregister := context.AfterFunc(ctx, func() { conn.Close() })
	defer unregister()

	requests := json.NewDecoder(conn)
	for {
		var changes string
		if err := requests.Decode(&changes); err != nil {
			return nil // The server has closed the socket.
		}
		s.options.Change = strings.Trim(s.plan.Change+"; "+changes, "; ")
		if err := s.options.Validate(""); err != nil {
			return err
		}

		s.exits.Store(0) // Every run that exits gets a trace, not only the first.
		r, err := s.runAlone(ctx, seed)
		switch {
		case ctx.Err() != nil:
			return nil
		case err != nil:
			return err
		case r.Details == nil:
			return errNoDetails
		}
		r.Replay = s.command(r.ids, seed, seed)
		_ = runFileOf(r.Answer).Write(conn) // after an error, the next read fails
	}
}
