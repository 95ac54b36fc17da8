package execute

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/message"
	"github.com/distkit/dist/internal/text/spelling"
)

// This file executes the steps that wait for a message, and aims them at the points that the search has tried least.

// messages is what an executor knows of the nodes' messages.
type messages struct {
	watcher *message.Watcher
	last    atomic.Pointer[message.Catch] // of the latest step; nil while that waits, or if it has missed
}

// Virtual time is free, but traffic is not, and dist can throttle only its own clients. So a drawn trial has a budget, in
// reads of all watched connections.
const (
	trialTraffic = 6000 // for all its steps
	stepTraffic  = 2000 // during one delay
)

// isTrafficSpent reports whether a simulated trial should leave out the rest of its steps.
func (x *Executor) isTrafficSpent() bool {
	return x.drawn && x.Virtual && x.messages.watcher.Count() > trialTraffic
}

// affordable shortens a drawn duration if the nodes would send too much meanwhile.
func (x *Executor) affordable(d time.Duration) time.Duration {
	const alwaysAffordable = 3 * time.Second
	if x.Lease > 0 && d > x.Lease { // the test has asked for that
		return d
	}
	perRead := time.Since(x.created) / time.Duration(1+x.messages.watcher.Count())
	return min(d, max(alwaysAffordable, (stepTraffic*perRead).Round(time.Millisecond)))
}

// watch shows the connections that the targets dial to the watcher, until stop is called. A simulation has its own record of
// messages, and so watches only for the steps that need it.
func (x *Executor) watch(steps []faultplan.Step) (stop func()) {
	proxy, err := x.Lenient.Proxy()
	if err != nil || x.Virtual && !slices.ContainsFunc(steps, faultplan.Step.IsOnMessages) {
		return nothing
	}
	remove, err := proxy.Watch(fault.Watch{Nodes: x.indexes(x.Targets), Open: x.messages.watcher.Open})
	if err != nil {
		x.Test.Logf("explore: no step can catch a message: %v", err)
		return nothing
	}
	return remove
}

// Passages returns the latest messages of real processes during the steps. It is safe for concurrent use.
func (x *Executor) Passages() []message.Passage { return x.messages.watcher.Passages() }

