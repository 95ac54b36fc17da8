package harness

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/hang"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/load"
)

// tickEvery is the interval at which a running trial is checked.
const tickEvery = 100 * time.Millisecond

// supervise runs the body and the cleanups. It aborts them when ctx is done, at the trial's deadline, or when an exit has
// decided the trial. A goroutine that is still stuck abortGrace later is abandoned, and a new goroutine runs the remaining
// cleanups. The result is filled in only for a trial that was cut off, with what the trial was doing.
func (t *Trial) supervise(ctx context.Context, body func(*Trial)) (r trial.Result) {
	watch := hangWatch{load: t.scope.Measure(t.spec.Limit), rounds: 1}
	defer watch.load.Stop()
	tick := time.NewTicker(tickEvery)
	defer tick.Stop()
	if s := t.test.Simulation; s != nil {
		s.OnCrash(t.abortForCrash)
		defer s.OnCrash(nil)
	}
	done := t.start(body)
	cutOff := ctx.Done()
	alive := time.Now()
	for answers := 0; ; {
		select {
		case <-done:
			return r
		case <-cutOff:
			if age := time.Since(t.began); age > trial.MinStuck {
				r.Starved, r.Stack = t.scope.Load(age/2) == load.Starved, t.Stack()
			}
			t.abort(context.Cause(ctx))
			cutOff, alive = nil, time.Now()
		case <-tick.C:
			if age := time.Since(t.began); age > defaultLimit { // or a simulated day would cost seconds
				tick.Reset(tickEvery * (age / defaultLimit))
			}
		}
		_, inRuntime := t.scope.Due()
		t.phases.update(inRuntime)
		switch {
		case inRuntime: // the runtime has its own timeouts
			alive = time.Now()
		case t.aborted.Err() == nil:
			before := answers
			_, answers = t.scope.Tally.Progress()
			noProgress := answers == before
			stalled := t.scope.IsWaiting(scope.ForCondition) || (t.scope.IsWaiting(scope.ForAnswers) && noProgress)
			behindKnown := t.exits.watch(stalled)
			if behindKnown { // the trial goes on, because its checks may yet find another bug
				t.scope.GiveUp()
			}
			t.abortIfDecided()
			t.abortIfHung(&watch)
			alive = time.Now()
		case time.Since(alive) > abortGrace:
			done, alive = t.start(nil), time.Now()
		}
	}
}

// abortIfDecided ends the waits of a body whose trial an exit has decided. The cluster reports that exit
// when it is released.
func (t *Trial) abortIfDecided() {
	if e, ok := t.exits.decisive(); ok && t.ctx.Err() == nil {
		if !t.Failed() { // only the first failure needs the probe of the disk
			t.transcript.doom(diskFull())
		}
		t.Log("", fmt.Sprintf("explore: ending the trial early, because of %s: %s", e.Node, e.Summary))
		t.abort(errDecided)
	}
}

// abortForCrash fails the trial for what would have ended the test's process, such as a panic in a goroutine of a client.
func (t *Trial) abortForCrash(crash string) {
	const what = "the test's process crashed"
	t.fail("", what+": "+crash, finding.Finding{Kind: finding.Assertion, Identity: finding.Crash(what, crash)}, nil)
	t.abort(errCrashed)
}

// A hangWatch extends a trial's timeout by another period if the machine was overloaded.
type hangWatch struct {
	load   *load.Watch
	rounds int
}

func (t *Trial) abortIfHung(w *hangWatch) {
	limit := t.spec.Limit
	if age := time.Since(t.began); t.test.Simulation != nil && min(age, time.Since(t.faults.recessEnd())) > defaultLimit && t.test.Simulation.IsExhausted() {
		limit = age.Truncate(time.Second)
	} else if time.Since(t.Deadline()) <= time.Duration(w.rounds-1)*limit {
		return
	}
	state := w.load.Judge(limit)
	if state == load.Starved && w.rounds < eventually.MaxRounds {
		w.rounds++
		return
	}
	trace := t.Stack()
	places := hang.UserLines(stack.Parse(trace))
	if t.test.Simulation != nil { // real trials share their process with each other
		places += hang.WaitsOfTest(stack.Goroutines())
	}
	t.fail("", fmt.Sprintf("the trial did not finish within %v%s\n%s", time.Duration(w.rounds)*limit, places, trace),
		finding.Finding{Kind: finding.Timeout, Load: state, Identity: finding.Hang("the trial hangs", trace)}, nil)
	t.abort(errHung)
}

// Stack shows what a trial that may be hung is doing: the trace of its goroutine, or of the functions of the
// test that Faults is waiting for.
func (t *Trial) Stack() string {
	var traces []string
	for _, c := range t.faults.calls() {
		traces = append(traces, c.What+" has not returned: it must return when its context is done\n"+stack.Of(c.Goroutine))
	}
	if traces == nil {
		return stack.Of(t.goroutines.current())
	}
	return strings.Join(traces, "\n")
}

// phases tells a search what a trial is doing.
type phases struct {
	tell func(trial.Phase)

	mu        sync.Mutex
	body      trial.Phase
	inRuntime bool
}

// enter records that the body has begun a phase.
func (p *phases) enter(phase trial.Phase) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.body, p.inRuntime = phase, false
	p.tell(phase)
}

// update records whether the runtime is starting or stopping the cluster.
func (p *phases) update(inRuntime bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case inRuntime == p.inRuntime:
	case !inRuntime:
		p.tell(p.body)
	case p.body == trial.Preparing:
		p.tell(trial.Starting)
	default:
		p.tell(trial.Stopping)
	}
	p.inRuntime = inRuntime
}
