package cluster

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/events"
	"github.com/distkit/dist/runtime/wire"
)

// record hands on an event of the cluster.
func (c *cluster) record(e events.Event) {
	e.Cluster = c.id
	if test := c.test.Load(); test != nil {
		e.Test = *test
	}
	c.events.Add(e)
}

// recordDone is record for what has come to an end, with an error or without.
func (c *cluster) recordDone(e events.Event, began time.Time, err error) {
	c.record(Done(c.events, e, began, err))
}

// Done completes the event of what has come to an end, with an error or without.
func Done(r *events.Recorder, e events.Event, began time.Time, err error) events.Event {
	e.At, e.Dur, e.Outcome = r.Since(began), time.Since(began), events.OK
	if err != nil {
		e.Outcome, e.Error = outcome(err), err.Error()
	}
	return e
}

// outcome is how what has failed with an error is said to have ended.
func outcome(err error) string {
	if _, ok := errors.AsType[*LostError](err); ok {
		return events.Lost
	}
	if _, ok := errors.AsType[*wire.PanicError](err); ok {
		return events.Panic
	}
	if _, ok := errors.AsType[*wire.RemoteError](err); ok {
		return events.Error
	}
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		return events.Ended
	}
	return events.Error
}

// recordStart tells of a process that has become a node, or that was to.
func (b *runsBinary) recordStart(s *spare, err error) {
	if len(s.served) > 0 && err == nil {
		return
	}
	took := time.Since(s.began)
	if s.isReady() {
		took = s.answered.Sub(s.began)
	}
	var p engine.Node
	select {
	case <-s.spawned:
		p = s.process
	default: // ctx has ended first
	}
	b.n.recordStart(p, s.began, took, err)
}

// recordStart tells of a process that has become the node, or that was to.
func (n *node) recordStart(p engine.Node, began time.Time, took time.Duration, err error) {
	if n.c.events == nil {
		return
	}
	e := events.Event{Kind: events.Start, At: n.c.events.Since(began), Dur: took, Node: n.name, Outcome: events.OK}
	if n.group.Program != nil {
		e.What = n.group.Program.Name
	}
	if p != nil {
		e.PID = p.PID()
	}
	if err != nil {
		f := diagnostics.Failure{Err: err}
		if e, ok := errors.AsType[*engine.Error](err); ok {
			f = e.Failure
		}
		e.Outcome, e.Error = events.Error, diagnostics.Diagnose(f).Line("")
		if c, ok := n.crashOf(n.newest()); ok && f.Exit != nil {
			e.Error = c.Reason()
		}
	}
	for _, port := range n.group.Ports {
		e.Addrs = append(e.Addrs, port+"="+n.addr(port))
		if l := n.listen(port); l != n.addr(port) {
			e.Addrs = append(e.Addrs, port+"="+l)
		}
	}
	n.c.record(e)
}

// ended is told when a process has ended, just before anybody else.
func (i *inbox) ended(p engine.Node) {
	if b := i.node.Load(); b != nil {
		b.n.recordExit(p)
	}
}

func (n *node) recordExit(p engine.Node) {
	n.explainTrigger(p) // which may not count as gone yet
	exit := p.Exit()
	e := events.Event{Kind: events.Exit, Node: n.name, PID: p.PID(), Text: exit.String(), Outcome: events.Crashed, Reason: n.asked()}
	switch {
	case exit.Signal == "" && exit.Code == 0:
		e.Outcome = events.OK
	case e.Reason != "" && (exit.Signal != "" || n.group.Program != nil): // programs have statuses of their own for that
		e.Outcome = events.Killed
	}
	n.c.record(e)
}

// longCall is how long a call lasts before it is told that it has begun.
const longCall = 100 * time.Millisecond

// watchCalls sees to it that long calls are told of. While none is made nothing
// happens.
func (c *cluster) watchCalls() {
	if c.events != nil && !c.watching.Load() && c.watching.CompareAndSwap(false, true) {
		time.AfterFunc(longCall, func() {
			c.watching.Store(false)
			if c.recordPending(longCall) {
				c.watchCalls()
			}
		})
	}
}

// recordPending tells of calls that have been going on for a time, and reports
// whether there are others.
func (c *cluster) recordPending(least time.Duration) (others bool) {
	c.mu.Lock()
	nodes := c.nodes
	c.mu.Unlock()
	r := c.events
	for _, n := range nodes {
		b, ok := n.run.(*runsBinary)
		if !ok {
			continue
		}
		n.mu.Lock()
		for p := range b.pending {
			switch {
			case p.method == "" || p.id != 0:
			case time.Since(p.Since) < least:
				others = true
			default:
				p.id = r.ID()
				e := events.Event{Kind: events.Call, At: r.Since(p.Since), ID: p.id, Node: n.name, What: shortName(p.method)}
				e.In, _ = c.k.show(p, nil)
				c.record(e)
			}
		}
		n.mu.Unlock()
	}
	return others
}

// RecordPending tells of the calls that have not returned.
func (l *Hold) RecordPending() { l.c.recordPending(0) }

// recordCall tells of a call that has returned.
func (b *runsBinary) recordCall(p *Pending, result []byte, err error) {
	if p.method == "" || b.n.c.events == nil {
		return
	}
	e := events.Event{Kind: events.CallDone, Node: b.n.name, What: shortName(p.method), Bytes: len(p.body) + len(result)}
	e.In, e.Out = b.n.c.k.show(p, result)
	b.n.mu.Lock()
	e.ID = p.id
	b.n.mu.Unlock()
	if lost, ok := errors.AsType[*LostError](err); ok && lost.Diagnosis != nil {
		e.Code = string(lost.Diagnosis.Code)
	}
	b.n.c.recordDone(e, p.Since, err)
}

func (k *Keeper) show(p *Pending, result []byte) (in, out string) {
	if k.Show == nil {
		return "", ""
	}
	return k.Show(p.method, p.body, result)
}

// functionOf is the name of the user's function that a method stands for; "" for
// one of ours.
func functionOf(method string) string {
	name, ok := strings.CutPrefix(method, MethodFunc)
	if !ok {
		return ""
	}
	return name
}
