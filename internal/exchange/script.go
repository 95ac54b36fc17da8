package exchange

import (
	"fmt"
	"slices"
	"time"
)

// A Script is what a request does without faults.
type Script struct {
	Turns []*Turn // in order
	// Linger is how long after the request has returned the last turn may come; 0 if none does.
	Linger time.Duration

	recordings []*Recording
	vocabulary map[string]int // in how many recordings each word is
}

// A Turn is an exchange that is worth breaking.
type Turn struct {
	*Exchange // as first recorded
	// Regular says that every recording has it, so a sweep is not complete without it.
	Regular bool
	// Trails is how long after the request has returned it has come, at most.
	Trails time.Duration

	minReply int // see pattern
	reply    expectation
}

// maxRepeats is how many occurrences of a poll become turns.
const maxRepeats = 3

// NewScript finds the turns in some recordings of one request. It fails beyond MaxTurns and MaxExchanges.
func NewScript(recordings []*Recording) (*Script, error) {
	s := &Script{recordings: recordings, vocabulary: make(map[string]int)}
	for _, r := range recordings {
		if r.Overflow {
			return nil, fmt.Errorf("one run has more than %d exchanges: sweep a shorter request, or poll less often", MaxExchanges)
		}
		seen := make(map[string]bool)
		for _, e := range r.Exchanges {
			for _, w := range e.words() {
				if !seen[w] {
					seen[w] = true
					s.vocabulary[w]++
				}
			}
		}
	}
	if err := s.findTurns(); err != nil {
		return nil, err
	}
	for _, t := range s.Turns {
		if t.Trails > 0 && t.Regular && !s.isControl(t.Exchange) {
			s.Linger = max(s.Linger, t.Trails*3/2+minSilence)
		}
	}
	if s.Linger > 0 {
		return s, nil
	}
	for _, r := range recordings { // later runs will not wait for the rest
		r.Exchanges = slices.DeleteFunc(r.Exchanges, func(e *Exchange) bool { return e.At.After(r.Returned) })
	}
	return s, s.findTurns()
}

// name returns those words of a request that most recordings have.
func (s *Script) name(e *Exchange) []string {
	if e.name == nil {
		e.name = slices.DeleteFunc(e.words(), func(w string) bool { return w != idMark && 2*s.vocabulary[w] <= len(s.recordings) })
	}
	return e.name
}

// isControl reports whether e may be a mere ping or acknowledgment.
func (s *Script) isControl(e *Exchange) bool {
	return len(s.name(e)) == 0 && e.Size <= maxControl && !e.replyHasID
}

func (s *Script) findTurns() error {
	s.Turns = nil
	settled := make(map[*Exchange]bool)
	for _, r := range s.recordings {
		for _, e := range r.Exchanges {
			if settled[e] {
				continue
			}
			if t := s.turnOf(e, settled); t != nil {
				s.Turns = append(s.Turns, t)
			}
			if len(s.Turns) > MaxTurns {
				return fmt.Errorf("the request has more than %d exchanges: sweep a part of it", MaxTurns)
			}
		}
	}
	return nil
}

// turnOf returns nil if e is noise. It adds the counterparts of e to settled.
func (s *Script) turnOf(e *Exchange, settled map[*Exchange]bool) *Turn {
	t := &Turn{Exchange: e, minReply: s.tellingReply(e)}
	f := pattern{script: s, model: e, minReply: t.minReply}.bestFit(s.recordings)
	n := f.occurrence(e)
	if !f.even() && n >= maxRepeats {
		for _, other := range slices.Concat(f.found...) {
			settled[other] = settled[other] || s.repeats(e, other)
		}
		return nil
	}
	var counterparts []*Exchange
	for i, found := range f.found {
		if n < len(found) {
			counterparts = append(counterparts, found[n])
			t.Trails = max(t.Trails, found[n].At.Sub(s.recordings[i].Returned))
			// A loose match must not hide an exchange that has a pattern of its own.
			settled[found[n]] = settled[found[n]] || f.even() || s.repeats(e, found[n])
		}
	}
	t.Regular = f.even() || n == 0 && f.least > 0 && e.concernsID()
	t.reply = s.expect(t, counterparts)
	noise := s.isControl(e) && t.minReply <= 1 || t.Trails > 0 || len(counterparts) == 1 && !e.encrypted
	if noise && !t.Regular && !e.concernsID() || e.Pushed && e.OfClient() {
		return nil
	}
	return t
}

// repeats reports whether other is the same as e in all that can be seen.
func (s *Script) repeats(e, other *Exchange) bool {
	p := pattern{script: s, slack: 1}
	return p.resembles(e, other) && p.resembles(e.prev, other.prev) && e.replyHasID == other.replyHasID && abs(e.ReplySize-other.ReplySize) <= sizeSlack[1]
}

// tellingReply returns the minReply of a pattern for e.
func (s *Script) tellingReply(e *Exchange) int {
	if e.fetches() || e.Pushed {
		return 1
	}
	p := pattern{script: s, model: e}
	if e.hasID || p.bestFit(s.recordings).even() {
		return 0
	}
	idle := e.ReplySize
	for _, other := range slices.Concat(p.in(s.recordings).found...) {
		if other.ReplySize > 0 {
			idle = min(idle, other.ReplySize)
		}
	}
	if idle == e.ReplySize {
		return 0
	}
	return (idle + e.ReplySize + 1) / 2
}

// expect says what the reply of a turn is like.
func (s *Script) expect(t *Turn, counterparts []*Exchange) expectation {
	want := expectation{size: t.ReplySize}
	var latency time.Duration
	for _, e := range counterparts {
		want.size, latency = min(want.size, e.ReplySize), max(latency, e.Latency)
	}
	want.certain = want.size > 0 && t.Regular && t.minReply == 0 && !s.isControl(t.Exchange)
	// An HTTP/2 server may answer with a ping, and its real reply then follows the acknowledgment of that.
	for _, r := range s.recordings {
		for _, e := range r.Exchanges {
			if e.sameRoute(t.Exchange) && !e.Pushed && (e.encrypted || s.isControl(e)) {
				want.size, latency = 0, max(latency, e.Latency)
			}
		}
	}
	want.silence = min(latency*3/2+minSilence, maxSilence)
	return want
}

// Allows reports whether a way applies to the turn, and differs there from the other ways.
func (t *Turn) Allows(w Way) bool {
	switch {
	case t.OfClient() && (w == Held || w.IsOutage()):
		return false
	case w.LosesReply():
		return t.ReplySize > 0 || w == Kill
	}
	return !t.Pushed
}

// Requires reports whether every run has the chance to break the turn in a way.
func (s *Script) Requires(t *Turn, w Way) bool {
	return t.Regular && !s.isControl(t.Exchange) && (w.LosesReply() || t.minReply == 0)
}

// Select returns a selector for a turn. It also fits some later recordings without faults, since traffic drifts:
// counters gain digits, and a new process may have a new name.
func (s *Script) Select(t *Turn, w Way, later ...*Recording) Selector {
	p := pattern{script: s, model: t.Exchange}
	if w.LosesReply() {
		p.minReply = t.minReply
	}
	f := p.bestFit(slices.Concat(s.recordings, later))
	return Selector{f.pattern, f.occurrence(t.Exchange), t.reply}
}

// LacksID reports whether all turns are readable, and none has the id.
func (s *Script) LacksID() bool {
	return !slices.ContainsFunc(s.Turns, func(t *Turn) bool { return t.encrypted || t.concernsID() })
}
