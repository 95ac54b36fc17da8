package fault

import (
	"slices"
	"time"
)

// A Span is the period during which a fault was in effect.
type Span struct {
	Text     string
	From, To time.Time // To is zero if the fault is still in effect
}

// Spans returns the spans of all faults so far, sorted by From. A kill, a stop and a power failure are in effect until their node
// has been restarted.
func (in *Injector) Spans() (spans []Span) {
	in.mu.Lock()
	defer in.mu.Unlock()
	down := make(map[string][]int) // by node: its spans that a restart ends
	for _, r := range in.order {
		s := Span{r.Text, r.began, r.done}
		switch op, lifeCycle := r.Op, LifeCycleOf(r.Op.Kind); {
		case op.IsRepair(), in.isSetting(op):
			continue
		case r.fired != "":
			s, down[op.Nodes[0]] = Span{Text: r.fired, From: r.ended}, append(down[op.Nodes[0]], len(spans))
		case op.Lasts():
			s.To = r.ended
		case lifeCycle.Fate == Down && lifeCycle.Harm == Unharmed:
			s.To, down[op.Nodes[0]] = time.Time{}, append(down[op.Nodes[0]], len(spans))
		case lifeCycle.Fate == Restarted && len(down[op.Nodes[0]]) > 0:
			down[op.Nodes[0]] = slices.DeleteFunc(down[op.Nodes[0]], func(i int) bool {
				if spans[i].From.After(r.began) { // a trigger that fired after the restart began
					return false
				}
				spans[i].To = r.done
				return true
			})
			if lifeCycle.Harm == Unharmed { // otherwise the restart is itself a fault
				continue
			}
		}
		spans = append(spans, s)
	}
	slices.SortStableFunc(spans, func(a, b Span) int { return a.From.Compare(b.From) })
	return spans
}

// Skews returns the spans in which some node's clock was not the machine's. Unlike Spans, they include a speed-up.
func (in *Injector) Skews() (spans []Span) {
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, r := range in.order {
		if r.Op.Kind == ClockStep || r.Op.Kind == ClockRate {
			spans = append(spans, Span{r.Text, r.began, r.ended})
		}
	}
	return spans
}
