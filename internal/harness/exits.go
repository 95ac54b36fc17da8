package harness

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/runtime/diagnostics"
)

// exits is the lease.Witness of a trial. It records every exit and every failed start, and forgives none:
// that is up to package judge. It is safe for concurrent use.
type exits struct {
	known    finding.Set                                             // see trial.Spec
	deprived atomic.Pointer[func(node string, d time.Duration) bool] // see execute.Executor.Deprived; nil before the steps

	mu      sync.Mutex
	all     []*exit
	latest  map[string]*process // by node
	moment  trial.Moment
	stalled time.Time     // since when the trial has been, behind a crash; zero if it is not
	awaited time.Duration // by awaitKnownCrash
}

// A process is the latest one of a node.
type process struct {
	spawned time.Time
	exit    *exit   // nil while it runs
	unbegun []*exit // see execute.Nodes
	waiters int     // that expect its exit
	serving int     // functions that are starting on it
}

// An exit is a trial.Exit that may yet learn more.
type exit struct {
	trial.Exit
	cluster   string
	diagnosis *diagnostics.Diagnosis // may be nil
	final     bool                   // it is too late to expect it
	raced     bool                   // see lease.Ending
	reviewed  bool
	lack      lack
}

func newExits(known finding.Set) *exits {
	return &exits{known: known, latest: make(map[string]*process), moment: trial.InSetup}
}

// process returns the latest one of a node. x.mu is held.
func (x *exits) process(node string) *process {
	if x.latest[node] == nil {
		x.latest[node] = new(process)
	}
	return x.latest[node]
}

// Spawned implements lease.Witness.
func (x *exits) Spawned(node string) {
	x.Confirm(node)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.latest[node] = &process{spawned: time.Now()}
}

// Exited implements lease.Witness.
func (x *exits) Exited(end lease.Ending) {
	e := newExit(end)
	e.deprive(x.lackOf(end.Node))
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.process(end.Node)
	if p.exit != nil { // a start has failed before there was a new process
		p.exit.final = true
	}
	p.exit = e
	e.Moment, e.Down.From = x.moment, finding.Now()
	e.Start = e.Start || p.serving > 0
	e.Expected = p.waiters > 0 && e.Cause == trial.Crashed
	x.all = append(x.all, e)
}

// Restarting implements lease.Witness.
func (x *exits) Restarting(ctx context.Context, node string, damaged bool) (done func(error)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	before := x.process(node)
	earlier := before.exit
	return func(err error) {
		lack := x.lackOf(node)
		x.mu.Lock()
		defer x.mu.Unlock()
		if err == nil {
			x.recovered(node)
			return
		}
		p := x.process(node)
		e := p.exit
		if e == nil || e == earlier || p == before && !e.Start { // the op has not got as far as a start
			e = &exit{Exit: trial.Exit{Node: node, Cause: trial.NotReady, Moment: x.moment, Down: finding.Span{From: finding.Now()}}}
			x.all, p.unbegun = append(x.all, e), append(p.unbegun, e)
		}
		e.failedToStart(err, damaged, ctx.Err())
		e.deprive(lack)
	}
}

// recovered ends the outages of a node's earlier processes. x.mu is held.
func (x *exits) recovered(node string) {
	for _, e := range x.all {
		if e.Node == node && e.Down.To == 0 && e != x.process(node).exit {
			e.Down.To = finding.Now()
		}
	}
}

// Serving implements lease.Witness.
func (x *exits) Serving(node string) (done func(error)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.process(node)
	p.serving++
	return func(err error) {
		x.mu.Lock()
		defer x.mu.Unlock()
		p.serving--
		if err == nil && p.exit != nil { // it has exited just after it had become ready
			p.exit.Start = false
		}
	}
}

// Expect implements lease.Witness and execute.Nodes.
func (x *exits) Expect(node string) (done func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.process(node)
	if p.exit != nil && !p.exit.final {
		p.exit.Expected = true
	}
	p.waiters++
	return func() {
		x.mu.Lock()
		defer x.mu.Unlock()
		p.waiters--
	}
}

// Exit implements execute.Nodes.
func (x *exits) Exit(node string) trial.Exit {
	x.mu.Lock()
	defer x.mu.Unlock()
	if e := x.process(node).exit; e != nil {
		return e.Exit
	}
	return trial.Exit{}
}

// Unbegun implements execute.Nodes.
func (x *exits) Unbegun(node string) (all []trial.Exit) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range x.process(node).unbegun {
		all = append(all, e.Exit)
	}
	return all
}

// Leased implements lease.Witness.
func (x *exits) Leased(cluster string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.moment = trial.InTest
	for _, e := range x.all {
		if e.cluster == cluster && !e.Start { // it was ready, and has exited while others were starting
			e.Moment = trial.InTest
		}
	}
}

// enterFaults says that the steps run until leave is called.
func (x *exits) enterFaults(deprived func(node string, d time.Duration) bool) (leave func()) {
	x.deprived.Store(&deprived)
	x.advance(trial.InTest, trial.InFaults)
	return func() { x.advance(trial.InFaults, trial.InTest) }
}

// advance changes the moment, unless an abandoned body is behind the times.
func (x *exits) advance(from, to trial.Moment) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.moment == from {
		x.moment = to
	}
}

// Review implements lease.Witness. It only lets the log and the artifacts tell of exits: the verdict takes
// them from the result.
func (x *exits) Review() (problems []lease.Problem) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.moment == trial.InSetup {
		return nil
	}
	x.moment = trial.InTeardown
	for _, e := range x.all {
		if e.reviewed || e.Reported || e.diagnosis == nil || e.Moment == trial.InSetup || e.Cause == trial.Unstartable {
			continue
		}
		e.reviewed = true
		switch _, fails := judge.Exit(e.Exit); {
		case e.raced && e.Moment != trial.InTeardown:
			e.Reported = true
		case fails, e.Cause == trial.UncleanStop, e.Cause == trial.Finished:
			problems = append(problems, lease.Problem{Node: e.Node, Diagnosis: e.diagnosis, Fails: fails})
		}
	}
	return problems
}

// reported says that a failure of the trial is about d, which may be nil.
func (x *exits) reported(d *diagnostics.Diagnosis) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range x.all {
		if d != nil && e.diagnosis == d {
			e.Reported = true
		}
	}
}

func (x *exits) list() (all []trial.Exit) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range x.all {
		all = append(all, e.Exit)
	}
	return all
}
