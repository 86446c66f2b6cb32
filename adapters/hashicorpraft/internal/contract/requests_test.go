package contract

import (
	"strings"

	"github.com/hashicorp/raft"
)

func header(from raft.ServerID) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from), Addr: []byte(address(from))}
}

// commands returns one entry for each letter.
func commands(letters string) (entries []*raft.Log) {
	for _, letter := range []byte(letters) {
		entries = append(entries, &raft.Log{Data: []byte{letter}})
	}
	return entries
}

func configurationEntry(servers ...raft.Server) *raft.Log {
	return &raft.Log{Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(configuration(servers...))}
}

// appendRequest returns a request from b, and sets the indexes and terms of its entries.
func appendRequest(term, prev, prevTerm, commit uint64, entries ...*raft.Log) *raft.AppendEntriesRequest {
	for i, entry := range entries {
		entry.Index = prev + 1 + uint64(i)
		entry.Term = term
	}
	return &raft.AppendEntriesRequest{
		RPCHeader: header("b"), Term: term, PrevLogEntry: prev, PrevLogTerm: prevTerm, Entries: entries,
		LeaderCommitIndex: commit,
	}
}

func heartbeat(term uint64) *raft.AppendEntriesRequest { return appendRequest(term, 0, 0, 0) }

func voteRequest(from raft.ServerID, term, last, lastTerm uint64) *raft.RequestVoteRequest {
	return &raft.RequestVoteRequest{RPCHeader: header(from), Term: term, LastLogIndex: last, LastLogTerm: lastTerm}
}

const snapshotContent = "snapshot"

var snapshotMembers = []raft.Server{voter("a"), voter("b"), voter("d")}

// snapshotRequest returns a request from b for a snapshot at index 10 of term 2, with a configuration from index 7.
func snapshotRequest(term uint64) *raft.InstallSnapshotRequest {
	return &raft.InstallSnapshotRequest{
		RPCHeader: header("b"), SnapshotVersion: raft.SnapshotVersionMax, Term: term, LastLogIndex: 10, LastLogTerm: 2,
		Configuration: configurationEntry(snapshotMembers...).Data, ConfigurationIndex: 7,
		Size: int64(len(snapshotContent)),
	}
}

// deliver passes a request to the server, and returns its reply.
func (s *server) deliver(rpc raft.RPC) raft.RPCResponse {
	reply := make(chan raft.RPCResponse, 1)
	rpc.RespChan = reply
	s.peers.inbox <- rpc
	return receive(s, reply)
}

// send delivers a request that must not end in an error.
func (s *server) send(request any) any {
	reply := s.deliver(raft.RPC{Command: request})
	s.NoError(reply.Error)
	return reply.Response
}

func (s *server) append(request *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
	return s.send(request).(*raft.AppendEntriesResponse)
}

func (s *server) vote(request *raft.RequestVoteRequest) *raft.RequestVoteResponse {
	return s.send(request).(*raft.RequestVoteResponse)
}

func (s *server) preVote(like *raft.RequestVoteRequest) *raft.RequestPreVoteResponse {
	return s.send(&raft.RequestPreVoteRequest{
		RPCHeader: like.RPCHeader, Term: like.Term, LastLogIndex: like.LastLogIndex, LastLogTerm: like.LastLogTerm,
	}).(*raft.RequestPreVoteResponse)
}

func (s *server) install(request *raft.InstallSnapshotRequest) (*raft.InstallSnapshotResponse, error) {
	stream := strings.NewReader(snapshotContent)
	reply := s.deliver(raft.RPC{Command: request, Reader: stream})
	s.Zero(stream.Len(), "unread bytes of the snapshot, which would corrupt the connection")
	return reply.Response.(*raft.InstallSnapshotResponse), reply.Error
}

// installs delivers a snapshot that the server must accept.
func (s *server) installs(request *raft.InstallSnapshotRequest) {
	reply, err := s.install(request)
	s.NoError(err)
	s.True(reply.Success)
	s.Equal(request.Term, reply.Term)
	s.Equal(snapshotContent, s.fsm.String())
}
