package simulated

// These serve code that watches the nodes. A simulation sets them.
var (
	// Steady keeps the calling goroutine from yielding and stalling, until it calls done.
	Steady = func() (done func()) { return func() {} }
	// Delegate prepares for another goroutine to do the work of the calling one. From its call of adopt until that of done, it
	// is steady if the caller is, and works for the same operation of a history.
	Delegate = func() (adopt func() (done func())) { return func() func() { return func() {} } }
	// Effects counts what the processes have done to each other and to their disks. Unlike CPU time, that repeats.
	Effects = func() int { return 0 }
	// NameMessages has name called with the messages so far, and keeps the results for the diagram.
	NameMessages = func(name func(data []byte) string) {}
)
