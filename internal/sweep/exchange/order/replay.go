package order

import "github.com/distkit/dist/internal/sweep/exchange/tap"

// This file lets an order be replayed in a process whose commands have other names in them.

// Replay returns the trace's order with the places of the steps that it has preempted.
func (t *Trace) Replay() Order {
	o := t.Order
	for i, p := range o.Preemptions {
		if p != (Point{}) && p.Slice < len(t.Slices) && t.Slices[p.Slice].Preempted != nil {
			o.Places[i] = t.Slices[p.Slice].place
		}
	}
	return o
}

// Substitute returns the first exchange that was preempted in the place of another; nil if there is none.
func (t *Trace) Substitute() *tap.Exchange {
	for _, s := range t.Slices {
		if s.substitutes {
			return s.Preempted.Exchange
		}
	}
	return nil
}

// nextPlace counts a step that has arrived in the slice, and returns its place.
func (s *Slice) nextPlace(step *Step) tap.Place {
	form := step.Form()
	if form == 0 {
		return tap.Place{}
	}
	s.forms[form]++
	return tap.Place{Form: form, Occurrence: s.forms[form]}
}

// substitutes reports whether a step is in the place of a preemption that the running request does not usually reach.
func (s *Scheduler) substitutes(step *Step, place tap.Place) bool {
	for i, p := range s.Order.Preemptions {
		isUsual := s.Profile.behaviors[step.request].usual[p.Command] >= p.Occurrence
		if p.Slice == step.point.Slice && place.Form != 0 && place == s.Order.Places[i] && !isUsual {
			return true
		}
	}
	return false
}
