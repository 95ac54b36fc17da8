package faultplan

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
)

func isNotPreemption(s Step) bool { return s.Kind != fault.Preempt }

// races draws a trial of preemptions. Most such trials consist of several straggle episodes: an outage tries only one site of
// each goroutine, and takes little CPU time compared with starting a cluster.
func (d *drawer) races() {
	shape, episodes := (*drawer).interleave, 1
	if d.cutOff() != "" || d.crash() != "" || d.Actions != nil {
		switch n := d.IntN(10); {
		case n < 6:
			shape, episodes = (*drawer).straggle, 6
		case n < 7:
			shape, episodes = (*drawer).ambush, 3
		}
	}
	for range episodes {
		d.episode(shape)
	}
	// The nodes may never reach a default site, and the trial would then have tested nothing.
	if d.DefaultSites && !slices.ContainsFunc(d.steps, isNotPreemption) {
		d.episode(func(d *drawer) { d.add(d.upheaval()) })
	}
}

// upheaval returns a step after which a node's view of the cluster is out of date.
func (d *drawer) upheaval() Step {
	s := Step{Kind: d.cutOff(), Nodes: d.holder(), Until: d.handover(2 << d.IntN(4)), For: d.ms(20, 150)}
	switch n := d.IntN(15); {
	case d.Actions != nil && (n >= 13 || s.Kind == "" && d.crash() == ""):
		return d.action()
	case len(d.Nodes) == 1:
		return Step{Kind: d.crash(), Nodes: d.holder(), After: d.ms(10, 50), For: d.ms(0, 50)}
	case n < 2 || s.Kind == "":
		s.Kind, s.After = d.crash(), d.ms(0, 30)
	case n == 2: // a replica falls behind and catches up
		return Step{Kind: d.outage(), Nodes: d.other(), Until: Event{Answers: 25}, For: d.ms(10, 20)}
	}
	return s
}

// straggle keeps goroutines parked across a fault or an action. They then resume with stale state.
func (d *drawer) straggle() {
	d.add(Step{
		Kind: fault.Preempt, Nodes: oneOf(d, d.holder(), d.holder(), d.holder(), d.holder(), d.other()), Across: true, For: d.ms(0, 300),
		Args: fault.Args{Fraction: oneOf(d, 1.0/4, 1.0/8, 1.0/16, 1.0/32), Window: time.Duration(d.ms(20, 100))},
	})
	d.add(d.upheaval())
}

// ambush is like straggle, for code that ordinary work does not reach: the code of an action, an election or a catch-up.
func (d *drawer) ambush() {
	park := Step{
		Kind: fault.Preempt, Nodes: []Target{All}, Across: true, For: d.ms(0, 300),
		Args: fault.Args{Fraction: oneOf(d, 1.0/2, 1.0/4, 1.0/8, 1.0/16), Rare: true, Window: time.Duration(d.ms(200, 600))},
	}
	cause, second := d.upheaval(), d.upheaval()
	switch cut := d.kind(fault.Sever, fault.Cut); { // a node cannot be resumed or restarted during the window
	case d.Actions != nil && d.flip():
		cause = d.action()
		cause.Rounds = 2 // the first round may be over before the sites are armed
	case cut != "" && d.flip():
		cause = Step{Kind: cut, Nodes: d.other(), Until: Event{Answers: oneOf(d, 25, 100)}, For: d.ms(10, 20)}
		park.On, second = cause.Until, oneOf(d, cause, second)
	}
	d.add(cause)
	d.add(park)
	d.add(second)
}

// interleave parks one goroutine after the other, without any fault, while clients overtake them. It targets one node: on all
// nodes at once, some goroutine that the clients need would always be parked.
func (d *drawer) interleave() {
	d.add(Step{
		Kind: fault.Preempt, Nodes: oneOf(d, d.holder(), d.holder(), d.holder(), d.holder(), d.other()),
		Args:   fault.Args{Fraction: 0.5, Window: 20 * time.Millisecond, Goroutines: 6},
		Rounds: 150, Until: Event{Answers: oneOf(d, 2, 2, 4)}, For: d.ms(5, 20),
	})
}
