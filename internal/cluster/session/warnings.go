package session

import (
	"fmt"
	"os"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/sys/simulated"
)

// warn prints the settings in c that have no effect, such as a misspelled variable. A test's log would not do: it is hidden
// without -v, and the first cluster may belong to a trial. s.mu is held.
func (s *Session) warn(c *config.Config) {
	if c.Warnings != nil { // c lacks the presets, which the variables may be meant for
		var programs []string
		for _, t := range s.plans.Tests() {
			programs = append(programs, needs.Programs(t.Requirement)...)
		}
		if full, err := config.Load(s.configDir, config.Presets(programs...)); err == nil {
			c = full
		}
	}
	s.warned = c.Warnings != nil // otherwise the first test logs those that t.Setenv has caused
	if simulated.On {            // the real process has printed them
		return
	}
	for _, warning := range c.Warnings {
		fmt.Fprintln(os.Stderr, "dist:", warning)
	}
}
