// Package supervisor runs any Linux program for amd64 on a simulated machine. A supervisor is a process between the
// test and the program. It exchanges the same records with the test as a program that was built for the simulation.
//
// One thread of the program runs at a time, and stops at its system calls (seccomp and ptrace). A call that would wait
// is held until it would not. So the kernel still implements processes, memory, signals, pipes and files. Package
// devices has the sockets and the faults of the disk.
//
//	config.go       what the test gives to a supervisor
//	start.go        the start of the supervisor, and of the program
//	root.go         the files that the program sees
//	steps.go        the steps, and the choice of a thread
//	threads.go      threads and processes under ptrace
//	memory.go       the registers and the memory of a thread
//	exec.go         the clocks and the random numbers of a new program, with clock_linux_amd64.s
//	loops.go        threads that make no system call
//	calls.go        what happens to each call, with names.go
//	system.go       the calls about the machine
//	signals.go      signals, and the ends of child processes
//	endings.go      why a program has ended: its standard error, and signals from the host
//	work.go         which process keeps the machine busy
//	waits.go        how a call waits; sleeps and futexes
//	timers.go       alarm and timerfd
//	descriptors.go  what a descriptor stands for
//	polls.go        poll, select and epoll
//	transfers.go    reads and writes
//	sockets.go      the other calls about sockets
//	rights.go       descriptors that a process sends to another one
//	files.go        syncs, locks and mapped memory
//	paths.go        the calls that take paths
//	aio.go          io_submit
//	stacks.go       the functions that have made a call
//
// A supervisor has one machine, so its state is in variables of the package. It is not a security boundary.
package supervisor
