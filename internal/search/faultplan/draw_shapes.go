package faultplan

import (
	"cmp"
	"slices"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// A shape is a kind of episode: a situation that any replicated store has code for. Many bugs
// need two or three faults in a certain order, which independent draws almost never give.
type shape struct {
	weight float64
	nodes  int // the minimum number of nodes
	draw   func(*drawer)
}

var ordinaryShapes = []shape{
	{6, 2, (*drawer).failover},
	{4, 1, (*drawer).blackout},
	{3, 2, (*drawer).election},
	{3, 1, (*drawer).crashPoints},
	{2, 1, (*drawer).crashLoop},
	{2, 2, (*drawer).flap},
	{3, 1, (*drawer).mixed},
}

// shape deals the next shape. None is repeated before all have been dealt, so that the first few trials of a search already cover
// most shapes.
func (d *drawer) shape() func(*drawer) {
	if len(d.deck) == 0 {
		keys := make([]float64, len(d.shapes))
		for i, s := range d.shapes {
			if len(d.Nodes) >= s.nodes {
				d.deck, keys[i] = append(d.deck, i), d.ExpFloat64()/s.weight
			}
		}
		slices.SortFunc(d.deck, func(a, b int) int { return cmp.Compare(keys[a], keys[b]) })
	}
	next := d.deck[0]
	d.deck = d.deck[1:]
	return d.shapes[next].draw
}

var (
	crashes = []string{fault.Kill, fault.PowerOff, fault.Stop, fault.Move}
	// cutOffs are the kinds that make a node unreachable, but preserve its memory. A kind that is repeated is drawn more often.
	cutOffs = []string{fault.Sever, fault.Sever, fault.Sever, fault.Cut, fault.Pause, fault.Isolate, fault.Partition}

	outageKinds = slices.Concat(cutOffs, crashes)
)

func (d *drawer) crash() string { return d.kind(crashes...) }

func (d *drawer) armed() string {
	return d.kind(fault.KillAt, fault.PowerOffAt, fault.PowerOffAt, fault.Failpoint)
}

func (d *drawer) cutOff() string { return d.kind(cutOffs...) }

func (d *drawer) outage() string {
	if d.flip() {
		return d.cutOff()
	}
	return d.crash()
}

// slowLinks stretches the round trips of an election, and of a new holder's first moments, so that faults and clients can hit
// them.
func (d *drawer) slowLinks(more Duration) {
	d.add(Step{Kind: d.kind(fault.Delay), Nodes: []Target{All}, Until: d.handover(0), For: more + d.ms(100, 200)})
}

// outlast returns usual or, occasionally, a duration that is longer than a system's internal timeouts.
func (d *drawer) outlast(usual Duration) Duration {
	const odds = 12 // such an outage costs as much as the rest of its trial
	if d.IntN(odds) > 0 {
		return usual
	}
	return d.between(2*time.Second, d.longestOutage())
}

// lag makes a replica miss a few or many writes, so that it catches up from the log or from a snapshot. The replica may crash
// while it catches up.
func (d *drawer) lag() { d.lagBy(oneOf(d, d.crash(), d.outage()), oneOf(d, 25, 50, 150, 200)) }

// longLag makes a replica miss more writes than the log retains, where the test cannot configure the log's length: etcd keeps
// 5,000 entries for a slow follower. After a sever, the snapshot reaches a process that has clients and caches.
func (d *drawer) longLag() {
	d.episode(func(d *drawer) {
		d.lagBy(cmp.Or(d.kind(fault.Sever, fault.Sever, fault.Kill), d.crash()), oneOf(d, 1200, 6000, 6000))
	})
}

func (d *drawer) lagBy(kind string, answers int) {
	s := Step{Kind: kind, Nodes: d.other(), Until: Event{Answers: answers}, For: d.ms(10, 20)}
	d.add(s)
	if s.Kind != "" && d.flip() {
		d.add(Step{On: s.Until, Kind: d.armed(), Aim: point.CatchingUp, Nodes: s.Nodes, For: d.ms(0, 50)})
	}
}

// failover cuts the role's holder off until it has a successor. It may then cut the successor off as the first holder returns, so
// that logs of several terms meet. The nodes may restart afterwards.
func (d *drawer) failover() {
	rounds := oneOf(d, 1, 2, 2, 2, 3, 4)
	if clock := d.kind(fault.ClockStep, fault.ClockStep, fault.ClockRate); clock != "" && d.flip() {
		// The holder may think that its lease has not expired.
		d.add(Step{Kind: clock, Nodes: d.holder(), Until: d.handover(16), For: d.ms(150, 200)})
		rounds = 1
	}
	if rounds > 2 || d.flip() {
		d.slowLinks(Duration(rounds-1) * d.ms(300, 500))
	}
	var on Event
	for round := 1; round <= rounds; round++ {
		s := Step{On: on, After: d.ms(0, 60), Kind: d.cutOff(), Nodes: d.holder(), Until: d.handover(oneOf(d, 0, 1, 2, 4)), For: d.ms(20, 50)}
		if round > 1 {
			s.Kind, s.After = oneOf(d, s.Kind, d.outage()), 0
		} else if (s.Kind == fault.Sever || s.Kind == fault.Cut) && d.flip() { // requests still reach it
			s.Peers = []Target{All}
		}
		if rounds > 2 { // figure 8 of the Raft paper: each leader is gone before it has replicated much
			s.Until.Answers /= 4
		}
		if round == rounds {
			s.Until, s.For = d.handover(2<<d.IntN(4)), d.outlast(d.ms(20, 150))
		}
		on = s.Until
		d.add(s)
	}
	if d.flip() { // the nodes have had to roll back entries that were not committed
		d.add(Step{Healed: true, After: d.ms(50, 250), Kind: d.crash(), Nodes: oneOf(d, d.former(), []Target{All}), For: d.ms(0, 50)})
	}
}

// election crashes the role's holder while links are slow. Its successor is cut off at once, while the voters restart.
func (d *drawer) election() {
	d.slowLinks(0)
	d.add(Step{After: d.ms(60, 150), Kind: d.crash(), Nodes: d.holder(), Until: d.handover(0), For: d.ms(5, 20)})
	d.add(Step{On: d.handover(0), Kind: d.cutOff(), Nodes: d.holder(), Until: d.handover(4), For: d.ms(0, 100)})
	d.add(Step{With: true, Kind: d.crash(), Nodes: d.others(), For: d.ms(20, 100)})
}

// blackout crashes all nodes, perhaps in the middle of a write or just after their disks have failed, and varies which node comes
// back last.
func (d *drawer) blackout() {
	kind := d.kind(fault.PowerOff, fault.PowerOff, fault.PowerOff, fault.PowerOff, fault.PowerOff, fault.Kill)
	var after Duration
	switch failure := d.kind(fault.DiskFail, fault.DiskFail, fault.DiskFull); {
	case failure != "" && d.flip():
		after = d.ms(30, 100)
		s := Step{Kind: failure, Nodes: []Target{All}, For: after + d.ms(30, 60)}
		if failure == fault.DiskFail { // the errors that are most easily overlooked
			s.Args = fault.Args{Errno: syscall.EIO, Syncs: true}
		}
		d.add(s)
	case d.flip():
		d.add(Step{Kind: d.kind(fault.PowerOffAt), Nodes: oneOf(d, d.holder(), d.others()), Args: fault.Args{Syncs: true, At: 1 + d.Int64N(3)}, For: d.ms(50, 100)})
	case len(d.Nodes) > 1:
		d.slowLinks(0)
	}
	if len(d.Nodes) == 1 {
		d.add(Step{After: after, Kind: kind, Nodes: []Target{All}, For: d.ms(0, 50)})
		return
	}
	last := oneOf(d, d.holder(), d.holder(), d.holder(), d.other())
	d.add(Step{After: after, Kind: kind, Nodes: last, Until: d.handover(0), For: d.ms(20, 100)})
	d.add(Step{With: true, Kind: kind, Nodes: []Target{"not " + last[0]}, For: d.ms(0, 50)})
}

// crashLoop crashes busy nodes again and again: a recovery may go wrong only once in many times.
func (d *drawer) crashLoop() {
	s := Step{Healed: true, Kind: d.crash(), Nodes: oneOf(d, d.others(), []Target{All})}
	if torn := d.kind(fault.PowerOffAt); torn != "" && d.flip() { // between a write and its sync
		s.Kind, s.Args = torn, fault.Args{Syncs: true, At: 1 + d.Int64N(3)}
	}
	for range 2 + d.IntN(3) {
		s.On.Answers = 4 << d.IntN(4)
		d.add(s)
	}
}

// flap breaks the holder's connections while requests are in flight, too briefly for an election.
func (d *drawer) flap() {
	d.add(Step{Kind: d.kind(fault.Sever, fault.Reset), Nodes: d.holder(), Peers: []Target{All}, For: d.ms(10, 40)})
}

// damage draws a trial that destroys data on a minority of nodes.
func (d *drawer) damage() {
	d.Actions = nil // an action may hit any node
	kind := oneOf(d, d.harmful...)
	able := slices.DeleteFunc(slices.Clone(d.Kinds[kind]), func(node string) bool { return d.Minority(node) == 0 })
	if len(able) == 0 {
		return
	}
	node := oneOf(d, able...)
	group := slices.DeleteFunc(d.group(node), func(n string) bool { return !slices.Contains(able, n) })
	d.Shuffle(len(group), func(i, j int) { group[i], group[j] = group[j], group[i] })
	targets := group[:min(len(group), d.Minority(node))]
	// No other fault follows: a state transfer would repair the node before any client has read from it.
	rounds := len(targets)
	if kind == fault.FlipBits { // a node notices most flips, and they are then flipped back
		rounds *= 2 + d.IntN(5)
	}
	for round := range rounds {
		target := targets[round%len(targets)]
		d.episode(func(d *drawer) {
			if slices.Contains(d.Kinds[fault.Stop], target) && d.flip() { // a node trusts its files more after a clean stop
				d.add(Step{Kind: fault.Stop, Nodes: []Target{Target(target)}, For: d.ms(20, 40)})
			}
			d.add(Step{Kind: kind, Nodes: []Target{Target(target)}})
		})
		first := &d.steps[d.first]
		if first.On, first.After = (Event{}), 0; round == 0 && d.Clients {
			first.On.Answers = 30 << d.IntN(4)
		}
	}
}
