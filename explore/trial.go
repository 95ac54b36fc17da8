package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/excuse"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/gotest/eventually"
	"github.com/distkit/dist/internal/preempt"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A spec says which trial to run.
type spec struct {
	name         string         // below the test's name: "trial-3"
	plan         faultplan.Plan // without replay only the seed is set; Choose and Faults draw the rest
	replay       bool
	limit        time.Duration // after which the body counts as hung; 0: defaultLimit
	keep         bool          // its artifacts, even if it passes
	files        *fileDraw     // of the search
	tracker      *tracker      // may be nil
	known        []string      // see evidence
	instrumented bool          // the configuration asks for preemptions of some nodes
	discard      bool          // keep no artifacts even if it fails, as for the replays of a shrink
}

// An outcome is what has come of a trial.
type outcome struct {
	plan faultplan.Plan // as drawn, or as replayed
	judgment
	misfit      bool   // it is unusable because the replayed plan does not fit the test
	unavailable bool   // the misfit is that of the machine, and not of the test
	served      bool   // clients have had a write acknowledged
	log         string // all that it logged, indented as package testing does
	artifacts   string // the directory, which is this trial's alone; "" if nothing was kept

	diagnoses []*diagnostics.Diagnosis // the distinct ones that it logged, whether or not they failed it

	// These are of a trial that was cut off.
	starved bool
	stack   string // see T.stack

	missed     map[int]string           // by index, why steps had no effect
	excuses    map[*excuse.Excuse]int   // for parts of it
	took       time.Duration            // without setup
	setup      time.Duration            // spent on building, waiting for capacity, starting and stopping the cluster
	operations int                      // of the clients of workloads and histories
	exposed    int                      // those of them that ran during Faults
	hits       map[string]int64         // by kind, of all faults that were injected; 0: never hit; negative: cannot be counted
	leftOut    []string                 // faults that this machine cannot inject, each with the reason
	limits     []string                 // how its faults differ from real ones
	sometimes  scope.Flags              // whether each Sometimes or Reachable of the programs has held
	reached    scope.Flags              // whether each node of a workload has answered a client
	parked     map[int][]preempt.Parked // by index of the step: the last goroutine at each site

	actionErrors map[string]string // by action: the last
}

const (
	// defaultLimit is longer than all the default limits of Workload.Check together.
	defaultLimit = 5 * time.Minute
	// abortGrace is how long a body or cleanup may go on after its trial was aborted.
	abortGrace = time.Second
	// abortMargin is what a trial leaves of -timeout for its cleanups and the report.
	abortMargin = 2 * time.Second
)

var errHung = errors.New("the trial timed out")

// runTrial runs body once, with a cluster of its own, and returns when its cleanups have run. It logs
// nothing to parent and never fails it. Several trials may run at once.
//
// When ctx ends, the trial is aborted, and is canceled unless it had found a violation before. A body
// that does not return then is abandoned.
func runTrial(ctx context.Context, parent testing.TB, s spec, body func(*T)) outcome {
	s.limit = cmp.Or(s.limit, defaultLimit)
	if deadline, ok := scope.Deadline(parent); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-abortMargin))
		defer cancel()
	}
	t := &T{parent: parent, spec: s, out: outcome{plan: s.plan}, began: time.Now()}
	if s.replay {
		for i, c := range s.plan.Choices {
			t.unchosen = append(t.unchosen, savedChoice{c, i})
		}
	}
	if ctx.Err() != nil {
		t.out.verdict = canceled
		return t.out
	}
	// The body's context has no deadline: a wait that is cut short by one would look like a failure.
	aborted, abort := context.WithCancelCause(context.Background())
	defer abort(nil)
	t.ctx, t.cancel = context.WithCancel(aborted)
	t.aborted = aborted
	t.scope = scope.Begin(scope.Trial{Name: parent.Name() + "/" + s.name, Seed: s.plan.Seed, Limit: s.limit, Discard: s.discard, Aborted: aborted, Log: t.said})
	s.tracker.begin(t.scope)
	due, _ := t.scope.Due()
	watch := t.scope.Measure(s.limit)
	defer watch.Stop()
	defer context.AfterFunc(ctx, func() {
		t.noteCutOff()
		abort(context.Cause(ctx))
	})()

	t.supervise(body, abort, watch)
	extended, _ := t.scope.Due()
	t.mu.Lock()
	t.out.setup = extended.Sub(due)
	t.out.took = time.Since(t.began) - t.out.setup
	t.mu.Unlock()
	return t.conclude()
}

// supervise runs the body and the cleanups, and aborts them at the deadline. Whatever is still stuck
// abortGrace after an abort is left behind, and a new goroutine runs the remaining cleanups.
func (t *T) supervise(body func(*T), abort context.CancelCauseFunc, watch *load.Watch) {
	done := t.start(body)
	tick := time.NewTicker(abortGrace / 10)
	defer tick.Stop()
	for alive, rounds := time.Now(), 1; ; {
		select {
		case <-done:
			return
		case <-tick.C:
		}
		switch deadline, paused := t.scope.Due(); {
		case t.aborted.Err() == nil && time.Since(deadline) > time.Duration(rounds-1)*t.spec.limit:
			if state := watch.Judge(t.spec.limit); state == load.Starved && rounds < eventually.MaxRounds {
				rounds++
			} else {
				t.record("", fmt.Sprintf("the trial did not finish within %v\n%s", time.Duration(rounds)*t.spec.limit, t.stack()),
					finding.Finding{Kind: finding.Timeout, Load: state, Signature: "the trial hangs"})
				abort(errHung)
			}
		case t.aborted.Err() == nil, paused:
			alive = time.Now()
		case time.Since(alive) > abortGrace:
			done, alive = t.start(nil), time.Now()
		}
	}
}

