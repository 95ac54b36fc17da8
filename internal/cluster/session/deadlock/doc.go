// Package deadlock decides whether the barriers of a test can never open.
//
// Any goroutine of the test or of a node might still arrive at a barrier, call a function that does, or cancel a wait. So the rule is
// that of the Go runtime, applied to several processes: there is a deadlock if every such goroutine is blocked, and only another
// of them could wake it. A goroutine that this package does not understand counts as running, and so does a deadline.
//
// Stack traces show neither a pending time.AfterFunc nor what a channel is connected to. That evidence comes from the test's source.
//
// [Facts.Deadlocked] is the rule, as a pure function. A [Watch] collects its facts while somebody waits at a barrier.
package deadlock
