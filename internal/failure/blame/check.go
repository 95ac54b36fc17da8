package blame

import "github.com/distkit/dist/internal/failure/stack"

// A Check is one failure that the test's own code has reported, in the test's process or on a node.
type Check struct {
	Gist       string        // the gist of its message
	Names      []string      // the names in the message, which may describe the failure or just be data
	Calls      []stack.Frame // innermost first
	Unanswered bool          // the failure may only mean that a node did not answer
}
