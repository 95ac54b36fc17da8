// Package observe implements dist.Observe. An [Observer] polls the nodes for their states, records the changes, and runs the test's
// checks on each round.
//
// A check with a time to converge gets only the settled sets: nodes that are up and undisturbed, and that reach each other and no
// other node. Which sets those are is a pure function of the nodes and the faults.
package observe

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/poll"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/failure/traffic"
	"github.com/distkit/dist/internal/failure/unattended"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/sys/simulated"
)

// A Config describes an observation. Its nodes are numbered by their index in Places.
type Config struct {
	Name   string
	Tenant *tenant.Tenant
	Faults *fault.Injector
	Places []int // of the nodes among those of the Tenant
	Ask    func(ctx context.Context, node int) (state any, _ error)
}

// An Observer runs one observation until its test ends. It is safe for concurrent use.
type Observer struct {
	Config
	t         testing.TB
	scope     *scope.Scope
	recording *recording.Lease // may be nil
	at        string           // the call of Observe
	load      func() load.State

	requests chan request
	stopped  chan struct{} // closed when the goroutine has exited

	// These belong to the goroutine.
	poller       *poll.Poller[reply]
	incarnations []int // in which each node was last asked
	pace         pace

	mu          sync.Mutex
	lanes       []lane
	atFailure   []lane // when the test was first seen to have failed
	checks      []*check
	sets        []settled
	most        int // the most nodes that have answered one round
	ops         int // that have been applied since the start
	hasMetFault bool
	hasPanicked bool
	hasReported bool // a failure has shown the states
	isOver      bool
}

// A reply is the state of a node, with its text at that moment.
type reply struct {
	state any
	text  string
}

// A request asks for a round.
type request struct {
	isLast     bool
	isOptional bool          // a search may leave it out, to save time
	done       chan struct{} // may be nil
}

// Start begins an observation, which fails t and ends with it.
func Start(t testing.TB, c Config) *Observer {
	t.Helper()
	o := &Observer{
		Config: c, t: t, scope: scope.Of(t), recording: recording.LeaseOf(c.Tenant.Scope), at: caller(),
		requests: make(chan request, 1), stopped: make(chan struct{}),
		incarnations: make([]int, len(c.Places)), lanes: make([]lane, len(c.Places)),
	}
	o.load = o.scope.Stopwatch()
	o.pace = newPace(len(c.Places), o.scope.Isolated && simulated.On)
	o.poller = poll.New(len(c.Places), o.ask)
	register(o)
	c.Faults.KeepSpeedUp(o.names())

	body := t.Context()
	ctx, cancel := context.WithCancel(unattended.Routine(unattended.With(scope.Lasting(t), o.nodePanicked)))
	stopListening := c.Faults.Listen(&fault.Listener{
		Before:  func() { o.await(request{isOptional: true}) },
		Changed: o.review,
		After: func() {
			o.noteOp()
			o.noteAbsences(time.Now(), o.presences()) // a search may leave out the round, and the test may fail before it
			o.wake()
		},
	})
	account.Open(t)
	t.Cleanup(func() {
		t.Helper()
		stopListening()
		select {
		case o.requests <- request{isLast: true}:
		case <-o.stopped:
		}
		<-o.stopped
		cancel()
		o.poller.Close()
		o.conclude()
	})
	go o.run(ctx, body)
	return o
}

// caller returns the line of the test that has called into dist.
func caller() string {
	if frames := stack.OfUser(stack.Callers()); len(frames) > 0 {
		return frames[0].Place()
	}
	return ""
}

func (o *Observer) names() (names []string) {
	for i := range o.Places {
		names = append(names, o.nameOf(i))
	}
	return names
}

func (o *Observer) nameOf(node int) string { return o.Tenant.Nodes[o.Places[node]].Name() }

// run polls until the last request. It rests from the end of the test's body until then, since cleanups may take the servers apart.
func (o *Observer) run(ctx, body context.Context) {
	defer close(o.stopped) // also if a check calls t.Fatal
	defer simulated.ActAsTest()()
	defer simulated.Steady()()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var r request
		select {
		case r = <-o.requests:
		case <-timer.C:
		}
		switch {
		case r.isLast && ctx.Err() == nil && !o.t.Failed() && !o.t.Skipped():
			o.round(ctx, true)
		case r.isLast, body.Err() != nil, r.isOptional && !o.pace.canAfford():
		default:
			done := o.pace.begin()
			o.round(ctx, false)
			timer.Reset(min(done(), o.untilDue()))
		}
		if r.done != nil {
			close(r.done)
		}
		if r.isLast {
			return
		}
	}
}

