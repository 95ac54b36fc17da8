package faultplan

import (
	"slices"

	"github.com/distkit/dist/internal/fault"
)

// shapes are the kinds of episode. Each is a situation that any replicated store has code for. Many bugs
// need two or three faults in a certain order, which independent draws almost never give.
var shapes = []struct {
	weight int
	draw   func(*drawer)
}{
	{2, (*drawer).single},
	{2, (*drawer).lag},
	{3, (*drawer).failover},
	{2, (*drawer).election},
	{2, (*drawer).blackout},
	{3, (*drawer).crashPoint},
	{1, (*drawer).flap},
}

func (d *drawer) shape() func(*drawer) {
	for {
		const most = 3
		if s := oneOf(d, shapes...); d.IntN(most) < s.weight {
			return s.draw
		}
	}
}

func (d *drawer) crash() string { return d.kind(fault.Kill, fault.PowerOff, fault.Stop) }

// cutOff returns a kind that takes a node away and keeps its memory.
func (d *drawer) cutOff() string {
	return d.kind(fault.Sever, fault.Sever, fault.Cut, fault.Pause, fault.Isolate, fault.Partition)
}

func (d *drawer) outage() string {
	if d.chance(0.6) {
		return d.cutOff()
	}
	return d.crash()
}

// single is any one fault. It is the only shape that has all kinds.
func (d *drawer) single() {
	s := Step{Kind: oneOf(d, d.harmless...), Nodes: d.anyNode(), For: d.ms(50, 600)}
	if OnLinks(s.Kind) {
		switch d.IntN(4) {
		case 0: // outbound
			s.Peers = []Target{All}
		case 1: // inbound
			s.Nodes, s.Peers = []Target{All}, s.Nodes
		case 2: // one link, which leaves a bridge
			s.Peers, s.Both = []Target{s.Nodes[0] + "+1"}, true
		}
	}
	d.add(s)
}

// lag has a replica miss a little or a lot, so that it catches up from the log or from a snapshot.
func (d *drawer) lag() {
	d.add(Step{Kind: d.outage(), Nodes: d.other(), Until: Event{Answers: 25 << d.IntN(6)}})
}

// failover cuts the holder off until its successor has served, and may crash one of them when it returns.
func (d *drawer) failover() {
	lasts := Step{Nodes: d.holder(), Until: d.handover(4 << d.IntN(5)), For: oneOf(d, 0, d.ms(0, 400))}
	if d.chance(0.5) { // it may think that its lease has not expired
		lasts.Kind = d.kind(fault.ClockStep, fault.ClockRate)
		d.add(lasts)
	}
	lasts.Kind = d.cutOff()
	d.add(lasts)
	switch d.IntN(3) {
	case 0: // it has had to take back what it had not committed
		d.add(Step{Healed: true, After: d.ms(50, 300), Kind: d.crash(), Nodes: d.former(), For: d.ms(0, 50)})
	case 1: // it stands for election with what it had not committed
		d.add(Step{On: d.handover(2 << d.IntN(4)), Kind: d.outage(), Nodes: d.holder(), Until: d.handover(0), For: d.ms(0, 200)})
	}
}

// election ends the holder. Slow links stretch the election and the successor's first moments, in which
// the successor may be cut off while its voters restart.
func (d *drawer) election() {
	d.add(Step{Kind: d.kind(fault.Delay), Nodes: []Target{All}, Until: d.handover(0), For: d.ms(100, 300)})
	d.add(Step{After: d.ms(0, 150), Kind: d.crash(), Nodes: d.holder(), Until: d.handover(0), For: d.ms(10, 50)})
	if d.chance(0.5) {
		d.add(Step{On: d.handover(0), Kind: d.cutOff(), Nodes: d.holder(), Until: d.handover(10), For: d.ms(0, 200)})
		d.add(Step{Kind: d.crash(), Nodes: d.others(), For: d.ms(0, 50)})
	}
}

// blackout crashes all nodes, perhaps just after their disks have failed, and varies who is back first.
func (d *drawer) blackout() {
	kind, after := d.kind(fault.PowerOff, fault.PowerOff, fault.PowerOff, fault.Kill), Duration(0)
	if failure := d.kind(fault.DiskFail, fault.DiskFail, fault.DiskFull); failure != "" && d.chance(0.4) {
		after = d.ms(20, 100)
		d.add(Step{Kind: failure, Nodes: []Target{All}, For: after + d.ms(30, 60)})
	}
	if d.chance(0.5) {
		d.add(Step{After: after, Kind: kind, Nodes: []Target{All}, For: d.ms(0, 100)})
		return
	}
	d.add(Step{After: after, Kind: kind, Nodes: d.holder(), Until: d.handover(0), For: d.ms(0, 100)})
	d.add(Step{Kind: kind, Nodes: d.others(), For: d.ms(0, 100)})
}

// crashPoint crashes nodes at a file operation or a failpoint. After an outage, that may be one of an
// election, a recovery or a state transfer.
func (d *drawer) crashPoint() {
	kind := d.kind(fault.KillAt, fault.PowerOffAt, fault.PowerOffAt, fault.Failpoint)
	if kind == "" {
		return
	}
	if d.chance(0.4) {
		d.add(Step{Kind: d.outage(), Nodes: d.anyNode(), For: d.ms(50, 400)})
	}
	d.add(Step{Kind: kind, Nodes: oneOf(d, d.anyNode(), d.others(), []Target{All}), For: d.ms(0, 100)})
}

// flap breaks the holder's connections while requests are in flight, too briefly for an election.
func (d *drawer) flap() {
	d.add(Step{Kind: d.kind(fault.Sever, fault.Reset), Nodes: d.holder(), Peers: []Target{All}, For: d.ms(10, 60)})
}

// damage makes a trial that destroys data of a minority, after at most one other episode there. It
// reports whether the cluster has a minority that it can be done to.
func (d *drawer) damage() bool {
	kind := oneOf(d, d.harmful...)
	able := slices.DeleteFunc(slices.Clone(d.Kinds[kind]), func(node string) bool { return d.Minority(node) == 0 })
	if len(able) == 0 {
		return false
	}
	node := oneOf(d, able...)
	group := slices.DeleteFunc(d.group(node), func(n string) bool { return !slices.Contains(able, n) })
	d.Shuffle(len(group), func(i, j int) { group[i], group[j] = group[j], group[i] })
	d.expendable = group[:min(len(group), d.Minority(node))]
	if d.harmless != nil && d.chance(0.3) {
		d.episode((*drawer).single)
	}
	// It comes last: a later state transfer would repair the node before anybody has looked.
	for range 1 + d.IntN(len(d.expendable)) {
		d.episode(func(d *drawer) { d.add(Step{Kind: kind}) })
		d.steps[len(d.steps)-1].After += d.ms(0, 500)
	}
	return true
}
