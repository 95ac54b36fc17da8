package faultplan

import (
	"time"

	"github.com/distkit/dist/internal/fault"
)

// raceShare is the share of trials that look for races, if the nodes are instrumented. Preemptions have
// trials of their own: strewn among the other episodes, they find a tenth as much.
const raceShare = 0.5

// races makes a trial of preemptions. Most have stragglers, and several of them: an outage tries only one
// site of each goroutine, and takes little CPU time compared with the start of a cluster.
func (d *drawer) races() {
	if (d.cutOff() != "" || d.crash() != "" || d.Actions != nil) && d.chance(2.0/3) {
		for range 5 {
			d.episode((*drawer).straggle)
		}
		return
	}
	for range 3 {
		d.episode((*drawer).interleave)
	}
}

// straggle keeps goroutines parked across a fault or an action. They then go on with what they knew before it.
func (d *drawer) straggle() {
	park := Step{
		Kind: fault.Preempt, Nodes: oneOf(d, d.holder(), d.holder(), d.holder(), d.holder(), d.other()), Across: true, For: d.ms(0, 300),
		Args: fault.Args{Fraction: oneOf(d, 1.0/4, 1.0/8, 1.0/16, 1.0/32), Window: time.Duration(d.ms(20, 100))},
	}
	outage := Step{Kind: d.cutOff(), Nodes: d.holder(), Until: d.handover(2 << d.IntN(4)), For: d.ms(20, 150)}
	switch n := d.IntN(16); {
	case d.Actions != nil && (n >= 14 || outage.Kind == "" && d.crash() == ""):
		outage = d.action()
	case len(d.Nodes) == 1:
		outage = Step{Kind: d.crash(), Nodes: d.holder(), After: d.ms(10, 50), For: d.ms(0, 50)}
	case n < 2 || outage.Kind == "":
		outage.Kind, outage.After = d.crash(), d.ms(0, 30)
	case n == 2: // a replica falls behind and catches up
		outage = Step{Kind: d.outage(), Nodes: d.other(), Until: Event{Answers: 25}, For: d.ms(10, 20)}
	case n == 3: // the goroutines are those that deal with the fault
		park.Nodes, park.Across, park.Until = oneOf(d, d.others(), []Target{All}), false, d.handover(0)
		park.Args.Fraction, park.Args.Window = park.Args.Fraction/2, 4*park.Args.Window
		park, outage = outage, park
	}
	d.add(park)
	d.add(outage)
}

// interleave parks one goroutine after the other, without any fault, while clients overtake them. It takes
// one node: on all at once, some goroutine that the clients need would always be parked.
func (d *drawer) interleave() {
	d.add(Step{
		Kind: fault.Preempt, Nodes: oneOf(d, d.holder(), d.holder(), d.holder(), d.holder(), d.other()),
		Args:   fault.Args{Fraction: 0.5, Window: 20 * time.Millisecond, Goroutines: 6},
		Rounds: 50, Until: Event{Answers: oneOf(d, 2, 2, 4)}, For: d.ms(5, 20),
	})
}
