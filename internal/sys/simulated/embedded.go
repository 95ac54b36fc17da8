package simulated

// A Closure says for what an embedded node runs a function of the test's. It has the values of the edited runtime's simCaller.
type Closure = uint8

// The closures.
const (
	OfRun Closure = iota + 1
	OfEmbed
	OfSend
)

// SendPort is where an embedded node takes the requests of dist.Send. It lies above the ephemeral ports.
const SendPort = 61999

// These matter only to embedded nodes. A simulation sets them.
var (
	// ActAsTest has the calling goroutine act as the test until it calls restore, although it is within a method of a node.
	ActAsTest = func() (restore func()) { return func() {} }
	// Visit says that the calling goroutine of a node is about to run a closure of the test's.
	Visit = func(Closure) {}
	// OwnTrial says that the calling goroutine is the one of a trial, so its deferred calls may shut down nodes that are dead or paused.
	OwnTrial = func() {}
	// CleanUp says the same of all that the calling goroutine does until it calls done.
	CleanUp = func() (done func()) { return func() {} }
	// EndPause lets the node with a process ID run if it is paused, because its test is over.
	EndPause = func(pid int) {}
	// ExpectBypasses precedes each fault.
	ExpectBypasses = func() {}
	// IsGhost reports whether the calling goroutine is one of a dead node. A dead process could fail no test.
	IsGhost = func() bool { return false }
	// Replace follows the start of a server by the calling goroutine. The former servers of its node must no longer be called.
	Replace = func() {}
	// LookUp says that the calling goroutine has asked for the newest server of a node, and so is not to blame for its next call.
	LookUp = func() {}
	// AwaitOverdue waits until a cleanup or a deferred call has lasted for minutes, and returns its test. After stop, it returns "".
	AwaitOverdue = func(stop <-chan struct{}) (test string) { return "" }
	// GoOn starts a goroutine of the node with a process ID, and returns a channel that is closed when that run of the node ends. It
	// returns nil if the node is down, or the caller is a goroutine of a dead node.
	GoOn = func(pid int, f func()) (ended <-chan struct{}) { return nil }
	// NoteSender precedes a request of dist.Send, to check that the caller is no other node than its sender.
	NoteSender = func(fromPID, toPID int) {}
	// NoteTarget precedes a kill or a pause of a node, to check that it runs a server.
	NoteTarget = func(pid int, hasClosure bool) {}
	// TakeBypasses describes what has got past the faults of the nodes since the last call.
	TakeBypasses = func() []string { return nil }
)

// NoteFinding precedes a failure that dist raises, with the signature of its finding. The first lines of two such failures may be
// alike, as those of two crashes are. A simulation sets it.
var NoteFinding = func(signature string) {}
