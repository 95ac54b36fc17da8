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

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A spec says which trial to run.
type spec struct {
	name    string         // below the test's name: "trial-3"
	plan    faultplan.Plan // without replay only the seed is set; Choose and Faults draw the rest
	replay  bool
	limit   time.Duration // after which the body counts as hung; 0: defaultLimit
	keep    bool          // its artifacts, even if it passes
	files   *fileDraw     // of the search
	discard bool          // keep no artifacts even if it fails, as for the replays of a shrink
}

// A verdict is how a trial has ended.
type verdict int

const (
	passed   verdict = iota
	failed           // the system has misbehaved
	unknown          // a check could not decide
	skipped          // by the body, or because the configuration says so
	unusable         // a mistake of the test, a cluster that cannot start, or a plan that does not fit
	canceled         // the context ended, or -timeout came near, before there was a verdict
)

func (v verdict) String() string {
	return [...]string{"passed", "failed", "unknown", "skipped", "unusable", "canceled"}[v]
}

// An outcome is what has come of a trial.
type outcome struct {
	plan      faultplan.Plan // as drawn, or as replayed
	verdict   verdict
	signature string // equal for the same failure: checker and anomaly, diagnosis, or file:line
	timedOut  bool   // it failed by a timeout, which a busy machine may explain
	misfit    bool   // it is unusable because the replayed plan does not fit the test
	failure   string // "file:line: message" that decided the verdict; the reason, if it was skipped
	log       string // all that it logged, indented as package testing does
	artifacts string // the directory, which is this trial's alone; "" if nothing was kept

	diagnoses []*diagnostics.Diagnosis // the distinct ones that it logged, whether or not they failed it

	setup      time.Duration    // spent on building, waiting for capacity, starting and stopping the cluster
	operations int              // of the clients of workloads and histories
	exposed    int              // those of them that ran during Faults
	hits       map[string]int64 // by kind, of all faults that were injected; 0: never hit; negative: cannot be counted
	leftOut    []string         // faults that this machine cannot inject, each with the reason
	sometimes  map[string]bool  // whether each Sometimes or Reachable of the programs has held
}

const (
	// defaultLimit is longer than all the default limits of Workload.Check together.
	defaultLimit = 5 * time.Minute
	// abortGrace is how long a body or cleanup may go on after its trial was aborted.
	abortGrace = time.Second
	// abortMargin is what a trial leaves of -timeout for its cleanups and the report.
	abortMargin = 2 * time.Second
)

var errHung = errors.New("the trial's time is over")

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
	t := &T{parent: parent, spec: s, out: outcome{plan: s.plan}}
	if ctx.Err() != nil {
		t.out.verdict = canceled
		return t.out
	}
	// The body's context has no deadline: a wait that is cut short by one would look like a failure.
	aborted, abort := context.WithCancelCause(context.Background())
	defer abort(nil)
	defer context.AfterFunc(ctx, func() { abort(context.Cause(ctx)) })()
	t.ctx, t.cancel = context.WithCancel(aborted)
	t.aborted = aborted
	t.scope = scope.Begin(scope.Trial{Name: parent.Name() + "/" + s.name, Seed: s.plan.Seed, Limit: s.limit, Discard: s.discard, Aborted: aborted, Log: t.said})
	due, _ := t.scope.Due()

	t.supervise(body, abort)
	extended, _ := t.scope.Due()
	t.mu.Lock()
	t.out.setup = extended.Sub(due)
	t.mu.Unlock()
	return t.conclude()
}

// supervise runs the body and the cleanups, and aborts them at the deadline. Whatever is still stuck
// abortGrace after an abort is left behind, and a new goroutine runs the remaining cleanups.
func (t *T) supervise(body func(*T), abort context.CancelCauseFunc) {
	done := t.start(body)
	tick := time.NewTicker(abortGrace / 10)
	defer tick.Stop()
	for alive := time.Now(); ; {
		select {
		case <-done:
			return
		case <-tick.C:
		}
		switch deadline, paused := t.scope.Due(); {
		case t.aborted.Err() == nil && time.Now().After(deadline):
			t.failHung()
			abort(errHung)
		case t.aborted.Err() == nil, paused:
			alive = time.Now()
		case time.Since(alive) > abortGrace:
			done, alive = t.start(nil), time.Now()
		}
	}
}

// conclude returns the outcome of a trial whose cleanups have run.
func (t *T) conclude() outcome {
	t.mu.Lock()
	t.over = true
	o, worst, interrupted := t.out, t.worst, t.interrupted
	o.log = string(t.log)
	unchosen, wasSkipped := len(o.plan.Choices)-t.chosen, t.skipped
	t.mu.Unlock()
	defer t.leave()
	t.scope.Assertions.Close()

	counts := t.scope.Tally.Counts()
	o.operations, o.hits, o.sometimes = counts.Operations, counts.Hits, counts.Sometimes
	switch {
	case worst.Kind == finding.Violation, worst.Kind == finding.Assertion:
		o.verdict = failed
	case worst.Kind == finding.Unusable:
		o.verdict = unusable
	case interrupted && context.Cause(t.aborted) != errHung:
		o.verdict, o.failure = canceled, ""
	case worst.Kind == finding.Timeout:
		o.verdict, o.timedOut = failed, true
	case worst.Kind == finding.Unknown:
		o.verdict = unknown
	case wasSkipped:
		o.verdict = skipped
	case unchosen > 0:
		o.verdict, o.misfit = unusable, true
		o.failure = fmt.Sprintf("choice %d is %q, but the test makes no such call of Choose", t.chosen+1, o.plan.Choices[t.chosen].Value)
	case t.spec.replay && len(o.plan.Steps) > 0 && t.faultsAt.Load() == nil:
		o.verdict, o.misfit, o.failure = unusable, true, "step 1 was not executed: the test does not call Faults"
	}
	if o.verdict != canceled {
		o.signature = worst.Signature
	}
	o.misfit = o.misfit && o.verdict == unusable
	keep := t.spec.keep || o.verdict == failed || o.verdict == unusable && !o.misfit
	o.artifacts = t.closeArtifacts(keep && !t.spec.discard)
	return o
}

// addSteps records the steps that Faults has run, and how many operations ended meanwhile. A replay has
// its steps in t.spec.plan.
func (t *T) addSteps(steps []faultplan.Step, operations int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.out.exposed = operations; !t.spec.replay {
		t.out.plan.Steps = append(slices.Clip(t.out.plan.Steps), steps...)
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
