package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/testify"
	"github.com/distkit/dist/internal/text/transcript"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Result holds everything that a trial has observed. It has no verdict: package judge derives the verdict.
type Result struct {
	// What the trial could have done.
	Space      faultplan.Space // zero if it has not called Faults
	NewChoices int             // the combinations of values in the calls that a replayed plan lacks
	Owed       owed.List       // what it had to exercise, met or not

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

	// Ordinary is set if the trial is a whole test. The search's own process fills it in.
	Ordinary *Ordinary `json:"-"`

	Log       string // indented as package testing does
	Artifacts string // the trial's own directory; "" if nothing was kept
}

// Unsupported is a limit of the simulation that has ended a trial.
type Unsupported struct {
	Text    string        // its first line names the limit
	Callers []stack.Frame // of the goroutine that has met it, the innermost first; may be empty
	Test    string        // for which that goroutine works; "" if that is not known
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

// Ordinary describes one run of a test that has no explore.Run.
type Ordinary struct {
	Transcript     *transcript.Test
	Summary        []byte // a leaselog.Report, as JSON
	Hangs          bool
	HasFaults      bool
	SelectsNothing bool // -run or -skip has left out all its subtests
	IsSearch       bool // it does have one, and was stopped there
}

// IsSimulated reports whether the trial has run to its end in a simulation.
func (r Result) IsSimulated() bool { return r.Simulation.Fingerprint != "" }

// HasFaults reports whether any fault was injected, by a step or by the test's own code.
func (r Result) HasFaults() bool {
	return len(r.Hits) > 0 || (r.Ordinary != nil && r.Ordinary.HasFaults)
}

// IsCostlyHang reports whether an ordinary test has taken so long to hang that it is better reported than run again.
func (r Result) IsCostlyHang() bool {
	return r.Ordinary != nil && r.Ordinary.Hangs && r.Took > 2*time.Second
}

// MinStuck is how long any trial may have run when it is cut off, without being suspected of hanging.
const MinStuck = 5 * time.Second

// A Step is the outcome of one step of the plan.
type Step struct {
	Nodes  []string         // the nodes that its targets resolved to
	Missed string           // why it had no effect; "" if it had one, or has Failed
	Failed string           // for an action whose calls have all failed: the last error
	Armed  bool             // it waited for an operation on files that match a pattern
	Parked []preempt.Parked // the last goroutine at each site
}

// Note says why the step does not count as a hit; "" if it does.
func (s Step) Note() string {
	if s.Failed != "" {
		return "its outcome is unknown"
	}
	return s.Missed
}

// A Failure is one call of Error or Fail, or the failure that an exit causes unless it is forgiven.
type Failure struct {
	Meaning
	Also    []Meaning // further findings in the same message
	Text    string    // "file:line: message"
	Cause   string    // the cause in the diagnosis that the failure is about, if any
	Message int       // its number among the trial's messages, from 1; 0 if it was not logged
	Misfit  *Misfit   // set if the failure says that the replayed plan does not fit
}

// Line returns the first line of the failure's text. If that line only introduces the rest, as it does for a timeout or for
// testify, Line appends the reason.
func (f Failure) Line() string {
	first, rest, _ := strings.Cut(f.Text, "\n")
	first = strings.TrimSpace(first)
	if strings.HasSuffix(first, ":") {
		first += " " + testify.Summary(rest)
	}
	return excerpt.FirstLine(first)
}

// Summary returns the failure in one line. For a diagnosis it adds the cause, because the first lines of two different crashes are alike.
func (f Failure) Summary() string {
	if f.Cause == "" {
		return f.Line()
	}
	return f.Line() + ": " + diagnostics.Printable(excerpt.FirstLine(f.Cause))
}

// Reports reports whether id covers the failure, or another finding in its message.
func (f Failure) Reports(id finding.Identity) bool {
	return id.Covers(f.Identity) || slices.ContainsFunc(f.Also, func(m Meaning) bool { return id.Covers(m.Identity) })
}

// Has reports whether id covers any failure or exit of the trial.
func (r Result) Has(id finding.Identity) bool {
	return slices.ContainsFunc(r.Failures, func(f Failure) bool { return f.Reports(id) }) ||
		slices.ContainsFunc(r.Exits, func(e Exit) bool { return e.Failure.Reports(id) })
}

// A Meaning is the part of a [finding.Finding] that a verdict rests on.
type Meaning struct {
	Kind finding.Kind
	finding.Identity
	Unanswered finding.Span
	Load       load.State
	Unserved   bool
	Refused    bool
}

// NewFailure returns the Failure for a finding and its text.
func NewFailure(f finding.Finding, text string) Failure {
	meaning := func(f finding.Finding) Meaning {
		id := finding.Identity{Signature: Text(f.Signature), Detail: Text(f.Detail), Released: Text(f.Released)}
		for _, code := range f.Code {
			id.Code = append(id.Code, Text(code))
		}
		return Meaning{f.Kind, id, f.Unanswered, f.Load, f.Unserved, f.Refused}
	}
	failure := Failure{Meaning: meaning(f), Text: Text(text)}
	for _, also := range f.Also {
		failure.Also = append(failure.Also, meaning(also))
	}
	if f.Diagnosis != nil {
		failure.Cause = Text(f.Diagnosis.Cause)
	}
	return failure
}

// Text returns s as valid UTF-8, which JSON requires. Tests and nodes may print any bytes.
func Text(s string) string { return strings.ToValidUTF8(s, "\uFFFD") }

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
