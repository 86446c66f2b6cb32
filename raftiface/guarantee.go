package raftiface

// A GuaranteeError says that an adapter has seen its library break one of the library's own guarantees, which the
// suites cannot check. To fail the run, panic with a *GuaranteeError in a method of [Raft] or in a handler. The failure
// is reported as "Library Guarantee" instead of as a crash, unless the replica has a process of its own.
type GuaranteeError struct {
	// What says in one line what the library did. Failures that differ only in its numbers are reported together.
	What string
	// Details are optional further lines for the report.
	Details string
}

// Error returns What, followed by any details.
func (e *GuaranteeError) Error() string {
	if e.Details == "" {
		return e.What
	}
	return e.What + "\n" + e.Details
}
