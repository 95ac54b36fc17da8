package tap

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// A Script lists the exchanges that a request makes without faults.
type Script struct {
	Turns []*Turn // in order
	// Linger is how long after the request has returned the last turn may come; 0 if no turn comes after the return.
	Linger time.Duration
	// Blurred says that encrypted exchanges were treated as noise, perhaps wrongly.
	Blurred bool
	// Beyond, unless it is nil, is an irregular exchange that is not a turn only because there are too many.
	Beyond *Exchange

	withPings  bool // the request makes no other exchanges, as a health check does
	recordings []*Recording
	vocabulary map[string]int // for each word, the number of recordings that contain it
	names      map[string]int // the same for the text of each name
}

// A Turn is an exchange that is worth breaking.
type Turn struct {
	*Exchange // as first recorded
	// Regular says that every recording has the turn, so a sweep is not complete without it.
	Regular bool
	// Ambiguous says that a run may break a neighboring exchange instead, so the turn is worth several runs.
	Ambiguous bool
	// Trails is the longest time from the request's return to the end of the turn.
	Trails time.Duration

	always   bool // every recording has the turn, though perhaps not equally often
	minReply int  // see pattern
	reply    expectation
}

// NewScript finds the turns in some recordings of one request. It fails beyond MaxTurns and MaxExchanges.
func NewScript(recordings []*Recording) (*Script, error) {
	if slices.ContainsFunc(recordings, func(r *Recording) bool { return r.Overflow }) {
		return nil, ErrOverflow
	}
	s := &Script{recordings: recordings}
	s.vocabulary = s.census((*Exchange).words)
	s.names = s.census(func(e *Exchange) []string { return []string{s.name(e).text} })
	err := s.findTurns()
	if err == nil && !s.Dials() {
		s.withPings = true
		err = s.findTurns()
	}
	if err != nil {
		return nil, err
	}
	for _, t := range s.Turns {
		if t.Trails > 0 && (t.encrypted || !s.isControl(t.Exchange)) {
			s.Linger = max(s.Linger, t.Trails*3/2+minSilence)
		}
	}
	if s.Linger > 0 {
		return s, nil
	}
	for _, r := range recordings { // later runs will not wait for exchanges after the return
		r.Exchanges = slices.DeleteFunc(r.Exchanges, func(e *Exchange) bool { return e.At.After(r.Returned) })
	}
	return s, s.findTurns()
}

// census counts, for each text that texts returns, the recordings that contain it.
func (s *Script) census(texts func(*Exchange) []string) map[string]int {
	counts := make(map[string]int)
	for _, r := range s.recordings {
		seen := make(map[string]bool)
		for _, e := range r.Exchanges {
			for _, text := range texts(e) {
				seen[text] = true
			}
		}
		for text := range seen {
			counts[text]++
		}
	}
	return counts
}

// A name is the part of a request that stays the same between runs.
type name struct {
	words   []string // the request's words that most recordings have
	text    string   // those words, joined
	command func() string
}

func (s *Script) name(e *Exchange) *name {
	if e.name == nil {
		words := s.common(e.words())
		e.name = &name{words, strings.Join(words, " "), sync.OnceValue(func() string {
			if e.commands == "" {
				return command(e.text)
			}
			return e.protocol + " " + strings.Join(s.common(wordsOf(e.commands)), " ")
		})}
	}
	return e.name
}

// sameCommand reports whether two exchanges send the same command on the same route.
func (s *Script) sameCommand(a, b *Exchange) bool {
	return a.sameRoute(b) && s.name(a).command() == s.name(b).command()
}

// common removes the words that most recordings lack.
func (s *Script) common(words []string) []string {
	return slices.DeleteFunc(words, func(w string) bool { return w != idMark && 2*s.vocabulary[w] <= len(s.recordings) })
}

// isControl reports whether e may be a mere ping or acknowledgment.
func (s *Script) isControl(e *Exchange) bool {
	return e.protocol == "" && len(s.name(e).words) == 0 && e.Size <= maxControl && !e.replyHasID
}

// Allows reports whether a way applies to the turn, and has a different effect on it than the other ways.
func (t *Turn) Allows(w Way) bool {
	switch {
	case t.OfClient() && (w == Held || w.IsOutage() || w == PartialReply || w.IsRefusal() || w == Refused):
		return false
	case w == PartialReply:
		return t.reply.payload >= t.minPayload()
	case w == PartialRequest:
		// A small write of a node fits into one packet. To cut it would test the stubs more than the service.
		spansPackets := t.upload >= large || t.parts > 1
		return t.reply.upload >= 2 && (t.OfClient() || spansPackets)
	case w == RepeatedError && t.isBackground(): // the next poll is no retry
		return false
	case w.IsRefusal():
		return t.canRefuse(w)
	case w == Refused:
		return t.dial > 0
	case w.LosesReply():
		return t.ReplySize > 0 || w == Kill
	}
	return !t.Pushed
}

// Settles reports whether the turn tells a broker that a message is done with.
func (t *Turn) Settles() bool { return t.settles }

// minPayload returns the size in bytes from which half a reply may be of use to a client.
func (t *Turn) minPayload() int {
	switch {
	case t.protocol != "":
		return 2
	case t.encrypted: // half a record is not
		return large
	}
	return 64
}

// Performers returns the nodes that have made a turn's exchange in a recording, by index.
func (s *Script) Performers(t *Turn, r *Recording) (nodes []int) {
	p := s.Select(t, LostReply, r).pattern
	for _, e := range r.Exchanges {
		if e.Link.From > fault.Client && p.matches(e) {
			nodes = append(nodes, e.Link.From)
		}
	}
	return nodes
}

// Vanished reports whether the runs in missed, which lacked a turn, should have had it. That is not so for a poll or a ping that
// the recordings had equally often by chance, nor for a request that shared a write with another request. hitBefore says that the
// turn has already been broken in another way.
func (s *Script) Vanished(t *Turn, w Way, missed []*Recording, hitBefore bool) bool {
	if w == Refused || w.IsRefusal() { // these depend on more than the exchange
		return false
	}
	if t.logsIn || t.Prepares() { // a pool decides when it needs a new connection
		return false
	}
	if s.isOpaque(t.Exchange) && slices.Max(volumes(t, missed)) > slices.Min(volumes(t, s.recordings))-(t.Size-recordOverhead)*3/4 {
		return false
	}
	steady := t.concernsID() || !hitBefore && pattern{script: s, model: t.Exchange, slack: 1}.in(missed).even()
	return t.Regular && steady && (w.LosesReply() || t.minReply == 0) && !s.isControl(t.Exchange)
}

// volumes returns how many bytes of requests each recording has on a turn's route, not counting what may be overhead.
func volumes(t *Turn, recordings []*Recording) []int {
	sums := make([]int, len(recordings))
	for i, r := range recordings {
		for _, e := range r.Exchanges {
			if e.sameRoute(t.Exchange) && (e.hasID || e.Size > maxControl) {
				sums[i] += e.Size - recordOverhead
			}
		}
	}
	return sums
}

// Dials reports whether the request makes a node talk to another.
func (s *Script) Dials() bool {
	return slices.ContainsFunc(s.Turns, func(t *Turn) bool { return !t.OfClient() && (t.always || t.concernsID()) })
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
