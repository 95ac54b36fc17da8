package faultplan

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// This file has the storms. A deep bug needs several faults, and one of them within a round trip of some event. But a simulated
// round trip takes a millisecond, and a timeout a thousand. A slow network widens every such window, and many overlapping faults
// then hit some.

// stormFaults is the number of faults in a storm.
const stormFaults = 40

// The range of a wave's beat, which is its guess at the system's timeouts.
const (
	minBeat = 100 * time.Millisecond
	maxBeat = 2 * time.Second
)

// A gust draws one step of a storm, without its trigger. The step has no kind if the space lacks what it needs.
type gust struct {
	weight int
	draw   func(d *drawer, beat time.Duration) Step
}

var (
	// plainGusts are cheap, since they need no more work of the clients or the network.
	plainGusts = []gust{
		{3, func(d *drawer, beat time.Duration) Step { return d.lasting(d.crash(), beat) }},
		{2, (*drawer).crashAtPoint},
		{3, func(d *drawer, beat time.Duration) Step { return d.lasting(d.cutOff(), beat) }},
		{2, (*drawer).brokenLink},
		{1, (*drawer).slowLink},
		{1, (*drawer).slowDisk},
		{1, (*drawer).operation},
	}
	// With costlyGusts, a trial takes twice as long, and finds other bugs.
	costlyGusts = []gust{
		{2, func(d *drawer, _ time.Duration) Step { return d.messageStep() }},
		{1, func(d *drawer, beat time.Duration) Step { return d.lasting(oneOf(d, d.harmless...), beat) }},
		{1, (*drawer).wideOutage},
		{1, (*drawer).longOutage},
		{1, (*drawer).backlog},
	}
)

// storm is one wave of plain faults, so the system is never calm.
func (d *drawer) storm() {
	d.episode(func(d *drawer) { d.wave(stormFaults, plainGusts) })
	if d.Lease > maxBeat && d.flip() {
		d.prolong()
	}
}

// mixedStorm has several waves, with all gusts.
func (d *drawer) mixedStorm() {
	const waves = 4
	for range waves {
		d.episode(func(d *drawer) { d.wave(stormFaults/waves, slices.Concat(plainGusts, costlyGusts)) })
	}
}

// wave slows all links down, and meanwhile injects faults, each near the beginning or the end of the one before.
func (d *drawer) wave(faults int, gusts []gust) {
	beat, deck := d.beat(), d.swarm(gusts)
	latency := time.Duration(d.between(beat/20, beat/5))
	d.add(Step{Kind: d.kind(fault.Delay), Nodes: []Target{All}, Args: fault.Args{Delay: latency, Jitter: latency / 2}})
	isSlow := len(d.steps) > d.first

	var last Step
	for range faults {
		if d.role == "" {
			d.center = Target(oneOf(d, d.Nodes...))
		}
		s := d.gust(deck, beat)
		s.On, s.After = d.near(last, beat, latency)
		d.add(s)
		last = s
	}
	if isSlow {
		d.steps[d.first].For = lengthOf(d.steps[d.first+1:])
	}
}

// beat returns a guess at the system's timeouts. The Lease is the best hint, but a system has other timeouts too.
func (d *drawer) beat() time.Duration {
	guess := time.Duration(d.between(minBeat, maxBeat))
	if d.Lease <= 0 || d.Lease > cheapLease {
		return guess
	}
	lease := min(max(d.Lease, minBeat), maxBeat)
	return oneOf(d, guess, lease, lease, lease)
}

// swarm returns a deck that lacks some of the gusts, and has many of others. Many bugs need a run of one kind that no other
// disturbs (Groce et al., "Swarm testing", 2012).
func (d *drawer) swarm(gusts []gust) (deck []gust) {
	for _, g := range gusts {
		deck = append(deck, slices.Repeat([]gust{g}, g.weight*oneOf(d, 0, 1, 1, 3))...)
	}
	return deck
}

