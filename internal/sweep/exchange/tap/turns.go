package tap

import (
	"slices"
	"time"
)

// This file distinguishes the turns of a request from polls, pings and other noise.

const (
	maxRepeats    = 3  // the maximum number of occurrences of a poll that become turns
	maxBackground = 20 // the maximum number of turns that are irregular, and do not concern the id
)

// An analysis is one pass over a script's recordings.
type analysis struct {
	*Script
	settled    map[*Exchange]bool // the counterparts, in other recordings, of exchanges that were already analyzed
	fits       map[class]fit      // a cache, since a poll occurs thousands of times
	background int
	counted    int // turns, with one for a whole pipeline
}

// A class holds all properties of a model that a pattern depends on.
type class struct {
	group             string
	ofClient, fetches bool
	minReply          int
	names             [2]string // of the exchange and its predecessor
	sizes             [2]int
}

func (s *Script) findTurns() error {
	s.Turns, s.Blurred, s.Beyond = nil, false, nil
	a := analysis{Script: s, settled: make(map[*Exchange]bool), fits: make(map[class]fit)}
	for i, r := range s.recordings {
		for _, e := range r.Exchanges {
			// The first recording has all regular turns.
			if a.settled[e] || e.ping && !s.withPings || i > 0 && a.background >= maxBackground && !e.concernsID() {
				continue
			}
			if t := a.turnOf(e); t != nil {
				if s.Turns = append(s.Turns, t); !e.pipelined {
					a.counted++
				}
			} else if e.encrypted && !e.OfClient() {
				s.Blurred = true
			}
			if a.counted > MaxTurns {
				return ErrTooLong
			}
		}
	}
	// With background traffic at the end, the other turns have the same numbers in each sweep.
	s.Turns = movedToEnd(s.Turns, (*Turn).isBackground)
	return nil
}

// movedToEnd returns a copy of turns in which the turns that satisfy such come last. Otherwise their order is kept.
func movedToEnd(turns []*Turn, such func(*Turn) bool) []*Turn {
	var first, last []*Turn
	for _, t := range turns {
		if such(t) {
			last = append(last, t)
		} else {
			first = append(first, t)
		}
	}
	return append(first, last...)
}

func (t *Turn) isBackground() bool { return !t.Regular && !t.concernsID() }

func (a *analysis) classOf(e *Exchange, minReply int) class {
	c := class{group: e.Group, ofClient: e.OfClient(), fetches: e.fetches(), minReply: minReply}
	for i, x := range []*Exchange{e, e.prev} {
		if x == nil {
			break
		}
		c.names[i] = a.name(x).text + a.name(x).command()
		if len(a.name(x).words) <= 1 {
			c.sizes[i] = x.Size
		}
	}
	return c
}

func (a *analysis) fitOf(e *Exchange, minReply int) fit {
	c := a.classOf(e, minReply)
	if _, ok := a.fits[c]; !ok {
		a.fits[c] = pattern{script: a.Script, model: e, minReply: minReply}.bestFit(a.recordings)
	}
	return a.fits[c]
}

// turnOf returns the turn for e, or nil if e is noise.
func (a *analysis) turnOf(e *Exchange) *Turn {
	t := &Turn{Exchange: e, minReply: a.tellingReply(e)}
	f := a.fitOf(e, t.minReply)
	n := f.occurrence(e)
	positional := f.slack > 1 && !a.isControl(e) // its matches are different requests, not repeats of a poll
	if e.Pushed && e.OfClient() {
		return nil
	}
	if !f.even() && n >= maxRepeats && !positional {
		isPoll := slices.ContainsFunc(f.before(e), func(earlier *Exchange) bool { return earlier.text == e.text })
		if e.hasID && !isPoll {
			a.Beyond = e
		}
		return nil
	}
	var counterparts []*Exchange
	for i, found := range f.found {
		if n < len(found) {
			other := found[n]
			counterparts = append(counterparts, other)
			t.Trails = max(t.Trails, other.At.Add(other.Latency).Sub(a.recordings[i].Returned))
			// A loose match must not hide an exchange that has a pattern of its own.
			same := a.classOf(e, t.minReply) == a.classOf(other, a.tellingReply(other))
			a.settled[other] = a.settled[other] || f.even() || same || positional || e.concernsID()
		}
	}
	// Workers that poll in lockstep have equally many idle polls in each recording, until one is restarted.
	alike := pattern{script: a.Script, model: e}.in(a.recordings).found
	idle := !e.concernsID() && slices.ContainsFunc(slices.Concat(alike...), (*Exchange).fetches)
	t.Regular = f.even() && !idle || n == 0 && f.least > 0 && e.concernsID()
	if t.isBackground() {
		ping := a.isControl(e) && t.minReply <= 1 && (!e.encrypted || f.least == 0 || a.background >= maxBackground/4)
		// A worker's acknowledgment follows the job, and has no id. It may be missing now and then, as in a rebalance.
		ack := e.settles && n == 0
		if ping || t.Trails > 0 && !ack || len(counterparts) == 1 && !e.encrypted {
			return nil
		}
		if a.background >= maxBackground {
			a.Beyond = e
			return nil
		}
		a.background++
	}
	t.reply = a.expect(t, counterparts)
	t.always = n < f.least && (t.Regular || e.encrypted && !a.isControl(e))
	t.Ambiguous = a.isOpaque(e) && !a.isControl(e) && (f.slack > 1 || !f.even() || pattern{script: a.Script, model: e, slack: 1}.in(a.recordings).most > 1) ||
		e.movable && f.most > 1
	return t
}

// tellingReply returns the minReply of a pattern for e.
func (a *analysis) tellingReply(e *Exchange) int {
	if e.fetches() || e.Pushed {
		return 1
	}
	f := a.fitOf(e, 0)
	middle := (f.shortest + f.longest + 1) / 2
	if e.hasID || f.even() || f.shortest == f.longest || e.ReplySize < middle {
		return 0
	}
	return middle
}

// expect returns the expectation for the reply of a turn.
func (s *Script) expect(t *Turn, counterparts []*Exchange) expectation {
	want := expectation{size: t.ReplySize, payload: t.payload, upload: t.upload}
	var latency time.Duration
	for _, e := range counterparts {
		want.size, latency = min(want.size, e.ReplySize), max(latency, e.Latency)
		want.payload = min(want.payload, e.payload)
		want.upload = min(want.upload, e.upload)
	}
	want.certain = want.size > 0 && t.Regular && t.minReply == 0 && !s.isControl(t.Exchange)
	// An HTTP/2 server may answer with a ping, and its real reply then follows the acknowledgment of the ping.
	for _, r := range s.recordings {
		for _, e := range r.Exchanges {
			if e.sameRoute(t.Exchange) && e.movable {
				want.others = max(want.others, min(2*(e.Latency+minSilence), maxSilence))
			}
			if t.protocol == "" && e.sameRoute(t.Exchange) && !e.Pushed && (e.encrypted || s.isControl(e)) {
				want.size, latency = 0, max(latency, e.Latency)
			}
		}
	}
	want.silence = min(latency*3/2+minSilence, maxSilence)
	return want
}

// isOpaque reports whether the protocol of e may be multiplexed, so that one write need not be one request.
func (s *Script) isOpaque(e *Exchange) bool {
	return e.protocol == "" && s.name(e).command() == "" && slices.ContainsFunc(s.recordings, func(r *Recording) bool {
		return slices.ContainsFunc(r.Exchanges, func(other *Exchange) bool { return other.sameRoute(e) && (other.encrypted || s.isControl(other)) })
	})
}
