package order

import (
	"fmt"
	"hash/crc32"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// A Profile describes two requests as they run one after the other. With the zero Profile, all that a node sends during a request
// is part of it.
type Profile struct {
	// Exchanges has one example of each usual command.
	Exchanges []*tap.Exchange
	// Background has one example of each label that the nodes send, and the requests do not.
	Background []*tap.Exchange
	// Strays have the id although no request was running on their node. They are nil unless that is usual.
	Strays []*tap.Exchange
	// Folded, unless it is nil, stands for the end of a long pipeline.
	Folded *tap.Exchange
	// SharesKey says that both requests send something that is new in each run, even if that is not the id.
	SharesKey bool
	// Pace is the usual length of the slowest step, up to the next one.
	Pace time.Duration
	// Linger is how long a request may go on after its call has returned.
	Linger time.Duration

	behaviors  [2]behavior
	background background
	workers    map[int]bool    // the nodes outside the service that send Strays; those count as steps of the running request
	vocabulary map[string]bool // the words of labels that do not change from run to run
}

// A behavior is what one request does.
type behavior struct {
	usual     map[uint32]int // how often it sends each command, in the serial order that has more of them
	parallel  bool           // it uses several connections at once
	mayHaveID bool
	changes   bool // it may change some data for the id
}

func (h behavior) has(s *Step) bool { return h.usual[s.point.Command] > 0 }

// A Sample is a serial run.
type Sample struct {
	Trace     *Trace
	Recording *tap.Recording // it should go on for a while after the trace, to show the background traffic
}

// NewProfile analyzes equally many samples of each serial order. It fails beyond tap.MaxTurns and tap.MaxExchanges.
func NewProfile(samples []Sample) (*Profile, error) {
	if slices.ContainsFunc(samples, func(s Sample) bool { return s.Recording.Overflow }) {
		return nil, tap.ErrOverflow
	}
	var courses [4][]requestTrace // by the leader and the request
	for _, sample := range samples {
		t := sample.Trace
		for _, s := range t.Slices {
			i := 2*t.Order.Leader + s.Request
			courses[i] = append(courses[i], requestTrace{s.Request, s.Began, t.returned[s.Request], slices.Clone(s.Steps)})
		}
	}
	p := &Profile{vocabulary: make(map[string]bool), SharesKey: shareKey(samples)}
	p.findBackground(samples, courses)
	for _, alike := range courses {
		for i := range alike {
			c := &alike[i]
			c.steps = slices.DeleteFunc(c.steps, func(s *Step) bool {
				return p.background.includes(s.Exchange) || (p.background.mayInclude(s.Exchange) && s.Passed.After(c.returned))
			})
			if len(c.steps) > tap.MaxTurns {
				return nil, tap.ErrTooLong
			}
		}
		for word := range usualCounts(alike, func(s *Step) []string { return wordsOf(s.Name()) }) {
			p.vocabulary[word] = true
		}
	}
	for i := range p.behaviors {
		p.behaviors[i].usual = make(map[uint32]int)
	}
	for _, alike := range courses {
		p.learn(alike)
	}
	return p, nil
}

// Length returns how many exchanges a request usually has, on its paths in both serial orders together.
func (p *Profile) Length(request int) (n int) {
	for _, count := range p.behaviors[request].usual {
		n += count
	}
	return n
}

// MayHaveID reports whether an exchange of a request has the id, or cannot be read.
func (p *Profile) MayHaveID(request int) bool { return p.behaviors[request].mayHaveID }

// commandOf returns the Command of a Point for e.
func (p *Profile) commandOf(e *tap.Exchange) uint32 {
	words := slices.DeleteFunc(wordsOf(e.Name()), func(w string) bool { return p.vocabulary != nil && !p.vocabulary[w] })
	return crc32.ChecksumIEEE(fmt.Appendln(nil, e.Group, words, e.HasID()))
}

// wordsOf returns the words of a label that have no digits.
func wordsOf(label string) []string {
	words := strings.FieldsFunc(label, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
	return slices.DeleteFunc(words, func(w string) bool { return strings.ContainsFunc(w, unicode.IsDigit) })
}

// A requestTrace is one request in one sample.
type requestTrace struct {
	request         int
	began, returned time.Time
	steps           []*Step
}

// learn adds the courses of one request in one serial order.
func (p *Profile) learn(alike []requestTrace) {
	h := &p.behaviors[alike[0].request]
	usual := usualCounts(alike, func(s *Step) []uint32 { return []uint32{p.commandOf(s.Exchange)} })
	var paces []time.Duration
	for _, c := range alike {
		c.steps = slices.DeleteFunc(c.steps, func(s *Step) bool { return usual[p.commandOf(s.Exchange)] == 0 && !s.HasID() })
		for _, s := range c.steps {
			command := p.commandOf(s.Exchange)
			isNew := p.behaviors[0].usual[command] == 0 && p.behaviors[1].usual[command] == 0
			if usual[command] > 0 && isNew {
				p.Exchanges = append(p.Exchanges, s.Exchange)
			}
			h.usual[command] = max(h.usual[command], usual[command])
			h.mayHaveID = h.mayHaveID || s.MayHaveID()
			if s.Limit(false) != "" {
				p.Folded = s.Exchange
			}
		}
		h.changes = h.changes || mayChangeData(c.steps)
		paces = append(paces, c.pace())
		c.steps = slices.DeleteFunc(c.steps, func(s *Step) bool { return p.background.mayInclude(s.Exchange) })
		h.parallel = h.parallel || c.isParallel()
		if trail := c.trail(); trail > 0 {
			p.Linger = max(p.Linger, trail*3/2+minTimeout)
		}
	}
	p.Pace = max(p.Pace, median(paces))
}

// usualCounts returns the median number of each key in some courses, unless that is 0.
func usualCounts[K comparable](courses []requestTrace, keysOf func(*Step) []K) map[K]int {
	counts := make(map[K][]int) // by course
	for i, c := range courses {
		for _, s := range c.steps {
			for _, key := range keysOf(s) {
				if counts[key] == nil {
					counts[key] = make([]int, len(courses))
				}
				counts[key][i]++
			}
		}
	}
	usual := make(map[K]int)
	for key, each := range counts {
		usual[key] = median(each)
	}
	maps.DeleteFunc(usual, func(_ K, n int) bool { return n == 0 })
	return usual
}

func median[N int | time.Duration](values []N) N {
	slices.Sort(values)
	return values[len(values)/2]
}

func (c requestTrace) pace() (slowest time.Duration) {
	last := c.began
	for _, s := range c.steps {
		slowest = max(slowest, s.Passed.Sub(last))
		last = s.Passed
	}
	return max(slowest, c.returned.Sub(last))
}

// trail returns for how long the steps have gone on after the call had returned.
func (c requestTrace) trail() (longest time.Duration) {
	for _, s := range c.steps {
		longest = max(longest, s.Passed.Sub(c.returned), s.answered.Sub(c.returned))
	}
	return longest
}

func (c requestTrace) isParallel() bool {
	for i := 1; i < len(c.steps); i++ {
		earlier, s := c.steps[i-1], c.steps[i]
		if s.Previous() != earlier.Exchange && earlier.answered.After(s.Passed) {
			return true
		}
	}
	return false
}

// minTimeout allows for the jitter of a machine that is not overloaded.
const minTimeout = 20 * time.Millisecond

// WaitTimeout returns the time after which a request that makes no progress is probably waiting for something.
func (p *Profile) WaitTimeout() time.Duration { return minTimeout + 2*p.Pace }
