// Package faultplan describes one trial of explore.Run as data: the test's choices, and its faults
// with their timing. It generates random plans, simplifies them, and reads and writes their files.
// It starts no process and injects no fault.
package faultplan

import (
	"time"

	"github.com/distkit/dist/internal/search/vary"
)

// A Plan is everything about a trial that is not left to the scheduling of real processes.
type Plan struct {
	Seed     uint64   // seeds the clients and the faults' random choices
	Schedule uint64   // with Seed, it decides all that is left in a simulation
	Origin   string   // lets a simulation repeat the trial that has drawn the steps; opaque, and "" once a replay stands in for that trial
	Choices  []Choice // one for each call of explore.Choose, in order
	Nodes    []string // the nodes that the steps were drawn for; nil if unknown
	Steps    []Step

	// Real processes ignore these.
	Vary        vary.Odds // nil for a calm trial
	Yields      []string  // the sites or functions at which goroutines may yield; nil: all
	Fingerprint string    // of the simulated run with this Schedule or Origin; "" if unknown
}

// IsSimulated reports whether the plan is that of a simulated failure.
func (p Plan) IsSimulated() bool {
	return p.Schedule != 0 || p.Origin != "" || p.Fingerprint != "" || len(p.Vary) > 0 || len(p.Yields) > 0
}

// Calm returns the plan without any variation.
func (p Plan) Calm() Plan {
	p.Vary = nil
	p.Yields = nil
	return p
}

// Without returns the plan without one kind of variation.
func (p Plan) Without(kind vary.Kind) Plan {
	p.Vary = p.Vary.With(kind, 0)
	if kind == vary.Yield {
		p.Yields = nil
	}
	return p
}

// Outlasts reports whether the steps take too long for a trial with a limit. That would look like a hang.
func (p Plan) Outlasts(limit time.Duration) bool {
	const checks = 2 * time.Minute
	var longest, sum Duration
	for _, s := range p.Steps {
		length := s.After + s.For
		if s.IsOnMessages() {
			length += Duration(s.Args.Window + s.Args.Delay + s.Args.Jitter)
		}
		longest, sum = max(longest, s.At+length), sum+length
	}
	if longest > Duration(limit) {
		return true
	}
	return p.IsSimulated() && sum > Duration(limit-checks) // others have run, so their steps overlap
}

// A Choice is the result of one call of explore.Choose.
type Choice struct {
	Index int    `json:"index"`          // among the call's values, from 0
	Value string `json:"value"`          // that value as text, for the reader and to detect that the test has changed
	Code  string `json:"code,omitempty"` // the source line of the call, which matches the choice to its call in a replay
}
