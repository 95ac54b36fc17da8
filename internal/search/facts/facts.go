// Package facts has what only a simulation knows about a trial.
//
// The simulated machine fills in one [Simulation], which reaches the output unchanged, whether the trial is a search's or a whole
// test. So a new fact is a field here, a line in factsSoFar of internal/sim/machine, and its wording in internal/search/campaign/output.
package facts

import (
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/vary"
)

// A Simulation describes one simulated trial. It is zero for a trial on real processes.
type Simulation struct {
	Fingerprint string         // equal for equal runs
	Date        string         // on which the trial began: "2030-01-01"
	Length      time.Duration  // in virtual time
	Effects     int            // what its processes have sent and written, in calls; a measure of its cost that repeats exactly
	Yielded     []vary.Yielded // the lines at which goroutines have yielded
	Unused      []vary.Kind    // the variations of test functions that have had no occasion, so that it runs alike without them
	Denied      []string       // what the model has denied, ignored or faked, which may explain a failure; each is a [Request]
	Faked       []string       // like Denied, for what the test has asked for itself, so that even a pass is no evidence
	Unvaried    bool           // it is a run of test functions that no other seed could have changed
	Sequential  bool           // it is a run of test functions that have started no goroutine and no timer
	SawChange   bool           // it has used files of the machine that may have changed since the moment of job.Job.Before
	Hidden      []string       // those of them that it has not seen, since they are newer
	Stuck       []Stuck        // only if the trial has had no other failure
	Aims        []vary.Single  `json:",omitempty"` // the stalls that are worth a trial each; only if the job has asked for them

	// Diverged says why a failure is not known to repeat exactly; "" if it is. The simulator sets it after a second run.
	Diverged string
}

const askedForBy = ", asked for by "

// Request words an entry of Denied or Faked: "memory statistics, asked for by node-1 at cache.go:17".
func Request(thing, asker string) string { return thing + askedForBy + asker }

// CutRequest returns the arguments of [Request].
func CutRequest(request string) (thing, asker string) {
	thing, asker, _ = strings.Cut(request, askedForBy)
	return thing, asker
}

// Denials returns a line for each entry of Faked and Denied. Pass inert.Line, which this package cannot import: it is linked into
// every simulated binary.
func (s Simulation) Denials(printable func(string) string) (lines []string) {
	for _, denial := range slices.Concat(s.Faked, s.Denied) {
		lines = append(lines, "not simulated: "+printable(denial))
	}
	return lines
}

// A Limit is a thing that the model has denied to a test, or has faked.
type Limit struct {
	Test    string
	Request string // see Request

	IsAfterFailure bool // the test had failed already
}
