package faultplan

import (
	"time"

	"github.com/distkit/dist/internal/fault"
)

// mixed draws an episode without a shape, and is the only one that has faults of every kind. Each step begins together with the
// previous step, during it, as it ends, or once all earlier steps have healed.
func (d *drawer) mixed() {
	var last Step
	for range 2 + d.IntN(3) {
		s := d.anyStep()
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
	lasting := d.flip()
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
	if s.Kind == fault.Delay && d.flip() { // longer than a timeout, so that answers are out of date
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
