package faultplan

import (
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
)

// This file has the trials of the theme Messages. Their episodes assume nothing about a protocol: the executor chooses a message,
// and the rest of the episode is arranged around it.

// The number of episodes of a trial. A late message costs only time, which is free in a simulation.
const (
	realInterceptions    = 4
	virtualInterceptions = 12
)

// usualLateness outlasts most timeouts of requests. Only a simulation goes beyond it, up to fault.MaxLateness.
const usualLateness = 6 * time.Second

// HasMessages reports whether steps can wait for messages.
func (s Space) HasMessages() bool {
	return s.Kinds[fault.LateMessage] != nil || s.Kinds[fault.LostMessage] != nil
}

func (d *drawer) messageKind() string {
	return d.kind(fault.LateMessage, fault.LateMessage, fault.LostMessage)
}

// messages draws a whole trial.
func (d *drawer) messages() {
	episodes := realInterceptions
	if d.Virtual {
		episodes = virtualInterceptions
	}
	for range episodes {
		d.beginEpisode()
		d.intercept()
		s := &d.steps[d.first]
		s.With, s.Then = false, d.first > 0 // earlier messages may still be on their way
		s.After = d.between(10*time.Millisecond, 500*time.Millisecond)
		if d.Clients {
			s.On.Answers = 2 + d.IntN(6)
		}
	}
	if d.harmless != nil { // the nodes may never send a message
		d.episode((*drawer).mixed)
	}
	if d.Lease > 0 && d.flip() {
		d.prolong()
	}
}

// intercept delays or loses one kind of message. Rare messages need a cause, and many bugs need something to happen meanwhile.
func (d *drawer) intercept() {
	outage := d.outage()
	hasOutage := outage != "" && d.flip()
	if hasOutage {
		d.add(Step{Kind: outage, Nodes: oneOf(d, d.holder(), d.holder(), d.anyNode()), For: d.pastTimeouts()})
	}
	if d.Actions != nil {
		d.add(d.action())
	}

	s := d.messageStep()
	s.With = true
	target := oneOf(d, []Target{Sender}, []Target{Sender}, []Target{Receiver}, []Target{Receiver}, d.anyNode())
	armed := d.kind(fault.KillAt, fault.PowerOffAt)
	var meanwhile Step
	switch n := d.IntN(10); {
	case n < 3:
		meanwhile = Step{Kind: d.crash(), Nodes: target, For: oneOf(d, d.ms(0, 50), d.outageLength())}
		meanwhile.After = oneOf(d, 0, 0, d.ms(0, int(s.Args.Delay.Milliseconds())))
	case n < 4:
		meanwhile = Step{Kind: d.cutOff(), Nodes: target, For: d.outageLength()}
	case n < 7 && d.Actions != nil:
		meanwhile = d.action()
	case n == 7 && s.Kind == fault.LateMessage && armed != "": // halfway through its handler
		s.Args = fault.Args{Message: point.AnyMessage, Delay: 5 * time.Millisecond}
		meanwhile = Step{Kind: armed, Nodes: []Target{Receiver}, Args: fault.Args{At: 1 + d.Int64N(6)}, For: d.ms(0, 50)}
	case n < 9: // often the message that would have put things right
		meanwhile = d.messageStep()
		meanwhile.Nodes = target
	}
	switch {
	case hasOutage:
		s.Aim = point.Recovering
	case TakesAway(meanwhile.Kind):
		s.Aim = point.Failing
	}
	d.add(s)
	d.add(meanwhile)
}

// messageStep returns a step that delays a message, or loses it and its retries for a while.
func (d *drawer) messageStep() Step {
	s := Step{Kind: d.messageKind(), Nodes: []Target{All}, Aim: point.Working, Args: fault.Args{Message: point.AnyMessage}}
	if s.Kind == fault.LateMessage || d.flip() {
		s.Args.Delay = d.lateness()
	}
	long := &s.Args.Delay
	if s.Kind == fault.LostMessage { // a late message does its harm after its retry, so that has to pass
		s.Aim = point.Retrying
		s.Args.Window = time.Duration(d.between(200*time.Millisecond, d.longestOutage()-time.Millisecond))
		s.Args.Delay = min(s.Args.Delay, d.longestOutage()-s.Args.Window) // together they are an outage
		s.Args.Fraction = oneOf(d, 0, 0, 0.5, 1)
		long = &s.Args.Window
	}
	if past := time.Duration(d.pastLease()); d.Lease > 0 && past <= d.longestLateness() && d.flip() {
		*long = past
	}
	return s
}

// SparingRetries returns a step that hits only one message. Hitting its retries too blocks a link for as long as they last, if the
// nodes have nothing else to say. Steps of other kinds stay as they are.
func (s Step) SparingRetries() Step {
	if !s.IsOnMessages() || s.Args.Window == 0 {
		return s
	}
	s.Args.Window, s.Args.Fraction = 0, 0
	if s.Aim == point.Retrying {
		s.Aim = point.Working
	}
	return s
}

func (d *drawer) longestLateness() time.Duration {
	if d.Virtual {
		return fault.MaxLateness
	}
	return usualLateness
}

// lateness draws the delay of a message. Short ones let other messages overtake it, and long ones its own retry.
func (d *drawer) lateness() time.Duration {
	longest := usualLateness
	if d.flip() {
		longest = d.longestLateness()
	}
	return time.Duration(d.between(oneOf(d, 20*time.Millisecond, time.Second), longest))
}