// await returns after a round. It gives up soon, since the caller may be a check, or have a lock that Ask needs.
func (o *Observer) await(r request) {
	r.done = make(chan struct{})
	limit := time.NewTimer(3 * poll.Grace)
	defer limit.Stop()
	for requests := o.requests; ; requests = nil {
		select {
		case requests <- r:
			continue
		case <-r.done:
		case <-o.stopped:
		case <-limit.C:
		}
		return
	}
}

// wake has a round begin, unless one has been requested already.
func (o *Observer) wake() {
	select {
	case o.requests <- request{isOptional: true}:
	default:
	}
}

func (o *Observer) ask(ctx context.Context, node int) (r reply, err error) {
	defer simulated.Steady()()
	defer simulation.BeginOperation(traffic.Observer, time.Now())()
	if r.state, err = o.Ask(ctx, node); err == nil {
		r.text = describe(r.state)
	}
	return r, err
}

// instant is how far apart the answers of a round may be, and still be recorded with one time.
const instant = 100 * time.Microsecond

// round asks the nodes, and runs the checks.
func (o *Observer) round(ctx context.Context, isLast bool) {
	began, before := time.Now(), o.presences()
	var isAfterFault bool
	o.change(func() { isAfterFault, o.poller.Timeout = o.hasMetFault, o.askTimeout() })
	for i, p := range before {
		if p.Incarnation != o.incarnations[i] {
			o.incarnations[i] = p.Incarnation
			o.poller.Forget(i)
		}
	}
	answers := o.poller.Round(ctx, func(i int) bool { return before[i].Err != nil })
	after := o.presences()
	if ctx.Err() != nil {
		return
	}
	hasFailed := o.t.Failed()

	states := make(map[int]any)
	for _, a := range answers {
		switch p := after[a.Node]; {
		case p.Err != nil || p.Incarnation != o.incarnations[a.Node]: // a dying server may have said anything
		case a.Outcome.Panic != nil && p.MayLackServer:
			o.note(a.Node, a.Asked, "", poll.ErrNoServer)
		case a.Outcome.Panic != nil:
			o.panicked(fmt.Sprintf("the function of the observation panicked on %s", o.nameOf(a.Node)), a.Outcome)
		default:
			at := a.Asked.Add(a.Took)
			if at.Sub(began) < instant {
				at = began
			}
			o.note(a.Node, at, a.Value.text, a.Err)
			if a.Err == nil && !a.IsLate {
				states[a.Node] = a.Value.state
			}
		}
	}
	o.noteAbsences(began, after)
	o.noteRound(began, states, hasFailed)
	o.review()
	o.runChecks(round{began: began, states: states, isLast: isLast, isAfterFault: isAfterFault})
}

// presences says which nodes can be asked.
func (o *Observer) presences() []Presence {
	changing := o.Faults.Changing()
	all := make([]Presence, len(o.Places))
	for i, place := range o.Places {
		if all[i] = PresenceOf(o.Tenant, o.Tenant.Nodes[place]); all[i].Err == nil && changing[place] {
			all[i].Err = errChanging
		}
	}
	return all
}

// nodePanicked is an unattended.Reporter.
func (o *Observer) nodePanicked(err error) {
	o.failOnce(finding.Classify(finding.Violation, err), fmt.Sprintf("a node panicked: %v", err))
}

// panicked fails the test for a panic in one of its functions.
func (o *Observer) panicked(what string, outcome catch.Outcome) {
	text := fmt.Sprintf("%v\n%s", outcome.Panic, stack.Trim(string(outcome.Stack)))
	f := finding.Finding{Kind: finding.Assertion, Identity: finding.Crash("an observation panicked", text)}
	if misuse.Recovered(outcome.Panic) != nil {
		f = finding.Finding{Kind: finding.Unusable}
	}
	o.failOnce(f, what+": "+text)
}

// failOnce is fail for a panic, which each later round would repeat.
func (o *Observer) failOnce(f finding.Finding, text string) {
	o.mu.Lock()
	isFirst := !o.hasPanicked
	o.hasPanicked = true
	o.mu.Unlock()
	if isFirst {
		o.fail(o.at, f, text)
	}
}

// fail fails the test from any goroutine, unless the observation is over. at is the line of the test that the failure is about.
func (o *Observer) fail(at string, f finding.Finding, text string) {
	text = o.recording.NameAddresses("dist: " + o.Name + ": " + text)
	if !o.scope.Isolated { // in the form of t.Error, which would name a line of dist; a trial adds its own
		text = at + ": " + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n    ")
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !o.isOver {
		capture.FailVerbatim(o.t, f.Text(text))
	}
}
