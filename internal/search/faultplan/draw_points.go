package faultplan

import (
	"cmp"
	"math/rand/v2"
	"strings"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// This file has the episodes that bring about a situation, such as an election, and let the executor choose the crash point
// within it.

var situations = []point.Situation{point.Working, point.Recovering, point.Electing, point.CatchingUp}

// RareCrash returns a step to append to those of Draw, if the seed has one. It crashes nodes in code that runs only after some fault,
// such as the expiry of a lease. The other steps wait too briefly for such a point, and at the wrong time.
//
// Only half of the trials have one, since some bugs need a node that never restarts. A plain go test has none, so its trials stay the same.
func RareCrash(seed uint64, space Space, tried point.Table) (_ Step, ok bool) {
	d := &drawer{Space: space, Rand: rand.New(rand.NewPCG(seed, 0))}
	if theme := namedTheme(seed, space); theme == nil || !theme.broad || d.flip() {
		return Step{}, false
	}
	kind := d.kind(fault.KillAt, fault.PowerOffAt)
	rare := strings.Join(tried.PickRare(d.Rand, kind), point.Or)
	if !point.HasCode(rare) { // as with real processes, and with the origins of earlier releases
		return Step{}, false
	}
	d.add(Step{Kind: kind, Aim: point.Anywhere, Nodes: []Target{All}, Args: fault.Args{Point: rare, At: 1}, For: d.ms(20, 50)})
	s := d.steps[0]
	s.Then, s.Throughout = false, true
	s.Reorder = false // the disk would reorder for all other steps, even if this one never fired and left the plan
	return s, true
}

// tour draws a trial that consists only of such episodes, and a final restart.
func (d *drawer) tour() {
	for _, i := range d.Perm(len(d.Actions))[:min(len(d.Actions), 3)] {
		d.episode(func(d *drawer) { d.crashDuringAction(d.Actions[i]) })
	}
	for _, i := range d.Perm(len(situations)) {
		d.episode(func(d *drawer) { d.crashDuring(situations[i]) })
	}
	d.episode((*drawer).aftermath)
}

// crashPoints crashes nodes at a file operation or a failpoint, or fails their disks: during their ordinary work, an
// election, a recovery or a state transfer.
func (d *drawer) crashPoints() { d.crashDuring(oneOf(d, situations...)) }

func (d *drawer) crashDuring(situation point.Situation) {
	if d.armed() == "" && d.Kinds[fault.DiskFail] == nil {
		return
	}
	switch {
	case situation == point.Recovering:
		// Crash all nodes: replicas would make up for data that only one of them loses.
		nodes := []Target{All}
		first := Step{Kind: d.crash(), Nodes: nodes, For: d.ms(20, 40)}
		if d.Kinds[fault.PowerOffAt] != nil && d.flip() { // which may leave a torn write to recover from
			d.add(Step{Kind: fault.PowerOffAt, Nodes: d.others(), Args: fault.Args{Syncs: true, At: 1}, For: first.For})
			first.After = d.ms(5, 10)
		}
		d.add(first)
		for range 2 + d.IntN(3) {
			d.add(d.crashAt(situation, nodes))
		}
	case situation == point.Working || len(d.Nodes) == 1:
		d.crashEach(point.Working, []Target{All}, []Target{d.center, d.center + "+1", d.center + "+2"}[:min(len(d.Nodes), 3)])
	case situation == point.Electing:
		d.add(Step{Kind: d.outage(), Nodes: d.holder(), Until: d.handover(0)})
		d.crashEach(situation, d.others(), []Target{d.center + "+1", d.center + "+2"}[:min(len(d.Nodes)-1, 2)])
		d.add(d.crashAt(situation, d.others())) // the election continues from the state that those crashes have left
	default:
		// Unlike a restart, a sever adds no points of its own, and unlike a cut it delivers nothing afterwards.
		lag := Step{Healed: true, Kind: cmp.Or(d.kind(fault.Sever), d.outage()), Nodes: d.other(), For: d.ms(20, 40)}
		lag.Until.Answers = oneOf(d, 20, 20, 70)
		for range 1 + 40/lag.Until.Answers {
			d.add(lag)
			s := d.crashAt(situation, lag.Nodes)
			s.On = lag.Until
			d.add(s)
		}
	}
}

// crashDuringAction reaches the points that only an action passes, such as the points of a compaction.
func (d *drawer) crashDuringAction(name string) {
	action := d.action()
	action.Action, action.With, action.After, action.Rounds = name, true, d.ms(20, 40), 0
	d.add(d.crashAt(point.Maintaining, action.Nodes))
	d.add(action)
}

// crashEach crashes nodes either in one step for all, and so mostly at one point, or in a separate step for each.
func (d *drawer) crashEach(situation point.Situation, all, each []Target) {
	if d.flip() {
		each = all
	}
	for i, node := range each {
		s := d.crashAt(situation, []Target{node})
		s.With = i > 0
		if d.Kinds[fault.DiskFail] != nil && (s.Kind == "" || d.flip()) {
			s.Kind, s.Aim, s.Args, s.Until = fault.DiskFail, "", d.args(fault.DiskFail), Event{Answers: 30}
			s.Args.Files = AnyFile
		}
		d.add(s)
	}
}

// crashAt returns a step that crashes nodes at a point in a situation. It keeps them down long enough that another step can be
// armed for their recovery.
func (d *drawer) crashAt(situation point.Situation, nodes []Target) Step {
	return Step{Kind: d.kind(fault.KillAt, fault.PowerOffAt, fault.Failpoint), Aim: situation, Nodes: nodes, For: d.ms(20, 50)}
}
