package catch

import "fmt"

// A PanicError is a panic that was caught in another process, for example in a function called on a node.
type PanicError struct {
	Value string // the argument of panic, as text
	Stack string // the stack trace of the goroutine that panicked
}

func (e *PanicError) Error() string { return fmt.Sprintf("panic: %s\n\n%s", e.Value, e.Stack) }
