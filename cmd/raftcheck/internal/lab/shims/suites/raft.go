//go:build ignore

// Package raftcheck is the test of a generated module. Its files are copied, not imported. This one runs the suites,
// and each of the others describes a service of some years.
//
// The copy has other values in place of the strings that begin with "checkout/". See writeTestFile in package lab.
package raftcheck

import (
	"testing"

	"github.com/raftcheck/raftcheck/adapters/lab/glue"
	"github.com/raftcheck/raftcheck/raftiface"
	"github.com/raftcheck/raftcheck/suites"

	labrpc "checkout/labrpc"
	raft "checkout/raft"
	storage "checkout/storage"
)

var checkout = glue.Checkout{
	Name:                 "checkout/directory",
	Make:                 raft.Make,
	NewEnd:               labrpc.NewEnd,
	NewPersister:         storage.NewPersister,
	AsksBeforeInstalling: asksBeforeInstalling,
	SkipsBehindSnapshots: skipsBehindSnapshots,
	ElectionsOnly:        electionsOnly,
	SnapshotUnwritten:    snapshotUnwritten,
}

// The copy has the values of the checkout in these constants.
const asksBeforeInstalling = false
const skipsBehindSnapshots = false
const electionsOnly = false
const snapshotUnwritten = false

// services are added by the other files.
var services []raftiface.Service

func TestRaft(t *testing.T) {
	suites.Run(t, glue.Implementation(checkout))
	for _, s := range services {
		suites.RunService(t, s)
	}
}

func TestFits(t *testing.T) { glue.ReportFit(checkout) }
