package exchange

import (
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
)

// This file has the last lines of a summary. They change no verdict, but may make a user test more.

const noKill = "no copy was killed, because the copies share a client, which a kill would not close and replace"

// A notebook collects those lines.
type notebook []string

func (n *notebook) add(format string, args ...any) { *n = append(*n, fmt.Sprintf(format, args...)) }

// String puts a line break before each note, and leaves out repeats.
func (n notebook) String() string {
	var b strings.Builder
	for i, note := range n {
		if slices.Index(n, note) == i {
			fmt.Fprint(&b, "\n", result.Item{Label: "note", Text: note})
		}
	}
	return b.String()
}

// notes returns those that any sweep may have.
func (s *sweep) notes() (n notebook) {
	if s.assertions.blind {
		n.add("the test had failed before this sweep, so the sweep cannot tell whether one of its runs has called t.Error")
	}
	if servers := strings.Join(s.sharing.Servers, " and "); servers != "" && len(s.Members()) == 1 {
		n.add("the copies share their client of %s, so they were swept as one process", servers)
	} else if servers != "" {
		n.add("the copies share their client of %s, so dist cannot tell which of them has sent an exchange with it", servers)
	}
	for _, clause := range s.unseenNotes() {
		n.add("not swept: %s", clause)
	}
	if s.excused != nil {
		n.add("%s, such as: %s", excuse.Deprived.Line(len(s.excused)), excerpt.FirstLine(s.excused[0].Error()))
	}
	return n
}

// notesOnExchanges returns those of explore.Exchanges.
func (s *sweep) notesOnExchanges() (n notebook) {
	if s.isRepeat {
		n.add("these runs had only one copy, because in the earlier runs another copy's background worker may have done the job")
	}
	if s.sharing.CannotKill && (slices.Contains(s.Ways, tap.Kill) || s.unproven != "") {
		n.add(noKill)
	}
	if s.standbys != nil {
		n.add("other nodes stood in for %s, which cannot serve alone", strings.Join(s.standbys, " and "))
	}
	refuses := slices.ContainsFunc(s.Ways, tap.Way.IsRefusal)
	for _, t := range s.nodeRequests() {
		if limit := t.Limit(refuses); limit != "" {
			n.add("%s %s", s.mention(t), limit)
		}
		if refuses && !t.IsParsed() && !t.IsEncrypted() {
			n.add("dist does not know the protocol of %s, and so has tried no error reply", t.Group)
		}
	}
	if e := s.script.Beyond; e != nil && !s.leavesOut(e) {
		n.add("too many exchanges differ from run to run, so some were left out, such as %q", e.Label())
	}
	return append(n, s.notes()...)
}

// notesOnOrders returns those of explore.Interleavings.
func (v *interleaver) notesOnOrders() (n notebook) {
	if v.pairs > 0 {
		n.add("in %s, two writes were released together, up to %d times each", plural.Of(v.pairs, "order"), max(v.mostTries, pairTries))
	}
	if pairRuns := v.stalled; pairRuns != nil {
		n.add("%v block each other, as in a deadlock, so they were released together only %d times", pairRuns, pairRuns.tries)
	}
	for _, e := range v.errors.unexpected[:min(len(v.errors.unexpected), maxGroups)] {
		n.add("a call has failed in %s with an error that no serial order produces: %s", plural.Of(e.orders, "order"), e.text)
	}
	if v.timeouts > 0 {
		n.add("a call has timed out in %s: to forbid that, have check reject context.DeadlineExceeded", plural.Of(v.timeouts, "order"))
	}
	if wait := v.waitsInMemory; wait != nil && v.ComparesWithOne && v.knowsSenders() {
		n.add("%s waits for the other request in memory, such as on a global mutex: to find races between replicas, run the sweep on nodes", requestNames[wait.Request])
	}
	for i, name := range requestNames {
		if !v.profile.MayHaveID(i) && !v.profile.SharesKey && !v.hasClashed() {
			n.add("no exchange of %s has the id, so the two requests may not compete for anything", name)
		}
	}
	return slices.Concat(n, v.notesOnUnheld(), v.notes())
}

// notesOnUnheld says which exchanges were not put in every order.
func (v *interleaver) notesOnUnheld() (n notebook) {
	p := v.profile
	if v.beyond > 0 {
		n.add("%d more orders are beyond the limit of %d", v.beyond, maxOrders)
	}
	if v.pairsBeyond > 0 {
		n.add("%d more pairs of writes are beyond the limit of %d", v.pairsBeyond, maxPairs)
	}
	if e := p.Folded; e != nil {
		n.add("%q %s", e.Label(), e.Limit(false))
	}
	if i := slices.IndexFunc(p.Strays, func(e *tap.Exchange) bool { return !v.leavesOut(e) }); i >= 0 {
		n.add("%s sends %q for the id while it is not serving a call, so that exchange was not tried in every order", v.nameOf(p.Strays[i].Link.From), p.Strays[i].Label())
	}
	if leftOut := slices.DeleteFunc(slices.Clone(p.Exchanges), func(e *tap.Exchange) bool { return !v.leavesOut(e) }); len(leftOut) > 0 {
		n.add("explore.Except has left out exchanges such as %q", someLabels(leftOut))
	}
	if len(p.Background) > 0 {
		n.add("background traffic without the id was not held, such as %q", someLabels(p.Background))
	}
	return n
}

func someLabels(exchanges []*tap.Exchange) (labels []string) {
	for _, e := range exchanges[:min(len(exchanges), maxGroups)] {
		labels = append(labels, e.Label())
	}
	return labels
}
