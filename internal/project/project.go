// Package project names the module of raftcheck.
package project

// Module is the import path of this module.
const Module = "github.com/raftcheck/raftcheck"
