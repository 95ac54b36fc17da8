package campaign

import (
	"fmt"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/cause"
)

// A Result is the outcome of a replay, or of a search so far.
type Result struct {
	Verdict judge.Verdict
	Reason  string           // for a verdict that is neither a pass nor a failure
	Account evidence.Verdict // on the evidence, which may yet skip or fail a test whose trials have passed
	Tally   *search.Tally    // nil if Reason is all that there is to say; a search that is resumed adds to it
	Failure *Failure         // if the verdict is Failed
	Blame   *Failure         // for a search without a verdict: the simulated trial that may explain that; may be nil

	Warnings []string // what the user should act on, even after a pass
	Notes    []string // what belongs in the log

	// Only for a replay.
	Plan         *corpus.Entry
	Fingerprints []string // of the simulated tries that have not failed
	SkipCause    string   // for the summary of distkit test; "" if the test has skipped itself

	// Only for a search.
	Seed        uint64 // of its first trial
	Simulated   bool
	Stop        Stop
	ReducedTo   int     // the number of trials at once, if timeouts have lowered it; otherwise 0
	PlansPassed int     // the saved plans that have passed before it
	Earlier     int     // the number of failures that were found before this call
	Stuck       []Stuck // the distinct findings of all trials that have passed, in the order in which they were found
}

// A Stop says what has ended a search before its goal, other than a trial.
type Stop int

// The stops.
const (
	NotStopped Stop = iota
	Interrupted
	OutOfTime // the deadline of the context was near
)

// isMoot reports whether the verdict on the rest of a search does not matter, because the test has already failed.
func (r Result) isMoot() bool {
	return r.Earlier > 0 && r.Verdict != judge.Failed && r.Verdict != judge.Unusable
}

// Skips reports whether the result is neither a pass nor a failure of its test.
func (r Result) Skips() bool {
	return !r.isMoot() && (r.Verdict == judge.Skipped || r.Verdict == judge.Known)
}

// Fails reports whether the result fails its test: by a failure, or because its trials could not run. The Account comes on top.
func (r Result) Fails() bool { return !r.isMoot() && !r.Skips() && r.Verdict != judge.Passed }

// A Failure is all that a campaign has found out about one failure.
type Failure struct {
	// How it was found.
	Seed    uint64        // with which a search runs the failing trial first
	From    *corpus.Entry // the saved plan whose replay has failed; nil for a search
	Trials  int
	Elapsed time.Duration
	First   string   // the artifacts of its first occurrence
	Adapted []string // how the replay has differed from the saved plan

	// What it takes.
	Trial       search.Outcome // a run that has it; of Plan, if one was recorded
	Plan        faultplan.Plan // the best so far
	ShrunkFrom  int            // the number of steps before shrinking
	IsOutOfTime bool           // see shrink.Result
	Unshrunk    bool           // shrinking has not finished
	Needs       []vary.Kind    // the variations that shrinking has shown to matter
	Cause       *cause.Cause   // nil if it is not known
	Repeats     Repeats
	Inevitable  *time.Duration  // since when it was certain, on the report's timeline; nil if that is not known
	NotBisected string          // why it is not known, if the campaign has tried to find out
	Other       *search.Outcome // a different failure, seen while shrinking
	Notes       []string

	// Whether a simulation is to blame.
	NeverPassed bool        // no trial of the test has passed, not even a calm one
	OnReal      *Comparison // nil unless it was to be tried on real processes
	Suspect     bool        // the model may be the cause, so no plan was saved

	// Where it is stored.
	Saved   *corpus.Entry // nil if it has no file
	SaveErr error         // why the file lacks Plan
	Replay  *corpus.Entry // the saved plan that repeats it; nil if only Seed does

	known finding.Set     // the failures that were accepted when it was found
	file  *faultplan.File // the last that was to be saved; nil if there was none
}

// Repeats says how often a plan fails.
type Repeats struct {
	Share  string // "7 of 10"; "" if it is not known
	Tries  int    // of a replay
	Exact  bool   // the first try fails, until the code changes; Share is then about other schedules
	Stored bool   // Share was measured when the plan was saved
	NoTime bool   // there was no time to measure it
}

// File returns the best plan of the failure so far, as it would be saved.
func (f *Failure) File() faultplan.File {
	if f.file != nil {
		return *f.file
	}
	return f.fileOf(shrink.Result{Plan: f.Plan, Tries: shrink.UnmeasuredTries})
}

func (f *Failure) note(format string, args ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf(format, args...))
}
