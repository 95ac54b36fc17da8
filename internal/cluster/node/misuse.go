package node

import (
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/failure/misuse"
)

// A Misuse is the panic value with which dist rejects an invalid request of a function on a node. The test gets its text and
// its position, but no stack.
type Misuse string

func (m Misuse) Error() string { return string(m) }

// Is reports whether target is nodeproto.ErrMisuse.
func (m Misuse) Is(target error) bool { return target == nodeproto.ErrMisuse }

// recoveredMisuse returns the error for a panic that is a misuse of dist, with the user's line, and otherwise nil. Call it in
// the deferred function that has recovered v.
func recoveredMisuse(v any) error {
	if err := misuse.Recovered(v); err != nil {
		return misuse.WithPlace(Misuse(err.Error()))
	}
	return nil
}
