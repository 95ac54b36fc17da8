// Package facts has what only a simulation knows about a trial.
//
// The simulated machine fills in one [Simulation], which reaches the output unchanged, whether the trial is a search's or a whole
// test. So a new fact is a field here, a line in factsSoFar of internal/sim/machine, and its wording in internal/campaign/output.
package facts

import (
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/text/inert"
)

// A Simulation describes one simulated trial. It is zero for a trial on real processes.
type Simulation struct {
	Fingerprint string         // equal for equal runs
	Date        string         // on which the trial began: "2030-01-01"
	Length      time.Duration  // in virtual time
	Yielded     []vary.Yielded // the lines at which goroutines have yielded
	Denied      []string       // what the kernel has denied or ignored only because it is a model
	Faked       []string
	Unvaried    bool

	// Diverged says why a failure is not known to repeat exactly; "" if it is. The simulator sets it after a second run.
	Diverged string
}

// Denials returns a line for each entry of Denied.
func (s Simulation) Denials() (lines []string) {
	for _, denial := range s.Denied {
		lines = append(lines, "not simulated: "+inert.Line(denial))
	}
	return lines
}
