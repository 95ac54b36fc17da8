// Package harness runs one trial in the test's process: it turns a trial.Spec into a trial.Result. It implements
// explore.T, and collects the trial's messages, choices, steps and exits.
package harness

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/observe"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// A Test is what the trials of one call of explore.Run have in common.
type Test struct {
	Name         string
	Deadline     time.Time // of -timeout; zero if there is none
	Instrumented bool      // the configuration asks for preemptions of some nodes
	Body         func(*Trial)

	Simulation Simulation // nil on real processes
	Simulable  bool       // the test asks for simulation, whether or not this trial has it
}

// A Simulation is what a trial needs to know of the one that it runs in.
type Simulation interface {
	// IsExhausted reports whether a trial that has outlasted the default limit counts as hung before its own limit.
	IsExhausted() bool
	// HasForked reports whether no more steps may begin.
	HasForked() bool
	// NodeStacks returns the goroutine dumps of the running nodes, by their names.
	NodeStacks() map[string]string
	// OnCrash keeps the test's process alive. A goroutine that would end it with an error calls f instead, with the reason and its
	// stack, and never runs again. A nil f undoes that.
	OnCrash(f func(crash string))
}

// A Trial is one run of a Test's body. It is safe for concurrent use.
type Trial struct {
	spec  trial.Spec
	test  Test
	began time.Time
	scope *scope.Scope

	aborted context.Context // ends when the trial has to stop, cleanups included
	abort   context.CancelCauseFunc
	ctx     context.Context // ends with the body
	cancel  context.CancelFunc

	phases     phases
	goroutines goroutines
	callers    callers
	transcript transcript
	choices    choices
	faults     faults
	exits      *exits
	files      files
	waits      atomic.Pointer[[]string] // see noteWaits
}

const (
	// defaultLimit is longer than all the default limits of Workload.Check together.
	defaultLimit = 5 * time.Minute
	// abortGrace is how long a body or cleanup may go on after its trial was aborted.
	abortGrace = time.Second
	// abortMargin is how much of -timeout a trial reserves for its cleanups and the report.
	abortMargin = 2 * time.Second
)

// The reasons for which a trial aborts itself.
var (
	errHung    = errors.New("the trial timed out")
	errCrashed = errors.New("the test's process has crashed")
	errDecided = errors.New("a node has failed the trial")
)

// Run is a [trial.Runner]. It runs the body once, with a cluster of its own, and returns when its cleanups
// have run. A body that does not return after an abort is abandoned.
func (test Test) Run(ctx context.Context, s trial.Spec, enter func(trial.Phase)) trial.Result {
	s.Limit = cmp.Or(s.Limit, defaultLimit)
	if !test.Deadline.IsZero() {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, test.Deadline.Add(-abortMargin))
		defer cancel()
	}
	if ctx.Err() != nil {
		return trial.Result{Plan: s.Plan, Aborted: true}
	}
	t := &Trial{spec: s, test: test, began: time.Now(), exits: newExits(s.Known)}
	t.phases.tell = enter
	t.choices.load(s)
	// The body's context has no deadline: a wait that is cut short by one would look like a failure.
	t.aborted, t.abort = context.WithCancelCause(context.Background())
	defer t.abort(nil)
	t.ctx, t.cancel = context.WithCancel(t.aborted)
	t.scope = scope.Begin(scope.Trial{
		Name: test.Name + "/" + s.Name, Seed: s.Plan.Seed, Limit: s.Limit, Brief: s.Brief, Discard: s.Discard,
		Lean: faultplan.IsLean(s.Plan.Seed), Aborted: t.aborted, Log: t.messages,
	})
	session.Witness.Set(t.scope, t.exits)
	t.goroutines.join()
	defer t.leave()

	due := t.Deadline()
	r := t.supervise(ctx, test.Body)
	r.Setup = t.Deadline().Sub(due)
	r.Took = time.Since(t.began) - r.Setup
	r.Waited = t.scope.Waited()
	t.conclude(&r)
	return r
}

// conclude completes the result of a trial whose cleanups have run.
func (t *Trial) conclude(r *trial.Result) {
	t.goroutines.close()
	t.transcript.close()
	t.transcript.report(r)
	r.Exits = t.exits.list()
	if r.Failures != nil || r.Exits != nil {
		r.States = observe.LastStates(t.scope)
	}
	if waits := t.waits.Load(); waits != nil {
		r.Waits = *waits
	}

	counts := t.scope.Tally.Counts()
	r.Operations = counts.Operations
	r.Served = counts.Answers > 0
	r.Hits = counts.Hits
	r.Limits = counts.Limits
	r.Sometimes, r.Reached = counts.Sometimes, counts.Reached
	r.Excuses = counts.Excuses

	r.Plan = t.spec.Plan
	if t.spec.Change != "" {
		r.Adapted = []string{t.spec.Change}
	}
	t.faults.report(r, t.spec.Replay)
	t.scope.Tally.AddEvidence(r.EvidenceItems...) // for the trial's recording
	r.EvidenceItems = r.EvidenceItems.With(counts.EvidenceItems...)
	t.choices.report(r)
	r.Adapted = slices.Compact(slices.Sorted(slices.Values(r.Adapted)))
	r.Artifacts = t.closeArtifacts(*r)
	t.files.remove()
}

// MaxLease returns the limit of FaultOptions.Lease.
func (t *Trial) MaxLease() time.Duration {
	return faultplan.LongestLease(t.test.Simulation != nil || t.test.Simulable)
}

// Name returns the name of the test, a slash, and the name of the trial.
func (t *Trial) Name() string { return t.scope.Name }

// Context returns a context that ends with the body, or when the trial is aborted.
func (t *Trial) Context() context.Context { return t.ctx }

// Deadline returns the time at which the trial fails as hung.
func (t *Trial) Deadline() time.Time {
	deadline, _ := t.scope.Due()
	return deadline
}
