package hashicorpraft

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestEvidenceOfFailedTruncation(t *testing.T) {
	const snapshotIndex = 2
	truncate := func(tr *truncation) { tr.deleted(5, 7, snapshotIndex) }
	compact := func(tr *truncation) { tr.deleted(1, snapshotIndex, snapshotIndex) }
	fail := func(tr *truncation) { tr.stored(5, snapshotIndex, errors.New("disk full")) }
	replace := func(tr *truncation) { tr.stored(5, snapshotIndex, nil) }
	leaveGap := func(tr *truncation) { tr.stored(8, snapshotIndex, nil) }
	followSnapshot := func(tr *truncation) { tr.stored(10, 9, nil) }

	logs := func(steps ...func(*truncation)) (hasLogged bool) {
		tr := &truncation{logf: func(string, ...any) { hasLogged = true }}
		for _, step := range steps {
			step(tr)
		}
		tr.missed()
		return hasLogged
	}
	assert.True(t, logs(truncate, compact, fail))
	assert.True(t, logs(truncate, fail, leaveGap))
	assert.False(t, logs(compact, fail))
	assert.False(t, logs(truncate, replace, fail))
	assert.False(t, logs(truncate, fail, replace))
	assert.False(t, logs(truncate, fail, followSnapshot))
}
