//go:build ignore

package raftcheck

import (
	"testing"

	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"
)

// services are added by the other files.
var services []raftiface.Service

func TestRaft(t *testing.T) {
	suites.Run(t, implementation())
	for _, s := range services {
		suites.RunService(t, s)
	}
}

func TestFits(t *testing.T) { fit().Report() }
