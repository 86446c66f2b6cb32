package raft

import (
	"fmt"
	"strings"
	"testing"
)

// discard is a persister that saves nothing.
type discard struct{ *storage }

func (discard) Save([]byte, []byte) {}

var benchEntry = LogEntry{Term: 1, Command: command{Client: 1, Seq: 2, Op: "append", Value: strings.Repeat("x", 24)}}

// serverWith returns a server with only the fields that append and persist need.
func serverWith(entries int) *Raft {
	r := &Raft{persister: discard{}}
	for range entries {
		r.log.append(benchEntry)
	}
	return r
}

// BenchmarkAppend measures the encoding of a command.
func BenchmarkAppend(b *testing.B) {
	r := serverWith(0)
	b.ReportAllocs()
	for b.Loop() {
		r.log.append(benchEntry)
		if len(r.log.entries) == 10000 {
			r.log.compact(r.log.lastIndex(), 1)
		}
	}
}

// BenchmarkPersist measures a save without the persister's own cost.
func BenchmarkPersist(b *testing.B) {
	for _, length := range []int{10, 100, 1000} {
		b.Run(fmt.Sprint(length, " entries"), func(b *testing.B) {
			r := serverWith(length)
			b.ReportAllocs()
			b.SetBytes(int64(len(r.log.records.bytes())))
			for b.Loop() {
				r.persist()
			}
		})
	}
}

// BenchmarkCompact appends ten commands to a log and discards its first ten.
func BenchmarkCompact(b *testing.B) {
	for _, length := range []int{20, 1000} {
		b.Run(fmt.Sprint(length, " entries"), func(b *testing.B) {
			l := &serverWith(length).log
			b.ReportAllocs()
			for b.Loop() {
				for range 10 {
					l.append(benchEntry)
				}
				l.compact(l.base+10, 1)
			}
		})
	}
}
