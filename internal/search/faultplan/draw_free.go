package faultplan

import (
	"time"

	"github.com/distkit/dist/internal/fault"
)

// freeShare is the share of ordinary trials that have no shape. Shapes favor the bugs that their author has thought of.
const freeShare = 0.3

// free draws a whole trial without a shape.
func (d *drawer) free() { d.combine(4 + d.IntN(5)) }

// mixed draws an episode without a shape.
func (d *drawer) mixed() { d.combine(1 + d.IntN(3)) }

// combine adds faults and actions of any kind and target. Each step begins together with the previous step, during it, as it
// ends, or once all earlier steps have healed.
func (d *drawer) combine(steps int) {
	var last Step
	for range steps {
		s := d.anyStep()
		if d.Actions != nil && d.expendable == nil && d.chance(0.25) {
			s = d.action()
		}
		if last.Nodes != nil && s.Peers == nil && s.Until.New == "" && d.chance(0.25) { // pile several faults on one node
			s.Nodes = last.Nodes
		}
		switch d.IntN(8) {
		case 0:
			s.With = true
		case 1, 2:
			s.After = d.ms(0, 200)
		case 3, 4, 5:
			s.On, s.After = last.Until, max(0, last.For+d.ms(0, 60)-d.ms(0, 30))
		default:
			s.Healed, s.On.Answers = true, oneOf(d, 0, 2, 8, 32)
		}
		d.add(s)
		last = s
	}
}

// anyStep returns a step with a random fault and duration.
func (d *drawer) anyStep() Step {
	s := Step{Kind: oneOf(d, d.harmless...), For: d.ms(10, 60)}
	if kind := d.outage(); kind != "" && d.chance(0.4) { // little happens while all nodes are reachable
		s.Kind = kind
	}
	lasting := d.chance(0.6)
	switch d.IntN(8) {
	case 0, 1, 2:
		if s.Nodes = d.holder(); lasting && len(d.Nodes) > 1 && TakesAway(s.Kind) {
			s.Until, lasting = d.handover(oneOf(d, 0, 1, 4, 16, 64)), false
		}
	case 3, 4, 5:
		if s.Nodes = oneOf(d, d.other(), d.other(), d.former()); lasting && len(d.Nodes) > 1 {
			s.Until.Answers, lasting = oneOf(d, 4, 16, 64), false
		}
	default:
		s.Nodes = oneOf(d, d.others(), []Target{All})
	}
	if lasting {
		s.For = d.outlast(d.ms(200, 600))
	}
	if s.Kind == fault.Delay && d.chance(0.5) { // longer than a timeout, so that answers are out of date
		s.Args.Delay = time.Duration(d.ms(100, 800))
		s.For += 2 * Duration(s.Args.Delay)
	}
	if OnLinks(s.Kind) {
		switch d.IntN(6) {
		case 0: // outbound
			s.Peers = []Target{All}
		case 1: // inbound
			s.Nodes, s.Peers = []Target{All}, s.Nodes
		case 2: // one link, which leaves a bridge
			s.Nodes, s.Peers, s.Both, s.Until.New = d.other(), oneOf(d, d.holder(), d.holder(), d.other()), true, ""
		}
	}
	return s
}
