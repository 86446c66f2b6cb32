// Package schedule has runs as data. A [Schedule] lists the faults and the operations of clients. A generator draws it
// from a seed, a file can hold it, and a failing one is reduced. Package suites/chaos explains its scenarios.
//
//	schedule.go, action.go, file.go    the format, and the kinds of actions
//	subject.go, verbs.go               to which subjects an action applies, and what it does there
//	scenarios.go                       lists all generators, and runs a schedule
//	faults.go                          the faults of all subjects
//	generate.go, extend.go             scenario Swarm
//	ambush.go, rounds.go, moves.go     scenario Ambush
//	life.go                            its start, second outages, and large data
//	cues.go                            its actions
//	absence.go                         clients of a service that are cut off for long
//	programs.go, programfaults.go      the scenarios for whole programs
//	catchup.go                         their scenario CatchUp
//	reduce.go                          the search for a smaller schedule
package schedule
