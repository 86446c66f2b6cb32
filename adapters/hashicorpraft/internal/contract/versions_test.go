package contract

import (
	"fmt"
	"testing"

	"github.com/hashicorp/go-msgpack/v2/codec"
	"github.com/hashicorp/raft"
)

// legacyVoters returns a configuration from before protocol version 3, where IDs are addresses.
func legacyVoters(ids ...raft.ServerID) (servers []raft.Server) {
	for _, id := range ids {
		servers = append(servers, raft.Server{ID: raft.ServerID(address(id)), Address: address(id)})
	}
	return servers
}

// encodePeers returns a configuration in the format of protocol version 1.
func (s *server) encodePeers(ids ...raft.ServerID) (encoded []byte) {
	var addresses [][]byte
	for _, id := range ids {
		addresses = append(addresses, []byte(address(id)))
	}
	s.NoError(codec.NewEncoderBytes(&encoded, &codec.MsgpackHandle{}).Encode(addresses))
	return encoded
}

func (s *server) useVersion(version raft.ProtocolVersion) {
	s.members = legacyVoters("a", "b")
	s.config.LocalID = s.members[0].ID
	s.config.ProtocolVersion = version
}

func TestProtocolVersions(t *testing.T) {
	entryTypes := map[raft.ProtocolVersion]raft.LogType{
		1: raft.LogRemovePeerDeprecated, 2: raft.LogConfiguration, 3: raft.LogConfiguration,
	}
	for version, entryType := range entryTypes {
		run(t, fmt.Sprint("requests to version ", version), func(s *server) {
			s.useVersion(version)
			s.start()
			for theirs := raft.ProtocolVersionMin - 1; theirs <= raft.ProtocolVersionMax+1; theirs++ {
				request := heartbeat(2)
				request.ProtocolVersion = theirs
				var want error
				if theirs < version-1 || theirs > raft.ProtocolVersionMax {
					want = raft.ErrUnsupportedProtocol
				}
				s.Equal(want, s.deliver(raft.RPC{Command: request}).Error, "a request of version %d", theirs)
			}
			if version == 1 {
				s.Equal(s.encodePeers("a", "b"), s.vote(voteRequest("b", 3, 1, 1)).Peers)
			}
		})
		run(t, fmt.Sprint("membership change in version ", version), func(s *server) {
			s.useVersion(version)
			s.machine = configurationStore{s.fsm}
			want := legacyVoters("a", "b", "c")
			if version == 1 {
				s.members = s.membersWith(nonvoter("n")) // The old format drops it.
				s.lead()
				//lint:ignore SA1019 version 1 has no other way
				s.NoError(s.promptly(s.AddPeer(address("c"))))
			} else {
				s.lead()
				s.NoError(s.promptly(s.add(want[2])))
			}

			var entry raft.Log
			s.NoError(s.store.GetLog(3, &entry))
			s.Equal(entryType, entry.Type)
			s.Equal(version == 3, s.fsm.membersIndex.Load() == 3, "whether the FSM got the configuration")
			s.start()
			s.hasMembers(want...)
			s.append(appendRequest(3, 2, 2, 0, &raft.Log{}))
			s.hasMembers(want[:2]...)
		})
	}
}

func TestOlderPeers(t *testing.T) {
	anonymous := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	leader := func(s *server) raft.ServerAddress {
		at, _ := s.LeaderWithID()
		return at
	}
	run(t, "header without a sender", func(s *server) {
		s.start()
		s.append(&raft.AppendEntriesRequest{RPCHeader: anonymous, Term: 2, Leader: header("b").Addr})
		s.Equal(address("b"), leader(s))
		for _, id := range []raft.ServerID{"b", "c", "b"} {
			reply := s.vote(&raft.RequestVoteRequest{
				RPCHeader: anonymous, Term: 3, Candidate: header(id).Addr, LastLogIndex: 1, LastLogTerm: 1,
			})
			s.Equal(id == "b", reply.Granted)
		}
	})
	run(t, "snapshot of version 0", func(s *server) {
		s.start()
		s.installs(&raft.InstallSnapshotRequest{
			RPCHeader: anonymous, Term: 2, Leader: header("b").Addr, LastLogIndex: 10, LastLogTerm: 2,
			Peers: s.encodePeers("a", "b"), Size: int64(len(snapshotContent)),
		})
		s.Equal(address("b"), leader(s))
		s.hasSnapshot(10, 2, legacyVoters("a", "b"), 10)
	})
	run(t, "malformed requests", func(s *server) {
		s.start()
		s.Error(s.deliver(raft.RPC{Command: "no header"}).Error)
		s.Error(s.deliver(raft.RPC{Command: &raft.TimeoutNowResponse{RPCHeader: anonymous}}).Error)
		noPeers := &raft.Log{Type: raft.LogRemovePeerDeprecated}
		s.Error(s.deliver(raft.RPC{Command: appendRequest(2, 1, 1, 0, noPeers)}).Error)
	})
}
