package harness

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/cluster/witness"
	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/runtime/diagnostics"
)

// exits is the lease.Witness of a trial. It records every exit and every failed start as it happens, so that
// a crash can end the trial early. The verdict on each is up to package exit. It is safe for concurrent use.
type exits struct {
	witness.Basic

	known    finding.Set                                             // see trial.Spec
	deprived atomic.Pointer[func(node string, d time.Duration) bool] // see execute.Executor.Deprived; nil before the steps

	mu      sync.Mutex
	all     []*record
	latest  map[string]*process // by node
	moment  exit.Moment
	stalled time.Time     // since when the trial has been stalled after a crash; zero if it is not stalled
	awaited time.Duration // the total time spent in awaitKnownCrash
}

// A process is the latest process of a node.
type process struct {
	spawned time.Time
	exit    *record   // nil while it runs
	unbegun []*record // see execute.Nodes
	waiters int       // the number of waiters that expect its exit
	serving int       // functions that are starting on it
}

// A record is a trial.Exit whose facts may still change.
type record struct {
	trial.Exit
	cluster   string
	diagnosis *diagnostics.Diagnosis // may be nil
	final     bool                   // it is too late to expect it
	raced     bool                   // see lease.Ending
	reviewed  bool
}

func newExits(known finding.Set) *exits {
	return &exits{Basic: witness.Basic{Rules: exit.Trial}, known: known, latest: make(map[string]*process), moment: exit.InSetup}
}

// process returns the latest process of a node. x.mu is held.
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
	e := newRecord(end)
	e.deprive(x.outageOf(end.Node))
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.process(end.Node)
	if p.exit != nil { // a start has failed before there was a new process
		p.exit.final = true
	}
	p.exit = e
	e.Moment, e.Down.From = x.moment, finding.Now()
	e.Start = e.Start || p.serving > 0
	e.Awaited = p.waiters > 0 && e.Cause == exit.Crashed && !exit.Trial.Finished(e.Facts)
	x.all = append(x.all, e)
}

// Restarting implements lease.Witness.
func (x *exits) Restarting(ctx context.Context, node string, damaged bool) (done func(error)) {
	x.mu.Lock()
	defer x.mu.Unlock()
	before := x.process(node)
	earlier := before.exit
	return func(err error) {
		outage := x.outageOf(node)
		x.mu.Lock()
		defer x.mu.Unlock()
		if err == nil {
			x.recovered(node)
			return
		}
		p := x.process(node)
		e := p.exit
		hasNewExit := e != nil && e != earlier
		reachedStart := hasNewExit && (p != before || e.Start)
		if !reachedStart {
			e = &record{Exit: trial.Exit{Facts: exit.Facts{Cause: exit.NotReady, Moment: x.moment}, Node: node, Down: finding.Span{From: finding.Now()}}}
			x.all, p.unbegun = append(x.all, e), append(p.unbegun, e)
		}
		e.failedToStart(err, damaged, ctx.Err())
		e.deprive(outage)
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
func (x *exits) Serving(node string, current *supervisor.Process) (done func(error)) {
	served := x.Basic.Serving(node, current)
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.process(node)
	p.serving++
	return func(err error) {
		served(err)
		x.mu.Lock()
		defer x.mu.Unlock()
		p.serving--
		if err == nil && p.exit != nil { // it has exited just after it had become ready
			p.exit.Start = false
		}
	}
}

// Awaiting implements lease.Witness.
func (x *exits) Awaiting(node string, p *supervisor.Process) (done func(error)) {
	awaited := x.Basic.Awaiting(node, p)
	if x.StoppedAfterExit(p) {
		return awaited
	}
	end := x.Expect(node)
	return func(err error) {
		awaited(err)
		end()
	}
}

// Expect implements execute.Nodes.
func (x *exits) Expect(node string) (done func()) {
	x.mu.Lock()
	defer x.mu.Unlock()
	p := x.process(node)
	if p.exit != nil && !p.exit.final {
		p.exit.Awaited = true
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
	x.moment = exit.InTest
	for _, e := range x.all {
		if e.cluster == cluster && !e.Start { // it was ready, and has exited while others were starting
			e.Moment = exit.InTest
		}
	}
}

// enterFaults records that the steps are running, until leave is called.
func (x *exits) enterFaults(deprived func(node string, d time.Duration) bool) (leave func()) {
	x.deprived.Store(&deprived)
	x.advance(exit.InTest, exit.InFaults)
	return func() { x.advance(exit.InFaults, exit.InTest) }
}

// advance changes the moment from one value to another. It does nothing if the moment has moved on, as it has for an abandoned
// body.
func (x *exits) advance(from, to exit.Moment) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.moment == from {
		x.moment = to
	}
}

// Report implements lease.Witness. It reports only recovered panics, because Exited has recorded each exit, and Review
// reports it.
func (x *exits) Report(end lease.Ending) []lease.Problem {
	if !end.Recovered {
		return nil
	}
	switch v := exit.Trial.Judge(end.Facts); {
	case v.Fails:
		return []lease.Problem{{Node: end.Node, Diagnosis: end.Diagnose(false), Fails: true}}
	case v.Excuse != nil: // for the summary
		e := trial.Exit{Facts: end.Facts, Node: end.Node, Summary: trial.Text("recovered " + end.Diagnose(false).Cause)}
		x.mu.Lock()
		defer x.mu.Unlock()
		x.all = append(x.all, &record{Exit: e})
	}
	return nil
}

// Review implements lease.Witness. Its problems only make exits appear in the log and the artifacts: the verdict takes the
// exits from the result.
func (x *exits) Review() (problems []lease.Problem) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.moment == exit.InSetup {
		return nil
	}
	x.moment = exit.InTeardown
	for _, e := range x.all {
		handled := e.reviewed || e.Reported
		reviewable := e.diagnosis != nil && e.Moment != exit.InSetup && e.Cause != exit.Unstartable
		if handled || !reviewable {
			continue
		}
		e.reviewed = true
		switch fails := e.Verdict().Fails; {
		case e.raced && e.Moment != exit.InTeardown:
			e.Reported = true
		case fails, e.Cause == exit.UncleanStop, exit.Trial.Finished(e.Facts):
			problems = append(problems, lease.Problem{Node: e.Node, Diagnosis: e.diagnosis, Fails: fails})
		}
	}
	return problems
}

// reported marks the exit with the diagnosis d, which may be nil, as reported by a failure of the trial.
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
