package observe

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/catch"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/text/nodeset"
)

// This file runs the checks.

// A check is a call of Always or Converges. The Observer's mu guards the fields that change.
type check struct {
	name, at string
	within   time.Duration // 0 for Always
	holds    func(states map[int]any) error
	watch    *load.Watch // samples the load for Converges

	since     time.Time // no set counts as settled before this
	ranAt     time.Time // the last round in which all sets that were due have been checked
	most      int       // the most nodes that it has had at once
	isRetired bool      // it has failed

	opsBefore        int // how many ops the Observer had seen when it was added
	hasRunAfterFault bool

	// An overloaded machine disturbs the nodes, so a failure on one only begins their time again.
	doubts  int
	doubt   error   // the last such failure, with its finding; nil once the check has held for the same set
	doubted settled // that set; if a fault ends it first, the doubt remains
}

func (c *check) converges() bool { return c.within > 0 && !c.isRetired }

// due returns when a set has to have converged.
func (c *check) due(s settled) time.Time { return latest(c.since, s.since).Add(c.within) }

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Add adds a check, which is one of convergence unless within is 0. It reports false if the observation is over.
func (o *Observer) Add(name string, within time.Duration, holds func(states map[int]any) error) bool {
	c := &check{name: name, at: caller(), within: within, holds: holds, since: time.Now()}
	o.mu.Lock()
	if o.isOver {
		o.mu.Unlock()
		return false
	}
	if within > 0 {
		c.watch = o.scope.Measure(within)
	}
	c.opsBefore = o.ops
	o.checks = append(o.checks, c)
	o.mu.Unlock()
	o.review()
	o.wake()
	return true
}

// A round has the states of the nodes that have answered.
type round struct {
	began        time.Time
	states       map[int]any
	isLast       bool
	isAfterFault bool
}

// A violation says why a check has failed.
type violation struct {
	text      string // follows the name of the check
	reason    error
	isSilence bool
	set       settled // zero for Always
}

func (o *Observer) runChecks(r round) {
	o.mu.Lock()
	checks, sets, lanes := slices.Clone(o.checks), o.sets, slices.Clone(o.lanes)
	o.mu.Unlock()
	for _, c := range checks {
		var v *violation
		switch {
		case c.isRetired, r.began.Before(c.since):
		case c.converges():
			v = o.converge(c, r, sets, lanes)
		case len(r.states) > 0:
			if err := o.call(c, r, maps.Clone(r.states)); err != nil {
				v = &violation{text: "does not hold", reason: err}
			}
		}
		if v != nil {
			o.report(c, r.began, *v, lanes)
		}
	}
}

// call runs the test's function. A panic fails the test, and retires the check.
func (o *Observer) call(c *check, r round, states map[int]any) (err error) {
	o.change(func() { c.most, c.hasRunAfterFault = max(c.most, len(states)), c.hasRunAfterFault || r.isAfterFault })
	catch.Call(func() { err = c.holds(states) }, func(outcome catch.Outcome) {
		if outcome.Panic != nil {
			o.change(func() { c.isRetired = true })
			o.panicked(fmt.Sprintf("the check %q panicked", c.name), outcome)
		}
	})
	return err
}

func (o *Observer) change(f func()) {
	o.mu.Lock()
	defer o.mu.Unlock()
	f()
}

// converge checks the sets that are due. One that lacks an answer waits for another round.
func (o *Observer) converge(c *check, r round, sets []settled, lanes []lane) *violation {
	isComplete, hasHeld, isCleared := true, false, false
	for _, set := range sets {
		due := c.due(set)
		// Deferred calls may have closed the servers before the last round, so that one only makes up for a check that is overdue.
		if r.began.Before(due) || r.isLast && !c.ranAt.Before(due) {
			continue
		}
		states := make(map[int]any)
		for _, i := range set.members {
			if state, ok := r.states[i]; ok {
				states[i] = state
			} else if silence := r.began.Sub(latest(lanes[i].silentSince, due.Add(-c.within))); silence >= c.within {
				reason := fmt.Errorf("%s has not answered for %v", o.nameOf(i), rounded(silence))
				return &violation{text: o.failsFor(set, r.began), reason: reason, isSilence: true, set: set}
			}
		}
		if len(states) < len(set.members) {
			isComplete = false
		} else if err := o.call(c, r, states); err != nil {
			return &violation{text: o.failsFor(set, r.began), reason: err, set: set}
		} else {
			hasHeld, isCleared = true, isCleared || set.is(c.doubted)
		}
	}
	if isComplete && hasHeld {
		o.change(func() {
			if c.ranAt = r.began; isCleared {
				c.doubts, c.doubt = 0, nil
			}
		})
	}
	return nil
}

func (o *Observer) failsFor(set settled, now time.Time) string {
	var names []string
	for _, i := range set.members {
		names = append(names, o.nameOf(i))
	}
	return fmt.Sprintf("does not hold for %s, after %v without a disturbance", nodeset.Format(names), rounded(now.Sub(set.since)))
}

func rounded(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// report fails the test for a violation, unless the machine's load may explain that.
func (o *Observer) report(c *check, at time.Time, v violation, lanes []lane) {
	f := finding.New(finding.Violation, o.Name+": "+c.name)
	f.Detail = finding.Gist(v.reason.Error())
	if state := o.loadDuring(c); state != load.Calm || v.isSilence {
		f.Kind, f.Load = finding.Timeout, state
	}
	headline := fmt.Sprintf("%q %s: %v", c.name, v.text, v.reason)
	lines := []string{headline}
	if o.recording != nil {
		lines = append(lines, fmt.Sprintf("at %.4f s, the states were:", o.recording.Clock(at).Seconds()))
	}
	lines = append(lines, o.lines(lanes)...)
	for _, text := range fault.Active(o.Faults) {
		lines = append(lines, "active fault: "+text)
	}
	text := strings.Join(lines, "\n")

	if f.Load == load.Starved {
		o.change(func() {
			c.doubts, c.since = c.doubts+1, time.Now()
			if c.doubt == nil || v.set.is(c.doubted) {
				c.doubt, c.doubted = f.Text("dist: "+o.Name+": "+text), v.set
			}
		})
		return
	}
	o.change(func() { c.isRetired, c.doubt, o.hasReported = true, nil, true })
	if o.recording != nil {
		o.recording.Record(time.Now(), events.Event{Kind: events.Check, What: c.name, Text: o.Name + ": " + headline, Outcome: events.Failed})
	}
	o.fail(c.at, f, text)
}

// loadDuring says whether the machine has kept the nodes from converging, or has just made them fall apart.
func (o *Observer) loadDuring(c *check) load.State {
	if c.within == 0 {
		return load.Calm
	}
	for _, recent := range []time.Duration{min(c.within, time.Second), c.within / 4} {
		if o.scope.Load(recent) == load.Starved {
			return load.Starved
		}
	}
	return o.scope.Load(c.within)
}
