package yield

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/vary"
)

// This file lists the stalls that are worth a trial each. A stall among other pauses is often masked by them, and a lottery needs many
// trials to try each site.

// A survey follows the tests of one trial.
type survey struct {
	sites  []*site // of the user's code, in the order of their first offers
	waits  []wait  // that end within vary.AimedStall of some offer, if it comes late enough
	timers []vary.Single
}

// A wait is a sleep, a timer or a deadline.
type wait struct{ length, until time.Duration }

// maxWaits is how many waits a survey follows at once.
const maxWaits = 8

// BeginSurvey has the Chooser note the offers from now on. Further calls do nothing.
func (c *Chooser) BeginSurvey() {
	if c.survey == nil {
		c.survey = new(survey)
	}
}

// NoteWait tells a survey of a sleep, a timer or a deadline that has just been set.
func (c *Chooser) NoteWait(length time.Duration) {
	if all := c.survey; all != nil && length <= 2*vary.LongestStall { // longer ones mostly guard against a hang
		w := wait{length.Round(time.Millisecond), c.queue.Now() + length}
		all.waits = slices.DeleteFunc(all.waits, func(earlier wait) bool { return earlier.length == w.length })
		all.waits = append(all.waits[max(len(all.waits)-maxWaits+1, 0):], w)
	}
}

// noteOffer takes the offer that a site has just had. all may be nil.
func (all *survey) noteOffer(s *site, now time.Duration) {
	if all == nil || s.library != nil {
		return
	}
	if !s.isSurveyed {
		s.isSurveyed, all.sites = true, append(all.sites, s)
	}
	for _, w := range all.waits {
		if pause := w.until - now + vary.TimerSlack; w.until > now && pause <= vary.AimedStall && !slices.Contains(s.aimedAt, w.length) {
			s.aimedAt = append(s.aimedAt, w.length)
			all.timers = append(all.timers, vary.Single{Site: s.id, Offer: s.offers, Pause: pause})
		}
	}
}

// Aims returns what a survey has found: a stall without a length at the last offer of each site, and then those that just let a timer
// fire first.
func (c *Chooser) Aims() (aims []vary.Single) {
	if c.survey == nil {
		return nil
	}
	for _, s := range c.survey.sites {
		aims = append(aims, vary.Single{Site: s.id, Offer: s.offers})
	}
	return append(aims, c.survey.timers...)
}
