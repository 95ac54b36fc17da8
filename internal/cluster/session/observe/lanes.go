package observe

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/poll"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/nodeset"
)

// This file records the states of the nodes, and words the last ones.

// errBack replaces the reason for an absence that is over. A search may not ask the node for a while.
var errBack = errors.New("it is back, and has not answered yet")

// A lane is what is known of one node.
type lane struct {
	hasState    bool
	text        string    // of its last state
	err         error     // why it has not answered since; nil if it has
	silentSince time.Time // the first of the latest rounds that it has missed; zero if it was in the last
}

// note enters an answer, or the reason for its absence, and records it if that is a change.
func (o *Observer) note(node int, at time.Time, text string, err error) {
	o.mu.Lock()
	l := &o.lanes[node]
	isChange := err == nil && (text != l.text || !l.hasState || l.err != nil) || isNewReason(l.err, err)
	if l.err = err; err == nil {
		l.hasState, l.text, l.silentSince = true, text, time.Time{}
	}
	o.mu.Unlock()
	if !isChange || o.recording == nil {
		return
	}
	e := events.Event{Kind: events.State, Node: o.nameOf(node), What: o.Name, Text: text}
	if err != nil {
		e.Reason = cmp.Or(excerpt.FirstLine(err.Error()), "an error")
	}
	o.recording.Record(at, e)
}

// noteAbsences enters why nodes cannot be asked, and that they can be again.
func (o *Observer) noteAbsences(at time.Time, presences []Presence) {
	for i, p := range presences {
		reason := p.Err
		o.change(func() {
			if reason == nil && isAway(o.lanes[i].err) {
				reason = errBack
			}
		})
		if reason != nil {
			o.note(i, at, "", reason)
		}
	}
}

// isAway reports whether a reason says that a fault keeps the node from being asked.
func isAway(reason error) bool {
	return slices.Contains([]error{poll.ErrDown, poll.ErrPaused, errStarting, errChanging}, reason)
}

// isNewReason reports whether an error is worth an event. Those of the test's function tend to differ each time, as in a port.
func isNewReason(before, now error) bool {
	isOwn := func(err error) bool { return isAway(err) || err == poll.ErrNoServer || err == errBack }
	return now != nil && (before == nil || (isOwn(before) || isOwn(now)) && before != now)
}

// noteRound counts a round, which has had the states of some nodes.
func (o *Observer) noteRound(began time.Time, states map[int]any, hasFailed bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.most = max(o.most, len(states))
	for i := range o.lanes {
		if _, ok := states[i]; !ok && o.lanes[i].silentSince.IsZero() {
			o.lanes[i].silentSince = began
		}
	}
	if hasFailed && o.atFailure == nil {
		o.atFailure = slices.Clone(o.lanes)
	}
}

// isSlow reports whether the node may only have lacked the time to answer.
func (l lane) isSlow() bool {
	return !l.silentSince.IsZero() && l.err == nil || l.err == errBack || errors.Is(l.err, context.DeadlineExceeded)
}

func (l lane) String() string {
	var parts []string
	if l.hasState {
		parts = append(parts, strings.ReplaceAll(l.text, "\n", " "))
	}
	switch {
	case l.err != nil:
		parts = append(parts, excerpt.FirstLine(l.err.Error()))
	case !l.silentSince.IsZero(), !l.hasState:
		parts = append(parts, "no answer")
	}
	return strings.Join(parts, "; then: ")
}

// lines returns an indented line for each state, with the nodes that have it.
func (o *Observer) lines(lanes []lane) (lines []string) {
	var texts []string
	nodes := make(map[string][]string)
	for i, l := range lanes {
		text := l.String()
		if nodes[text] == nil {
			texts = append(texts, text)
		}
		nodes[text] = append(nodes[text], o.nameOf(i))
	}
	for _, text := range texts {
		lines = append(lines, excerpt.FirstLine("  "+nodeset.Format(nodes[text])+": "+o.recording.NameAddresses(text)))
	}
	return lines
}
