// Package trial describes a trial as data: one run of the function given to explore.Run, or a simulated run of whole test
// functions. A [Spec] goes in, and a [Result] comes out. Those of explore.Run survive a round trip through JSON.
// That encoding is not a stored format.
package trial

import (
	"context"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/vary"
)

// A Runner runs one trial, and calls enter whenever the trial begins a phase. When ctx ends, the trial is aborted. Several calls
// may run at once.
type Runner func(ctx context.Context, s Spec, enter func(Phase)) Result

// A Spec says which trial to run.
type Spec struct {
	Name   string         // below the test's name: "trial-3"
	Plan   faultplan.Plan // without Replay only the seed is set, and the trial draws the rest
	Replay bool
	Limit  time.Duration // the timeout after which the trial counts as hung; 0: five minutes
	Known  finding.Set   // the failures that the user has accepted
	Brief  bool          // leave out the checks that have to wait, such as for a lease to expire

	// These fields describe the replay of a saved plan.
	Try    int    // from 0; selects the values for the calls of Choose that the plan lacks, and the schedule of a simulation
	Change string // how Plan differs from the saved one; "" if it does not

	Keep    bool // keep the trial's artifacts, even if it passes
	Discard bool // discard the trial's artifacts, even if it fails

	// These are only for test functions, whose Plan also says what they vary. See job.Job.
	Without    []vary.Kind    `json:"-"`
	Omit       []string       `json:"-"`
	Singles    *[]vary.Single `json:"-"`
	MayRestore bool           `json:"-"` // a process may run it that has been restored after other trials, which changes only its cost
	HangsAt    time.Duration  `json:"-"`
	ListsAims  bool           `json:"-"`

	NoCode bool `json:",omitempty"` // crash points have no calls in their names, as in the release that has saved this Spec

	// What earlier trials have shown. A replay ignores it.
	FileMisses map[string]int // by file pattern: how often steps have waited for it without a hit; 0 once a step has hit it
	Points     point.Table    // the points that earlier trials have passed and hit
	Proven     []string       // the actions that have succeeded; any other is tried on the healed cluster
	Wanted     []string       `json:",omitempty"` // the only kinds of fault to draw, because they have yet to hit; nil for all
}

// A Phase is what a trial is doing.
type Phase int

// The phases, in their usual order.
const (
	Preparing Phase = iota
	Starting
	AwaitingService
	Injecting
	Checking
	Stopping
	Simulating // instead of all others
)

// String returns a phrase that completes "the trial is".
func (p Phase) String() string {
	return [...]string{
		Preparing:       "in the test's code before Faults",
		Starting:        "building, queuing for or starting a cluster",
		AwaitingService: "waiting for the first acknowledged write",
		Injecting:       "injecting faults",
		Checking:        "checking after Faults",
		Stopping:        "stopping a cluster",
		Simulating:      "being simulated",
	}[p]
}
