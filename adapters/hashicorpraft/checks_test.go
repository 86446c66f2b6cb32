package hashicorpraft

import (
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"

	"github.com/raftcheck/raftcheck/raftiface"
)

type endedFuture struct {
	err      error
	index    uint64
	response any
}

func (f endedFuture) Error() error  { return f.err }
func (f endedFuture) Index() uint64 { return f.index }
func (f endedFuture) Response() any { return f.response }

func TestCheckCommand(t *testing.T) {
	isCorrect := func(future endedFuture) bool {
		var r Raft
		r.checkCommand(future, future.err, []byte("mine"))
		return r.broken.Load() == nil
	}
	assert.True(t, isCorrect(endedFuture{nil, 5, receipt{5, "mine"}}))
	assert.True(t, isCorrect(endedFuture{raft.ErrNotLeader, 0, nil}))
	assert.True(t, isCorrect(endedFuture{raft.ErrLeadershipLost, 5, nil}))
	assert.False(t, isCorrect(endedFuture{nil, 5, nil}), "the command was not applied")
	assert.False(t, isCorrect(endedFuture{nil, 5, receipt{5, "other"}}), "another command was applied")
	assert.False(t, isCorrect(endedFuture{nil, 5, receipt{6, "mine"}}), "it has another index")
	assert.False(t, isCorrect(endedFuture{raft.ErrNotLeader, 5, nil}), "a client would send it twice")
}

func TestMistakeIsABrokenGuarantee(t *testing.T) {
	var r Raft
	r.report("the library loses index %d", 5)
	defer func() { assert.Equal(t, &raftiface.GuaranteeError{What: "the library loses index 5"}, recover()) }()
	r.GetState()
}

func TestOnlyALastingContradictionCounts(t *testing.T) {
	s := statusCheck{notified: true}
	for range maxContradictions {
		assert.Empty(t, s.compare(raft.Follower, false))
	}
	assert.NotEmpty(t, s.compare(raft.Follower, false))
	assert.Empty(t, s.compare(raft.Leader, true))
	assert.Empty(t, s.compare(raft.Leader, false), "the count starts again")
}
