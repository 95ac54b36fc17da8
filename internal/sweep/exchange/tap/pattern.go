package tap

import (
	"cmp"
	"slices"
	"time"
)

// A pattern matches the exchanges that resemble a recorded one.
type pattern struct {
	script *Script
	model  *Exchange
	// slack is how much a match may differ from the model, as an index into sizeSlack.
	slack int
	// anchored also compares the previous exchanges, which distinguishes a request's COMMIT from a poller's COMMIT.
	anchored bool
	// minReply, if positive, is the minimum size of the reply. It distinguishes the poll that returns a job from the empty polls.
	minReply int
}

// sizeSlack is by how many bytes requests without words may differ. Numbers and compressed headers vary by a few, and HTTP/2 adds
// frames of 13 and 17 bytes whenever they are due. With the last value, only the position identifies a request.
var sizeSlack = []int{0, 4, 21, 34, 64, large}

func (p pattern) matches(e *Exchange) bool {
	switch {
	case !e.sameRoute(p.model), e.ping != p.model.ping, e.ReplySize < p.minReply, e.Pushed && p.minReply == 0:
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
	case model.commands != "" && e.commands != "" && (want.command() != got.command() || p.slack == len(sizeSlack)-1):
		return want.command() == got.command() // the other words may be those of one worker
	case model.IsUnnamed() && e.commands != "": // a new connection shows what an old one has hidden
		return off <= sizeSlack[p.slack]
	case len(want.words) == 0:
		return len(got.words) == 0 && off <= sizeSlack[p.slack] && (p.slack <= 1 || model.Size <= maxControl || e.Size > maxControl)
	case want.text == got.text: // in a binary protocol, the id may be the only word
		return p.slack > 0 || len(want.words) > 1 || off <= sizeSlack[1]
	case p.slack < 2, p.script.names[got.text] == len(p.script.recordings), want.command() != got.command():
		return false // it is a different request
	}
	// A word may be specific to the process or to the date, and two writes may be read as one.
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
	least, most       int           // the lowest and highest number of matches in a recording
	shortest, longest int           // the extreme sizes of the matches' replies, in bytes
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

// even reports whether all recordings have the same number of matches, which is usually not so for a poll.
func (f fit) even() bool { return f.least == f.most }

// before returns the matches that precede e in its recording.
func (f fit) before(e *Exchange) []*Exchange {
	for _, found := range f.found {
		if i := slices.Index(found, e); i >= 0 {
			return found[:i]
		}
	}
	return nil
}

func (f fit) occurrence(e *Exchange) int { return len(f.before(e)) }

// bestFit returns the narrowest variant of p that is even. Failing that, it returns a variant that matches about equally often in
// every recording, or else p.
func (p pattern) bestFit(recordings []*Recording) fit {
	best, wordless := fit{}, len(p.script.name(p.model).words) == 0
	for slack := range sizeSlack {
		for _, anchored := range []bool{true, false} {
			f := pattern{p.script, p.model, slack, anchored, p.minReply}.in(recordings)
			if f.even() {
				return f
			}
			steadier := best.least == 0 || best.slack > 1 && f.least*best.most > best.least*f.most
			if steadier && (wordless || slack <= 1) { // different words would mean a different request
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
	skip  int // the number of matches to skip
	reply expectation
}

// An expectation says when a reply is complete.
type expectation struct {
	certain bool          // there will be a reply
	size    int           // the reply is complete after this many bytes; 0 if the first bytes back need not be the reply
	silence time.Duration // or else after a pause of this length

	payload int           // the reply has at least so many bytes of rows or of a body
	upload  int           // the same for the request
	others  time.Duration // how long parallel requests may take
}

// The bounds of expectation.silence.
const (
	minSilence = 10 * time.Millisecond
	maxSilence = time.Second
)
