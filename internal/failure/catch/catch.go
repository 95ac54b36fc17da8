// Package catch catches panics in users' code. It reports whether a function returned, panicked or exited its goroutine.
package catch

import "runtime/debug"

// An Outcome is how a function has ended. It is zero if the function has returned.
type Outcome struct {
	Panic  any    // the value of its panic, which has been recovered
	Stack  []byte // the stack trace of the panic
	Goexit bool   // it has called runtime.Goexit, as FailNow and Skip do
}

// Call calls f, and then after with the outcome. A panic ends there, and Call returns. Nothing can stop
// runtime.Goexit: then the goroutine exits once after has returned, which is why the outcome is not a result.
//
// After a panic or a Goexit, the frames of f are still on the stack while after runs.
func Call(f func(), after func(Outcome)) {
	returned := false
	defer func() {
		var o Outcome
		if o.Panic = recover(); o.Panic != nil {
			o.Stack = debug.Stack()
		} else {
			o.Goexit = !returned
		}
		after(o)
	}()
	f()
	returned = true
}
