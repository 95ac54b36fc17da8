package node

import (
	"fmt"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/node/nodeproto"
)

// A Misuse is the panic value with which dist rejects an invalid request of a function on a node. The test gets its text and
// its position, but no stack.
type Misuse string

func (m Misuse) Error() string { return string(m) }

// Is reports whether target is nodeproto.ErrMisuse.
func (m Misuse) Is(target error) bool { return target == nodeproto.ErrMisuse }

// withPlace adds the user's line that has made the mistake. Call it in the deferred function that recovers m.
func (m Misuse) withPlace() error {
	callers := stack.OfUser(stack.Callers())
	if len(callers) == 0 {
		return m
	}
	return fmt.Errorf("%s: %w", callers[0].Place(), m)
}
