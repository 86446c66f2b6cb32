// Package recorder applies the system calls of this process to the model of package disk. The runtime of raftcheck
// exact passes it the calls that change files. It works only on Linux.
package recorder
