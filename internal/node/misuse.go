package node

import (
	"fmt"
	"path"
	"strings"

	"github.com/distkit/dist/internal/node/nodeproto"
	"github.com/distkit/dist/internal/stack"
)

// A Misuse is the value of a panic by which dist refuses what a function asks of its node. The test gets
// its text and its place, and no stack.
type Misuse string

func (m Misuse) Error() string { return string(m) }

// Is reports whether target is nodeproto.ErrMisuse.
func (m Misuse) Is(target error) bool { return target == nodeproto.ErrMisuse }

// at adds the place of the mistake, by the trace of the panic.
func (m Misuse) at(trace []byte) error {
	_, place, _ := strings.Cut(stack.Trim(string(trace)), "\n\t")
	place, _, _ = strings.Cut(place, "\n")
	place, _, _ = strings.Cut(place, " +0x")
	return fmt.Errorf("%s: %w", path.Base(place), m)
}
