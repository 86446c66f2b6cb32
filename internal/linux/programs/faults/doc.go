// Package faults injects and heals the faults that need a simulated machine. Partitions and power losses are the same
// for all systems under test, and are in package sim.
//
//	injector.go     the injector, and healing
//	process.go      signals, upgrades, pauses, clocks and lock delays
//	connections.go  resets, stalls in the middle of a message, and held replies
//	disk.go         crash points, and slow, full and failing disks
//	corruption.go   flipped bits and truncated files
package faults
