// Package contract tests the parts of hashicorp/raft's API that package raftiface cannot express, such as Restore,
// Barrier, ReloadConfig, invalid requests, older protocol versions and the errors of stores.
//
// Each test runs one server in virtual time, and plays its peers, stores and FSM. The expectations come from the Raft
// paper and from the comments in version 1.8.0 of the library. Unlike the suites, these tests say nothing about other
// Rafts, and a fork that changes this behavior on purpose will fail them.
package contract
