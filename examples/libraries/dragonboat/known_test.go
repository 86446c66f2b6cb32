package dragonboat

import "github.com/raftcheck/raftcheck/raftiface"

var options = raftiface.Options{Known: []raftiface.KnownIssue{{
	Property: "Recovery", Fact: raftiface.FactLostRename, Pattern: "^pebble: error when replaying WAL",
	Reason: "its version of Pebble refuses a torn log if a second power loss has interrupted the recovery",
}}}
