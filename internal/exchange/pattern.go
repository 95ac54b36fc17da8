package exchange

import (
	"cmp"
	"slices"
	"time"
)

// A pattern matches the exchanges that resemble a recorded one.
type pattern struct {
	script *Script
	model  *Exchange
	// slack is how much they may differ, as an index of sizeSlack.
	slack int
	// anchored compares their predecessors too, which tells a request's COMMIT from that of a poller.
	anchored bool
	// minReply, if positive, makes the reply decide: that is what tells the poll with a job from the others.
	minReply int
}

// sizeSlack is by how many bytes requests without words may differ. Numbers and compressed headers vary by a few,
// and HTTP/2 adds frames of 13 and 17 bytes as they fall due. With the last, only the position is left.
var sizeSlack = []int{0, 4, 21, 34, 64, large}

func (p pattern) matches(e *Exchange) bool {
	switch {
	case !e.sameRoute(p.model), e.ReplySize < p.minReply, e.Pushed && p.minReply == 0:
		return false
	case p.minReply > 0 && p.model.fetches():
		return e.fetches()
	}
	return p.resembles(p.model, e) && (!p.anchored || p.resembles(p.model.prev, e.prev))
}

func (p pattern) resembles(model, e *Exchange) bool {
	if model == nil || e == nil {
		return model == e
	}
	want, got := p.script.name(model), p.script.name(e)
	off := abs(min(model.Size, large) - min(e.Size, large))
	switch {
	case model.hasID != e.hasID:
		return false
	case len(want.words) == 0:
		return len(got.words) == 0 && off <= sizeSlack[p.slack] && (p.slack <= 1 || model.Size <= maxControl || e.Size > maxControl)
	case want.text == got.text: // in a binary protocol, the id may be the only word
		return p.slack > 0 || len(want.words) > 1 || off <= sizeSlack[1]
	case p.slack < 2, p.script.names[got.text] == len(p.script.recordings), want.command() != got.command():
		return false // it is another request
	}
	// A word may belong to the process or to the day, and two writes may be read as one.
	missing := 0
	for _, w := range want.words {
		if _, ok := slices.BinarySearch(got.words, w); !ok {
			missing++
		}
	}
	return missing <= len(want.words)*(p.slack-2)/9
}

func abs(n int) int { return max(n, -n) }

// A fit is a pattern, and what it matches in some recordings.
type fit struct {
	pattern
	found             [][]*Exchange // by recording
	least, most       int           // of their lengths
	shortest, longest int           // of their replies, in bytes
}

func (p pattern) in(recordings []*Recording) fit {
	f := fit{pattern: p, least: MaxExchanges}
	for _, r := range recordings {
		var found []*Exchange
		for _, e := range r.Exchanges {
			if !p.matches(e) {
				continue
			}
			found = append(found, e)
			if e.ReplySize > 0 {
				f.shortest, f.longest = min(cmp.Or(f.shortest, e.ReplySize), e.ReplySize), max(f.longest, e.ReplySize)
			}
		}
		f.found = append(f.found, found)
		f.least, f.most = min(f.least, len(found)), max(f.most, len(found))
	}
	return f
}

// even reports whether all recordings have equally many matches, unlike with a poll.
func (f fit) even() bool { return f.least == f.most }

// occurrence returns how many matches precede e in its recording.
func (f fit) occurrence(e *Exchange) int {
	for _, found := range f.found {
		if i := slices.Index(found, e); i >= 0 {
			return i
		}
	}
	return 0
}

// bestFit returns the narrowest variant of p that is even, or else one that every recording has about as often, or else p.
func (p pattern) bestFit(recordings []*Recording) fit {
	best, wordless := fit{}, len(p.script.name(p.model).words) == 0
	for slack := range sizeSlack {
		for _, anchored := range []bool{true, false} {
			f := pattern{p.script, p.model, slack, anchored, p.minReply}.in(recordings)
			if f.even() {
				return f
			}
			steadier := best.least == 0 || best.slack > 1 && f.least*best.most > best.least*f.most
			if steadier && (wordless || slack <= 1) { // other words would be another request
				best = f
			}
		}
	}
	if best.least == 0 {
		return p.in(recordings)
	}
	return best
}

// A Selector picks a Turn out of the traffic of a run.
type Selector struct {
	pattern
	skip  int // matches
	reply expectation
}

// An expectation says when a reply is complete.
type expectation struct {
	certain bool          // there will be one
	size    int           // it is after so many bytes; 0 if the first bytes back need not be the reply
	silence time.Duration // or else after such a pause
}

// The bounds of expectation.silence.
const (
	minSilence = 10 * time.Millisecond
	maxSilence = time.Second
)
