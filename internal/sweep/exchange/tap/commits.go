package tap

import (
	"cmp"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/protocol"
)

// This file finds the writes that are never committed, as under a test helper that keeps each client in a transaction. No other
// client sees those, so they can neither race nor be found by a check.

// A Write stands for the statements that change some tables of a server.
type Write struct {
	Group  string // of the server
	Tables string // "" if they are unknown
}

// A fate is what has become of the statements of a Write.
type fate struct {
	open               int  // the connections on which one is waiting for its commit
	inRun, isCommitted bool // one was sent during a run, and one of those was committed
}

// noteEffect follows the transaction of a stream, given a request whose reply may be complete. The tap's mu is held.
func (s *stream) noteEffect(r *protocol.Request) {
	if r == nil || r.Effect.Transaction == 0 || r == s.concluded || s.ofOther {
		return
	}
	s.concluded = r
	t, w := s.tap, Write{s.group, strings.Join(r.Access.Tables, ", ")}
	if t.run != nil && t.run.exchanges[r] != nil {
		t.run.exchanges[r].noRows = r.Effect.NoRows
	}
	if !r.Access.ReadOnly && !r.Effect.NoRows && (t.fates[w] != nil || len(t.fates) < MaxExchanges) {
		f := cmp.Or(t.fates[w], new(fate))
		t.fates[w] = f
		if _, isOpen := s.uncommitted[f]; !isOpen {
			f.open++
		}
		s.uncommitted[f] = s.uncommitted[f] || t.run != nil
		f.inRun = f.inRun || t.run != nil
	}
	if r.Effect.Transaction != protocol.Open {
		s.endTransaction(r.Effect.Transaction == protocol.Committed)
	}
}

// endTransaction settles the stream's writes. The tap's mu is held.
func (s *stream) endTransaction(isCommit bool) {
	for f, inRun := range s.uncommitted {
		f.open--
		f.isCommitted = f.isCommitted || isCommit && inRun
	}
	clear(s.uncommitted)
}

// NeverCommitted returns the writes that runs have made, and never committed. One that was rolled back counts only if all were on
// its server, since a request that loses a race may do that.
func (t *Tap) NeverCommitted() []Write {
	t.mu.Lock()
	defer t.mu.Unlock()
	commits := make(map[string]bool) // by group
	for w, f := range t.fates {
		commits[w.Group] = commits[w.Group] || f.isCommitted
	}
	return t.writes(func(w Write, f *fate) bool { return f.inRun && !f.isCommitted && (f.open > 0 || !commits[w.Group]) })
}

// Uncommitted returns the writes that are waiting for a commit now, also those from between runs.
func (t *Tap) Uncommitted() []Write {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.writes(func(_ Write, f *fate) bool { return f.open > 0 })
}

// writes returns those that satisfy such, sorted. The tap's mu is held.
func (t *Tap) writes(such func(Write, *fate) bool) (found []Write) {
	for w, f := range t.fates {
		if such(w, f) {
			found = append(found, w)
		}
	}
	slices.SortFunc(found, func(a, b Write) int { return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.Tables, b.Tables)) })
	return found
}

// String names the tables and the server.
func (w Write) String() string {
	if w.Tables == "" {
		return w.Group
	}
	return w.Tables + " on " + w.Group
}