// noteCutOff looks at a trial that is about to be aborted, in case it turns out to have been stuck.
func (t *T) noteCutOff() {
	if age := time.Since(t.began); age > minStuck {
		starved, stack := t.scope.Load(age/2) == load.Starved, t.stack()
		t.mu.Lock()
		defer t.mu.Unlock()
		t.out.starved, t.out.stack = starved, stack
	}
}

// conclude returns the outcome of a trial whose cleanups have run.
func (t *T) conclude() outcome {
	t.mu.Lock()
	t.over = true
	o, e := t.out, t.evidence
	o.log, e.known = string(t.log), t.spec.known
	e.aborted = e.aborted && context.Cause(t.aborted) != errHung
	if len(t.unchosen) > 0 {
		e.misfit = fmt.Sprintf("choice %d is %q, but the test makes no such call of Choose", t.unchosen[0].call+1, t.unchosen[0].Value)
	} else if t.spec.replay && len(o.plan.Steps) > 0 && t.faultsAt.Load() == nil {
		e.misfit = "step 1 was not executed: the test does not call Faults"
	}
	if !t.spec.replay {
		o.plan.Partial = !t.returned || t.failed
	}
	if o.judgment = e.judge(); o.verdict == skipped {
		o.failure = t.skipReason
	}
	t.mu.Unlock()
	defer t.leave()

	counts := t.scope.Tally.Counts()
	o.operations, o.hits, o.sometimes, o.excuses = counts.Operations, counts.Hits, counts.Sometimes, counts.Excuses
	o.served, o.limits, o.reached = counts.Answers > 0, counts.Limits, counts.Reached
	o.misfit = o.verdict == unusable && (o.misfit || o.failure == e.misfit)
	keep := t.spec.keep || o.verdict == failed || o.verdict == unusable && !o.misfit || o.excuse == excuse.Starved
	o.artifacts = t.closeArtifacts(keep && !t.spec.discard, o)
	return o
}

// addSteps records the steps that Faults has run, and how many operations ended meanwhile. A replay has
// its steps in t.spec.plan.
func (t *T) addSteps(nodes []string, steps []faultplan.Step, operations int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.out.exposed = operations; !t.spec.replay {
		t.out.plan.Nodes, t.out.plan.Steps = nodes, steps
	}
}

// miss records why a step had no effect.
func (t *T) miss(step int, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.over {
		if t.out.missed == nil {
			t.out.missed = make(map[int]string)
		}
		t.out.missed[step] = why
	}
}

// addActionError records an error of an action.
func (t *T) addActionError(name string, err error) {
	t.scope.Tally.Excuse(excuse.ActionError, 1)
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.over {
		if t.out.actionErrors == nil {
			t.out.actionErrors = make(map[string]string)
		}
		t.out.actionErrors[name] = err.Error()
	}
}

// addParked records the goroutines that a step has parked.
func (t *T) addParked(step int, all []preempt.Parked) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.over {
		return
	}
	if t.out.parked == nil {
		t.out.parked = make(map[int][]preempt.Parked)
	}
	for _, g := range all {
		t.out.parked[step] = append(slices.DeleteFunc(t.out.parked[step], func(earlier preempt.Parked) bool { return earlier.Name == g.Name }), g)
	}
}

// leaveOut records a fault that this machine cannot inject, with the reason.
func (t *T) leaveOut(what string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !slices.Contains(t.out.leftOut, what) {
		t.out.leftOut = append(t.out.leftOut, what)
	}
}

// answers returns how many operations of the trial's workloads and histories have succeeded so far.
func (t *T) answers() int { return t.scope.Tally.Counts().Answers }

// awaitAnswers returns nil once answers is at least n, or else ctx's error.
func (t *T) awaitAnswers(ctx context.Context, n int) error { return t.scope.Tally.AwaitAnswers(ctx, n) }

// refuse ends the trial as unusable, for a mistake of the test. Like Fatalf it does not return.
func (t *T) refuse(format string, args ...any) {
	t.Helper()
	t.Fatal(finding.Finding{Kind: finding.Unusable}.Text(fmt.Sprintf(format, args...)))
}

// misfit is refuse for a replayed plan that does not fit the test. The search adds the file and the remedy.
func (t *T) misfit(format string, args ...any) {
	t.Helper()
	t.mu.Lock()
	t.out.misfit = true
	t.mu.Unlock()
	t.refuse(format, args...)
}

// unavailable is refuse for a replayed plan that needs more than this machine can do.
func (t *T) unavailable(format string, args ...any) {
	t.Helper()
	t.mu.Lock()
	t.out.unavailable = true
	t.mu.Unlock()
	t.misfit(format, args...)
}

// errInterrupted is the cause of a context that ^C has ended.
var errInterrupted = errors.New("interrupted")

// interruptible returns a context that ends at the first ^C. A second one ends the test binary as usual.
// The runtime handles no signal, and nodes have process groups of their own, so ^C does not reach them.
func interruptible(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt)
	go func() {
		defer signal.Stop(signals)
		select {
		case <-signals:
			cancel(errInterrupted)
		case <-ctx.Done():
		}
	}()
	return ctx, func() { cancel(nil) }
}
