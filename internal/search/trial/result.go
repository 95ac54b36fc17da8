package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/transcript"
)

// A Result holds everything that a trial has observed. It has no verdict: package judge derives the verdict.
type Result struct {
	// What the trial could have done.
	Space         faultplan.Space // zero if it has not called Faults
	NewChoices    int             // the combinations of values in the calls that a replayed plan lacks
	EvidenceItems evidence.List   // what it had to exercise, met or not

	// What it did.
	Plan       faultplan.Plan   // as drawn, or as replayed
	Adapted    []string         // how a replay has differed from its saved plan
	Steps      []Step           // by index in the plan; empty if Faults has not begun the steps
	Hits       map[string]int64 // by kind or action, the test's own faults included; negative: cannot be counted
	Points     point.Table      // crash points and failpoints; empty in a replay
	Limits     []string         // how its faults differ from real ones
	Operations int              // of the clients of workloads and histories
	Exposed    int              // how many of those operations ran during Faults
	Outage     time.Duration    // the longest time for which a step made a node or a link unavailable
	Served     bool             // clients have had a write acknowledged
	Sometimes  map[string]bool  // whether each Sometimes or Reachable of the programs has held
	Reached    map[string]bool  // whether each node of a workload has answered a client
	Took       time.Duration    // without Setup
	Setup      time.Duration    // spent on building, waiting for capacity, starting and stopping the cluster
	Waited     bool             // it has run a check that Spec.Brief would have left out

	// What went wrong.
	Exits     []Exit       // in order
	Failures  []Failure    // in order, without those that an abort may have caused
	Excuses   []excuse.Use // the excuses that workloads and steps have claimed
	Diagnoses []Diagnosis  // the distinct diagnoses that the trial logged, whether or not they failed it
	Unused    *Failure     // a part of the replayed plan that the test has not used
	States    []string     // lines with the last states of its observations, unless a failure has them
	Waits     []string     // what the nodes were waiting for at its first timeout
	DiskFull  string       // why the temporary directory could not be written to at the first failure

	// How it ended.
	Skipped string // "file:line: reason"
	Aborted bool
	Starved bool   // it was cut off on an overloaded machine
	Stack   string // what the trial was doing, if it was cut off after MinStuck

	// Only for a simulated trial.
	Simulation  facts.Simulation
	Repeat      *Spec        // runs the same trial again
	Unsupported *Unsupported // why the simulation could not finish it; nil if it could

	CPU     time.Duration `json:"-"` // of its processes
	Service facts.Service `json:"-"`

	// Only for a trial of test functions.
	Transcript     *transcript.Test `json:"-"` // has no name; its subtests are the top-level tests
	Denials        []facts.Limit    `json:"-"` // the limits that have not ended it
	Efforts        facts.Efforts    `json:"-"`
	Summary        []byte           `json:"-"` // a leaselog.Report, as JSON
	SelectsNothing bool             `json:"-"` // -run or -skip has left out all subtests

	Log       string // indented as package testing does
	Artifacts string // the trial's own directory; "" if nothing was kept
}

// Unsupported is a limit of the simulation that has ended a trial.
type Unsupported struct {
	Text    string        // its first line names the limit
	Callers []stack.Frame // of the goroutine that has met it, the innermost first; may be empty
	Test    string        // for which that goroutine works; "" if that is not known

	IsSearch bool // the test calls explore.Run, which has trials of its own
	IsCutOff bool // the limit is the real time that the trial was given
}

// maxCallers is how many frames a diagnosis shows.
const maxCallers = 12

// Error returns the text, and a line for each caller.
func (u Unsupported) Error() string {
	text := u.Text
	for _, f := range u.Callers[:min(len(u.Callers), maxCallers)] {
		text += "\n  " + f.Function + " at " + f.Position()
	}
	return text
}

// Line returns the name of the limit, which is the same for all tests that meet it.
func (u Unsupported) Line() string { return excerpt.FirstLine(u.Text) }

// Details returns the other lines of Error, without the callers in the standard library.
func (u Unsupported) Details() string {
	u.Callers = slices.DeleteFunc(slices.Clone(u.Callers), stack.Frame.IsStandard)
	_, details, _ := strings.Cut(u.Error(), "\n")
	return details
}

// IsSimulated reports whether the trial has run to its end in a simulation.
func (r Result) IsSimulated() bool { return r.Simulation.Fingerprint != "" }

// HasFaults reports whether any fault was injected, by a step or by the test's own code.
func (r Result) HasFaults() bool { return len(r.Hits) > 0 }

// MinStuck is how long any trial may have run when it is cut off, without being suspected of hanging.
const MinStuck = 5 * time.Second

// A Step is the outcome of one step of the plan.
type Step struct {
	Nodes  []string         // the nodes that its targets resolved to
	Missed string           // why it had no effect; "" if it had one, or has Failed
	Failed string           // for an action whose calls have all failed: the last error
	Armed  bool             // it waited for an operation on files that match a pattern
	Began  time.Duration    // when it was triggered, on the clock of finding.Now; 0 if it was not
	Parked []preempt.Parked // the last goroutine at each site
}

// Note says why the step does not count as a hit; "" if it does.
func (s Step) Note() string {
	if s.Failed != "" {
		return "its outcome is unknown"
	}
	return s.Missed
}

// Has reports whether id covers any failure or exit of the trial.
func (r Result) Has(id finding.Identity) bool {
	return slices.ContainsFunc(r.Failures, func(f Failure) bool { return f.Reports(id) }) ||
		slices.ContainsFunc(r.Exits, func(e Exit) bool { return e.Failure.Reports(id) })
}

// A Misfit is the part of a plan that cannot be replayed.
type Misfit struct {
	Choice, Step int  // exactly one of the two is set, from 1
	Unavailable  bool // the machine lacks something, not the test
	TooLong      bool // what it lacks is virtual time
	NoSites      bool // the step needs the sites that only a simulation has by default
}

// A Diagnosis is the summary of a diagnosis of package diagnostics.
type Diagnosis struct{ Code, Problem, Cause string }

// Race shows where goroutines were parked, if that narrows a failure's cause down; otherwise it is "".
func (r Result) Race() string {
	var parts []string
	for i, step := range r.Steps {
		for _, g := range step.Parked {
			parts = append(parts, fmt.Sprintf("step %d parked a goroutine at %v", i+1, g))
		}
	}
	if len(parts) > faultplan.FewSites {
		return ""
	}
	return strings.Join(parts, "\n")
}
