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
		switch op, life := r.Op, LifeOf(r.Op.Kind); {
		case op.IsRepair(), in.isSetting(op):
			continue
		case r.fired != "":
			s, down[op.Nodes[0]] = Span{Text: r.fired, From: r.ended}, append(down[op.Nodes[0]], len(spans))
		case op.Lasts():
			s.To = r.ended
		case life.Fate == Down && life.Harm == Unharmed:
			s.To, down[op.Nodes[0]] = time.Time{}, append(down[op.Nodes[0]], len(spans))
		case life.Fate == Restarted && len(down[op.Nodes[0]]) > 0:
			down[op.Nodes[0]] = slices.DeleteFunc(down[op.Nodes[0]], func(i int) bool {
				if spans[i].From.After(r.began) { // a trigger that fired after the restart began
					return false
				}
				spans[i].To = r.done
				return true
			})
			if life.Harm == Unharmed { // otherwise the restart is itself a fault
				continue
			}
		}
		spans = append(spans, s)
	}
	slices.SortStableFunc(spans, func(a, b Span) int { return a.From.Compare(b.From) })
	return spans
}

// keepAliveOutage is how long a sever has to last for keep-alives to matter: even aggressive settings take seconds to fail.
const keepAliveOutage = 5 * time.Second

// AnsweredKeepAlives reports whether a sever that has ended could have made TCP keep-alives fail, had a relay not answered them.
func (in *Injector) AnsweredKeepAlives() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.ContainsFunc(in.order, func(r *record) bool { return r.answersKeepAlives && r.ended.Sub(r.began) >= keepAliveOutage })
}

// DeliveredFIN reports whether a node lost power behind a blocked link that cannot leave connections half-open. Call it after Close.
func (in *Injector) DeliveredFIN() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return slices.ContainsFunc(in.order, func(off *record) bool {
		at := off.done
		if off.Op.Kind == PowerOffAt && off.fired != "" {
			at = off.ended
		} else if off.Op.Kind != PowerOff {
			return false
		}
		return slices.ContainsFunc(in.order, func(cut *record) bool {
			return slices.Contains(cut.deliversFIN, off.Op.Nodes[0]) && cut.began.Before(at) && cut.ended.After(at)
		})
	})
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
