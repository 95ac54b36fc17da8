package simulated

// These matter only to embedded nodes. A simulation sets them.
var (
	// ActAsTest has the calling goroutine act as the test until it calls restore, although it is within a method of a node.
	ActAsTest = func() (restore func()) { return func() {} }
	// Visit says that the calling goroutine of a node is about to run a closure of the test's, which may call into other nodes too.
	Visit = func() {}
	// NoteVictim precedes a kill or a pause of a node, to check that it runs a server.
	NoteVictim = func(pid int, hasClosure bool) {}
	// TakeBypasses describes what has got past the faults of the nodes since the last call.
	TakeBypasses = func() []string { return nil }
)

// NoteFinding precedes a failure that dist raises, with the signature of its finding. The first lines of two such failures may be
// alike, as those of two crashes are. A simulation sets it.
var NoteFinding = func(signature string) {}