func (x *Executor) indexes(nodes []string) (indexes []int) {
	for i, n := range x.Lenient.Nodes() {
		if slices.Contains(nodes, n.Name) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// ends returns the sender and the receiver of a catch; "" if that is nil.
func (x *Executor) ends(c *message.Catch) (sender, receiver string) {
	if c == nil {
		return "", ""
	}
	nodes := x.Lenient.Nodes()
	return nodes[c.Link.From].Name, nodes[c.Link.To].Name
}

// notePassedMessages reports the message points that this trial or an earlier one has seen, and returns them.
func (x *Executor) notePassedMessages() []string {
	kinds := slices.DeleteFunc([]string{fault.LateMessage, fault.LostMessage}, func(kind string) bool { return x.able[kind] == nil })
	points := x.messages.watcher.Points()
	for _, kind := range kinds {
		points = slices.AppendSeq(points, maps.Keys(x.Points[point.Anywhere][kind]))
	}
	points = point.Generalize(points)
	for _, kind := range kinds {
		x.journal.update(func(r *Report) { r.Points.Pass(point.Anywhere, kind, points...) })
	}
	return points
}

// aimAtMessages chooses what a step waits for. If no point is known yet, that stays any message.
func (x *Executor) aimAtMessages(s *step) {
	if x.Virtual {
		s.Args.Delay = x.affordable(s.Args.Delay)
		s.Args.Window = x.affordable(s.Args.Window)
	}
	expected := x.notePassedMessages()
	if s.Aim == point.Recovering {
		expected = x.preferQuiet(expected)
	}
	x.journal.update(func(r *Report) {
		if picked := point.Sum(x.Points, r.Points).Pick(x.chance(s), s.Aim, s.Kind, expected); picked != nil {
			s.Args.Message = strings.Join(picked, point.Or)
		}
	})
}

// preferQuiet returns those of some points that the nodes have not passed lately, or else all. Heartbeats and ordinary work would
// spring a trap before a recovery has sent its first message.
func (x *Executor) preferQuiet(points []string) []string {
	since := time.Now().Add(-time.Second)
	quiet := slices.DeleteFunc(slices.Clone(points), func(p string) bool { return x.messages.watcher.HasPassed(p, since) })
	if len(quiet) == 0 {
		return points
	}
	return quiet
}

// noteCatch records the outcome of a step that was aimed. c is nil if it has missed.
func (x *Executor) noteCatch(s *step, c *message.Catch) {
	wasAimed := x.drawn && s.Aim != ""
	hasPoint := c != nil || s.Args.Message != point.AnyMessage
	if !wasAimed || !hasPoint {
		return
	}
	spent := strings.Split(s.Args.Message, point.Or)
	x.journal.update(func(r *Report) {
		if c != nil {
			spent = []string{c.Name()}
			r.Points.Count(point.Anywhere, s.Kind, spent...)
		}
		r.Points.Count(s.Aim, s.Kind, spent...)
		r.Steps[s.index].Aim = ""
		r.Steps[s.index].Args.Message = spent[0]
	})
}

// nearestPoint returns a clause with the point that a saved step may mean, if the nodes have sent nothing like its own.
func (x *Executor) nearestPoint(s *step) string {
	if x.drawn {
		return ""
	}
	points := point.Generalize(x.messages.watcher.Points())
	if slices.ContainsFunc(points, func(p string) bool { return point.Matches(s.Args.Message, p) }) {
		return ""
	}
	if nearest, _ := spelling.Closest(s.Args.Message, points); nearest != "" {
		return fmt.Sprintf("; the nearest message was %q", nearest)
	}
	return ""
}

// arrivalTime is how long a message takes to reach its handler, once it is no longer held.
const arrivalTime = 20 * time.Millisecond

// intercept executes a step that waits for a message of some nodes. It returns when the last that it has held has arrived.
func (x *Executor) intercept(s *step, nodes []string) {
	x.messages.last.Store(nil)
	rule := message.Rule{Args: s.Args, Nodes: x.indexes(nodes), Loses: s.Kind == fault.LostMessage, Random: x.chance(s)}
	trap := x.messages.watcher.Set(x.ctx, rule)
	x.awaitMessage(s, trap)
	c := trap.Caught()
	x.noteCatch(s, c)
	if c == nil {
		trap.Close()
		x.journal.miss(s.index, "never fired"+x.nearestPoint(s))
		return
	}

	op := x.opOf(s, c, nodes)
	defer x.beginOutage(op)(true)
	tracked, _ := x.Lenient.Track(x.lasting, op, trap.Hits) // it fails only once the trial has ended
	x.messages.last.Store(c)
	trap.Proceed()
	s.inject()
	x.Clients.Refill()
	x.endure(max(s.Args.Window, s.Args.Delay))
	trap.Close()
	x.sleep(arrivalTime)
	s.undo()
	x.undo(tracked.Op)
	x.Clients.Refill()
}

// opOf returns the op that stands for a step in the ledger and in the report.
func (x *Executor) opOf(s *step, c *message.Catch, nodes []string) fault.Op {
	sender, receiver := x.ends(c)
	op := fault.Op{Kind: s.Kind, Nodes: []string{sender}, Peers: []string{receiver}, Args: s.Args, Overlay: true}
	op.Args.Message = c.Name()
	if s.Args.Fraction > 0 {
		op.Nodes, op.Peers, op.Both = nodes, x.allNodes(), true
		op.Args.Message = c.Pattern
	}
	return op
}

// A step stops waiting for a message after faultplan.WaitTimeout. In a simulation it waits longer for a known one, which may be periodic,
// as long as that is cheap.
const (
	maxVirtualWait = 70 * time.Second
	maxPassing     = 300 // reads of all connections
)

func (x *Executor) awaitMessage(s *step, trap *message.Trap) {
	w := x.messages.watcher
	began, before := time.Now(), w.Count()
	springsWithin := func(d time.Duration) bool {
		select {
		case <-trap.Sprung():
		case <-x.ctx.Done():
		case <-time.After(d):
			return false
		}
		return true
	}
	if springsWithin(x.paced(faultplan.WaitTimeout)) || !x.Virtual || s.Args.Message == point.AnyMessage {
		return
	}
	defer x.Clients.Doze(shift)()
	for time.Since(began) < maxVirtualWait && w.Count()-before < maxPassing && x.mayBegin() {
		if springsWithin(time.Second) {
			return
		}
	}
}
