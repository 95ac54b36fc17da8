package order

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// This file tells the exchanges of a request from those of pollers and workers, which may send the same statements.

// A trait is something that many exchanges can have in common.
type trait struct {
	group, label string
	text         string // tells a poller's parameters from those of a request
	after        string // the previous label on the connection, which tells a poller's COMMIT from that of a request
}

func labelTrait(e *tap.Exchange) trait { return trait{group: e.Group, label: e.Name()} }

func traitsOf(e *tap.Exchange) []trait {
	label := labelTrait(e)
	traits := []trait{label}
	if e.Text() != "" {
		traits = append(traits, trait{group: label.group, label: label.label, text: e.Text()})
	}
	if previous := e.Previous(); previous != nil {
		traits = append(traits, trait{group: label.group, label: label.label, after: previous.Name()})
	}
	return traits
}

// A background is what the nodes send while no request is running on them.
type background struct {
	idle   map[trait]map[int]int // how often, by node
	shared map[trait]bool        // a request has such exchanges too
}

// includes reports whether e is no part of a request.
func (b background) includes(e *tap.Exchange) bool {
	return !e.HasID() && slices.ContainsFunc(traitsOf(e), func(t trait) bool { return b.idle[t] != nil && !b.shared[t] })
}

// mayInclude reports whether e may as well be from the background as from a request.
func (b background) mayInclude(e *tap.Exchange) bool {
	return !e.HasID() && b.shared[labelTrait(e)]
}

// findBackground analyzes the samples, and their courses by the leader and the request.
func (p *Profile) findBackground(samples []Sample, courses [4][]requestTrace) {
	b := background{idle: make(map[trait]map[int]int), shared: make(map[trait]bool)}
	var withStrays int            // samples
	var idleTime [2]time.Duration // of each request's node
	for _, sample := range samples {
		idle := sample.idleExchanges()
		if slices.ContainsFunc(idle, (*tap.Exchange).SendsID) {
			withStrays++
		}
		for _, e := range idle {
			if e.SendsID() {
				p.Strays = append(p.Strays, e)
				continue
			}
			if b.idle[labelTrait(e)] == nil {
				p.Background = append(p.Background, e)
			}
			b.add(e)
		}
		for _, s := range sample.Trace.Slices {
			idleTime[s.Request] += sample.Recording.Ended.Sub(sample.Trace.Slices[0].Began) - s.Ended.Sub(s.Began)
		}
	}
	// Strays may occur in only one of the two serial orders, which is half of the samples. In a third or fewer, they are chance.
	if 3*withStrays <= len(samples) {
		p.Strays = nil
	}
	p.workers = make(map[int]bool)
	for _, e := range p.Strays {
		if e.OfOther() {
			p.workers[e.Link.From] = true
		}
	}
	for _, alike := range courses {
		b.findShared(alike, idleTime[alike[0].request])
	}
	p.background = b
	p.Background = slices.DeleteFunc(p.Background, b.mayInclude)
}

func (s Sample) idleExchanges() []*tap.Exchange {
	scheduled := make(map[*tap.Exchange]bool)
	for _, slice := range s.Trace.Slices {
		for _, step := range slice.Steps {
			scheduled[step.Exchange] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(s.Recording.Exchanges), func(e *tap.Exchange) bool {
		return scheduled[e] || !e.IsWork() || e.OfOther() && s.isNested(e)
	})
}

// isNested reports whether the sender of e was working on a request of its own, as a connection pooler or another service does.
// e is then a part of that exchange.
func (s Sample) isNested(e *tap.Exchange) bool {
	return slices.ContainsFunc(s.Recording.Exchanges, func(outer *tap.Exchange) bool {
		return outer.Link.To == e.Link.From && !e.At.Before(outer.At) && !e.At.After(outer.At.Add(outer.Latency))
	})
}

func (b background) add(e *tap.Exchange) {
	for _, t := range traitsOf(e) {
		if b.idle[t] == nil {
			b.idle[t] = make(map[int]int)
		}
		b.idle[t][e.Link.From]++
	}
}

// findShared marks the traits that are more frequent during the calls of a request than their rate on the idle node explains.
func (b background) findShared(alike []requestTrace, idleTime time.Duration) {
	var callTime time.Duration
	var node int
	counts := make(map[trait]int)
	for _, c := range alike {
		callTime += c.returned.Sub(c.began)
		for _, s := range c.steps {
			if s.HasID() || s.Prepares() || s.Passed.After(c.returned) { // it is enough to hold a statement when it is executed
				continue
			}
			node = s.Link.From
			for _, t := range traitsOf(s.Exchange) {
				counts[t]++
			}
		}
	}
	for t, count := range counts {
		expected := float64(b.idle[t][node]) * callTime.Seconds() / idleTime.Seconds()
		if excess := float64(count) - expected; b.idle[t] != nil && excess > float64(len(alike))/2 {
			b.shared[t] = true
		}
	}
}