// near returns the trigger of a step that follows the last one: soon after its beginning, or just before or after its end.
func (d *drawer) near(last Step, beat, latency time.Duration) (on Event, after Duration) {
	switch gap := d.between(time.Millisecond, beat); d.IntN(4) {
	case 0:
		return Event{}, gap
	case 1:
		return last.Until, max(0, last.For-gap)
	case 2:
		return last.Until, last.For + gap
	}
	return last.Until, last.For + d.ms(0, int(6*latency.Milliseconds())) // a recovery takes a few round trips
}

// gust draws a step from a deck, or else an outage, which each space of a storm has.
func (d *drawer) gust(deck []gust, beat time.Duration) Step {
	if len(deck) > 0 {
		if s := oneOf(d, deck...).draw(d, beat); s.Kind != "" {
			return s
		}
	}
	return d.anyOutage(beat)
}

// someNodes returns one node, most often the holder of the role.
func (d *drawer) someNodes() []Target {
	return oneOf(d, d.holder(), d.holder(), d.other(), d.anyNode())
}

// lasting returns a fault that ends before a timeout of one beat, or soon after it.
func (d *drawer) lasting(kind string, beat time.Duration) Step {
	return Step{Kind: kind, Nodes: d.someNodes(), For: oneOf(d, d.between(10*time.Millisecond, beat), d.between(beat, 3*beat))}
}

// crashAtPoint interrupts a node's work. A crash at a random virtual time nearly always finds it idle.
func (d *drawer) crashAtPoint(beat time.Duration) Step {
	s := d.lasting(d.armed(), beat)
	s.Aim = point.Working
	return s
}

func (d *drawer) anyOutage(beat time.Duration) Step {
	return d.lasting(d.kind(outageKinds...), beat)
}

// peerOf returns a node for the other end of a link from t; All if there is no other. Only the executor knows whether that node
// holds a role that t refers to.
func (d *drawer) peerOf(t Target) []Target {
	own := d.plain(t)
	others := slices.DeleteFunc(targets(d.Nodes), func(node Target) bool { return node == own })
	if len(others) == 0 {
		return []Target{All}
	}
	return []Target{oneOf(d, others...)}
}

// brokenLink breaks the link to one peer, perhaps in only one direction.
func (d *drawer) brokenLink(beat time.Duration) Step {
	s := d.lasting(d.kind(fault.Sever, fault.Cut), beat)
	s.Peers, s.Both = d.peerOf(s.Nodes[0]), d.flip()
	return s
}

func (d *drawer) slowLink(beat time.Duration) Step {
	s := d.lasting(d.kind(fault.Delay), beat)
	s.Peers, s.Both = oneOf(d, d.peerOf(s.Nodes[0]), []Target{All}), true
	s.Args.Delay = time.Duration(d.between(5*time.Millisecond, beat))
	return s
}

func (d *drawer) slowDisk(beat time.Duration) Step {
	s := d.lasting(d.kind(fault.DiskSlow), beat)
	s.Args.Delay = time.Duration(d.between(5*time.Millisecond, beat))
	return s
}

func (d *drawer) operation(time.Duration) Step {
	if d.Actions == nil {
		return Step{}
	}
	return d.action()
}

func (d *drawer) wideOutage(beat time.Duration) Step {
	s := d.anyOutage(beat)
	s.Nodes = oneOf(d, d.others(), []Target{All})
	return s
}

// longOutage assumes nothing about the system's timeouts.
func (d *drawer) longOutage(beat time.Duration) Step {
	s := d.anyOutage(beat)
	s.For = d.outageLength()
	return s
}

// backlog keeps a node away for many writes, which the lean clients of a storm would not make by themselves. Logs then overflow,
// and snapshots are sent.
func (d *drawer) backlog(beat time.Duration) Step {
	s := d.anyOutage(beat)
	s.Nodes, s.Until.Answers = d.other(), oneOf(d, 20, 50)
	return s
}
