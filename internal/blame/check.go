package blame

import "github.com/distkit/dist/internal/stack"

// A Check is one failure that the test's own code has reported, in the test's process or on a node.
type Check struct {
	Gist       string        // of its message
	Names      []string      // in the message, which may say what is wrong, or be mere data
	Calls      []stack.Frame // innermost first
	Unanswered bool          // it may say no more than that a node has not answered
}
