package exchange

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/sweep/exchange/order"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/text/columns"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
)

// This file has the output of explore.Interleavings.

// agendaOf lists the exchanges of each request, from the serial run in which it begins.
func (v *interleaver) agendaOf(serial []*run) string {
	return "interleaving these exchanges:\n" + v.columns(&order.Trace{Slices: []*order.Slice{serial[0].trace.Slices[0], serial[1].trace.Slices[0]}})
}

// reportOrders logs the summary, and fails the test once for each symptom.
func (v *interleaver) reportOrders(ctx context.Context, chosen selection) {
	v.t.Helper()
	capture.Notef(v.t, "%s", v.Conceal(v.summaryOfOrders()))
	var simplest []*run
	for _, group := range v.bySymptom() {
		simplest = append(simplest, slices.MinFunc(group, func(a, b *run) int {
			return cmp.Or(a.trace.Order.Complexity()-b.trace.Order.Complexity(), len(a.trace.Waits())-len(b.trace.Waits()))
		}))
	}
	inOne := v.compareWithOne(ctx, simplest[:min(len(simplest), maxGroups)], chosen)
	for i, r := range simplest {
		text := result.Text{Headline: "the two requests fail in this order"}
		if r.pairRuns != nil {
			text.Headline = fmt.Sprintf("the two requests fail in %d of %s if two writes reach the server together", len(r.pairRuns.failed), plural.Either(r.pairRuns.tries, "try", "tries"))
		}
		if i < maxGroups {
			text.Causes, text.Notes = append([]string{v.columns(r.trace)}, r.outcomes()...), v.hints(r)
			if note := inOne[r]; note != "" {
				text.Notes = append(text.Notes, note)
			}
			v.drawOrder(r)
		}
		v.fail(r, "an order of two requests", text, v.replayCommand(orderKind, r.trace.Replay()))
	}
}

// setting says where the two requests have run.
func (v *interleaver) setting() string {
	if len(v.Members()) == 1 {
		return "in one process"
	}
	return "on two replicas"
}

// columns shows the steps of each request under its name.
func (v *interleaver) columns(t *order.Trace) string {
	table := columns.Table{Heads: []string{requestNames[0] + ", on " + v.nameOf(v.first()), requestNames[1] + ", on " + v.nameOf(v.second())}}
	number := 0
	for i, s := range t.Slices {
		steps := shownSteps(t, s)
		for i, step := range steps {
			if number++; isShown(i, len(steps)) {
				table.Add(fmt.Sprint(number), s.Request, v.cellOf(step.Exchange))
			} else if isShown(i-1, len(steps)) {
				table.Add("", s.Request, "…")
			}
		}
		if s.Wait != nil {
			table.Add("", s.Request, "("+waitRemark(s)+")")
		}
		if both := t.Together; i == 1 && both[0] != nil {
			number++
			table.Rows = append(table.Rows, columns.Row{Label: fmt.Sprintf(">%3d", number), Cells: []string{v.cellOf(both[0].Exchange), v.cellOf(both[1].Exchange)}})
		}
	}
	return table.String()
}

// shownSteps returns the steps of a slice, without the repeats of a poll, and without preparing what is then executed.
func shownSteps(t *order.Trace, s *order.Slice) []*order.Step {
	later := s.Steps
	if step := t.Together[s.Request]; step != nil {
		later = append(slices.Clip(later), step)
	}
	return slices.DeleteFunc(slices.Clone(s.Steps), func(step *order.Step) bool {
		polls := s.Wait != nil && step.Repeats > 0
		return polls || slices.ContainsFunc(later, func(next *order.Step) bool { return step.IsExecutedBy(next.Exchange) })
	})
}

// isShown reports whether a step is near one of the ends of a slice with so many.
func isShown(i, steps int) bool { return i < maxTable/2 || i >= steps-maxTable/2 }

func waitRemark(s *order.Slice) string { return "waits for " + requestNames[1-s.Request] }

// cellOf returns the label of an exchange, after its server if the requests use several, and with its sender if that is a worker.
func (v *interleaver) cellOf(e *tap.Exchange) string {
	cell := e.Label()
	if slices.ContainsFunc(v.profile.Exchanges, func(other *tap.Exchange) bool { return other.Link.To != e.Link.To }) {
		cell = v.nameOf(e.Link.To) + ": " + cell
	}
	if e.OfOther() {
		cell += " (by " + v.nameOf(e.Link.From) + ")"
	}
	return cell
}

// outcomes returns a line for each of the two calls.
func (r *run) outcomes() (lines []string) {
	for i, c := range r.calls {
		lines = append(lines, fmt.Sprintf("%-7s %s", requestNames[i]+":", c.outcome()))
	}
	return lines
}

// hints says what else may explain a failed order.
func (v *interleaver) hints(r *run) []string {
	switch held := r.trace.LongestHold(); {
	case r.hasTimedOut():
		return []string{"a call has timed out: if the service needs longer to end a wait, pass explore.Lease"}
	case r == v.doubtful:
		return []string{"a request that appears blocked was probably just slow, so the replay may pass"}
	case held > 2*v.profile.WaitTimeout():
		return []string{fmt.Sprintf("a request was held for %v, so a lock or a timeout may have run out", held.Round(time.Millisecond))}
	}
	return nil
}

// drawOrder records the diagram of a failed order.
func (v *interleaver) drawOrder(r *run) {
	add := r.beginDiagram(string(tap.Preempted))
	for i, c := range r.calls {
		add(c.began, v.eventOfCall(c, requestNames[i]))
	}
	var preempted [2]bool // by request
	for _, step := range r.trace.Together {
		if step != nil {
			e := v.eventOf(step.Exchange)
			e.What, e.Reason = string(tap.Together), excerpt.FirstLine(r.failure.Error())
			add(step.Passed, e)
		}
	}
	for _, s := range r.trace.Slices {
		steps := shownSteps(r.trace, s)
		for i, step := range steps {
			e := v.eventOf(step.Exchange)
			if i == 0 && preempted[s.Request] {
				e.What, e.Reason = string(tap.Preempted), excerpt.FirstLine(r.failure.Error())
			}
			if isShown(i, len(steps)) {
				add(step.Passed, e)
			}
		}
		preempted[s.Request] = s.Preempted != nil && r.trace.Together[0] == nil
		if s.Wait != nil {
			add(s.Ended, events.Event{Node: v.nameOf(r.calls[s.Request].member), Text: waitRemark(s)})
		}
	}
}

func (v *interleaver) summaryOfOrders() string {
	text := fmt.Sprintf("explore: %s in %v, %d prevented by a lock, %d failed",
		plural.Of(v.ran, "order"), time.Since(v.began).Round(10*time.Millisecond), v.prevented, len(v.failures))
	if v.stopped != "" {
		text += "; " + v.stopped
	}
	return text + v.notesOnOrders().String()
}
