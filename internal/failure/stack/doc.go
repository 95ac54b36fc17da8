// Package stack is the only parser of Go's stack traces. It also dumps the goroutines of this process.
//
// [Parse] and [Read] turn a dump into goroutines and frames, and [ParsePanic] recognizes the line with which the
// runtime announces a crash. [Frame.IsOwn] and [Frame.IsUser] say whose code a frame is. Code that looks for a
// particular function of dist names it with a [Symbol].
//
// Nodes parse their own stacks when a test begins and ends, so parsing uses no regular expressions.
package stack
