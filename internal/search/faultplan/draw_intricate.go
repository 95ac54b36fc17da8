package faultplan

import (
	"cmp"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// intricate draws a trial for the bugs that ordinary episodes miss.
func (d *drawer) intricate() {
	d.services()
	if mayObstruct := d.Actions != nil && len(d.Nodes) > 1; mayObstruct && d.cutOff() != "" && d.flip() {
		for _, i := range d.Perm(len(d.Actions))[:min(len(d.Actions), maxObstructed)] {
			d.episode(func(d *drawer) { d.obstruct(d.Actions[i]) })
		}
		return
	}
	d.shapes = slices.Concat(ordinaryShapes, intricateShapes)
	d.episodes()
	if d.flip() { // the other trials check for wrong state in memory, which a restart would discard
		d.episode((*drawer).aftermath)
	}
}

// intricateShapes take longer than the ordinary shapes, and suit fewer bugs. Their weights put them first in a deck that has
// both.
var intricateShapes = []shape{
	{16, 3, (*drawer).bareQuorum},
	{16, 2, (*drawer).echo},
	{12, 2, (*drawer).relapse},
	{12, 1, (*drawer).stall},
}

// stall stops a disk, or one file on it, while its node keeps running. Whatever the node has acknowledged meanwhile has to
// survive a crash.
func (d *drawer) stall() {
	if d.Kinds[fault.DiskSlow] == nil {
		return
	}
	s := Step{Kind: fault.DiskSlow, Nodes: oneOf(d, d.holder(), d.holder(), d.other(), d.others(), []Target{All}), For: d.ms(200, 700)}
	s.Args = fault.Args{Delay: time.Minute, Syncs: d.flip(), Files: oneOf(d, "", AnyFile)}
	if s.Args.Files != "" { // it may take a while until the node gets to that file
		s.Until.Answers = 20 << d.IntN(3)
	}
	d.add(s)
	next := Step{On: s.Until, After: s.For - d.ms(30, 100), Kind: d.kind(fault.PowerOff, fault.PowerOff, fault.Kill), Nodes: oneOf(d, s.Nodes, []Target{All}), For: d.ms(100, 150)}
	if d.flip() {
		next = Step{After: d.ms(0, 150), Kind: d.outage(), Nodes: d.holder(), Until: d.handover(4)}
	}
	d.add(next)
}

// echo delays the messages to or from a node during an election, until the other nodes have moved on. Unlike a cut, a delay keeps
// the messages spaced apart, so that each can do its harm before the next corrects it.
func (d *drawer) echo() {
	if d.Kinds[fault.Delay] == nil {
		return
	}
	node, election, late := d.other(), d.ms(400, 700), d.ms(1300, 1800)
	from, to := []Target{All}, node
	if d.flip() {
		from, to = to, from
	}
	end := late + election + d.ms(0, 300)
	d.add(Step{Kind: d.outage(), Nodes: d.holder(), For: election}) // comes first, or the node would be too far behind to matter
	d.add(Step{Kind: d.kind(fault.Sever), Nodes: d.holder(), Peers: node, Both: true, For: end})
	d.add(Step{With: true, Kind: fault.Delay, Nodes: from, Peers: to, Args: fault.Args{Delay: time.Duration(late)}, For: end})
	// Without this cut, the node would keep disturbing the others, or learn that it is out of date.
	d.add(Step{After: election - d.ms(20, 80), Kind: d.kind(fault.Cut), Nodes: to, Peers: from, For: end - election})
}

// relapse interrupts a replica that is catching up: it falls behind again, or its source changes, or both. A slow link
// or disk keeps the transfer going until then.
func (d *drawer) relapse() {
	node := d.anyNode() // a node, since a role would move
	behind := Step{Kind: cmp.Or(d.kind(fault.Sever), d.outage()), Nodes: node, Until: Event{Answers: oneOf(d, 20, 70, 120)}, For: d.ms(20, 40)}
	d.add(behind)
	transfer := d.ms(80, 300)
	slow := Step{On: behind.Until, Kind: d.kind(fault.Delay, fault.DiskSlow), Nodes: node, For: transfer + d.ms(30, 60)}
	slow.Args.Delay = time.Duration(d.ms(20, 70))
	d.add(slow)
	if d.flip() {
		d.add(Step{After: transfer, Kind: d.outage(), Nodes: d.holder(), Until: d.handover(oneOf(d, 0, 4, 20))})
		if transfer = 0; d.flip() {
			return
		}
	}
	d.add(Step{After: transfer, Kind: d.kind(fault.Sever, fault.Kill, fault.PowerOff), Nodes: node, Until: Event{Answers: oneOf(d, 0, 0, 20)}, For: d.ms(10, 60)})
}

// bareQuorum exposes data that a single node loses. One replica is unreachable while the other two commit. One of those two
// crashes, and then has to form a quorum with the first replica, because the other is gone.
func (d *drawer) bareQuorum() {
	crasher, witness := d.holder(), []Target{d.center + "+1"}
	if d.flip() {
		crasher, witness = witness, crasher
	}
	away := Step{Kind: d.kind(fault.Sever, fault.Sever, fault.Kill), Nodes: []Target{d.center + "+2"}, Until: Event{Answers: oneOf(d, 4, 8, 20)}, For: d.ms(200, 300)}
	d.add(away)
	crash := Step{Kind: d.kind(fault.PowerOff, fault.PowerOff, fault.Kill), Nodes: crasher, For: d.ms(20, 50)}
	switch disk := d.kind(fault.DiskSlow, fault.DiskSlow, fault.DiskFail); {
	case d.armed() != "" && d.flip():
		crash = d.crashAt(point.Working, crasher)
		crash.On = away.Until
	case disk != "" && d.flip():
		crash.After = d.ms(40, 150)
		d.add(Step{On: away.Until, Kind: disk, Nodes: crasher, For: crash.After + d.ms(10, 30)})
	default:
		crash.On = away.Until
	}
	d.add(crash)
	d.add(Step{Kind: d.outage(), Nodes: witness, Until: d.handover(4), For: d.ms(20, 50)})
}

// aftermath restarts nodes once more at the end of a trial. Damage that the faults have done to their files may show only then.
func (d *drawer) aftermath() {
	d.add(Step{Kind: d.crash(), Nodes: oneOf(d, d.others(), []Target{All}, []Target{All})})
}
