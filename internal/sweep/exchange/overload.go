package exchange

import (
	"errors"
	"fmt"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/sys/load"
)

// This file keeps a busy machine from failing a sweep.

// errOverloaded is in each error of a step that has reached no verdict. If it ends the sweep, that is skipped.
var errOverloaded = errors.New("a timeout on an overloaded machine")

func overloaded(timeout error) error { return fmt.Errorf("%w: %v", errOverloaded, timeout) }

// maxOverloads is how often a sweep repeats a step because of errOverloaded.
const maxOverloads = 3

// isStarved reports whether the machine was overloaded while the last timeout ran out.
func (s *sweep) isStarved() bool {
	return scope.Of(s.t).Load(s.Lease+s.limits.waitTimeout) == load.Starved
}

// despiteLoad calls step, and repeats that while the machine's load spoils it and the sweep has yet to find a failure.
func (s *sweep) despiteLoad(step func() error) error {
	for {
		err := step()
		if !errors.Is(err, errOverloaded) || s.failures != nil || s.overloads == maxOverloads {
			return err
		}
		s.overloads++
	}
}
