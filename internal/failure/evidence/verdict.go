package evidence

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/config"
)

// An Outcome is what becomes of a test.
type Outcome int

// The outcomes, from the best to the worst.
const (
	Pass Outcome = iota
	Skip
	Fail
)

// A Policy holds the user's settings for missing evidence. The zero Policy has the defaults.
type Policy struct {
	Strict bool     // a test fails instead of being skipped for something that the machine lacks
	All    bool     // and also for evidence that is missing by chance
	Accept []string // each is KIND or KIND:SUBJECT, optionally followed by @TEST
}

// PolicyOf returns the policy that a configuration sets.
func PolicyOf(c *config.Config) Policy {
	return Policy{Strict: c.Strict, All: c.StrictAll, Accept: c.AcceptGaps}
}

// Evidence is what is known about a test, or about one search or sweep in it.
type Evidence struct {
	Test   string // "" where the context names it
	Failed bool   // a failure was seen, and nothing explains it away
	Items  List
}

// A Verdict is an outcome, with the lines that explain it. They are safe to print.
type Verdict struct {
	Outcome Outcome
	Lines   []string // "not checked: …" and "not covered: …"; none for a pass
	Notes   []string // "accepted gap: …"
}

// StrictFailure explains why a gap has failed a test or a command.
const StrictFailure = "DIST_STRICT, or strict in distributed.toml, does not allow this skip: make the test cover the gap, or add the name in brackets to accept_gaps"

// Decide returns the verdict on some evidence. It is pure, and the only place that knows what follows from a [Cause].
func (p Policy) Decide(e Evidence) Verdict {
	prefix := ": "
	if e.Test != "" {
		prefix += e.Test + ": "
	}
	missing := p.Missing(e.Test, e.Items)
	unchecked := missing.Such(func(i Item) bool { return i.Cause.gravity() >= Always.gravity() })
	gaps := missing.Such(func(i Item) bool { return !unchecked.Has(i) })
	v := Verdict{
		Lines: slices.Concat(unchecked.lines("not checked"+prefix), gaps.lines("not covered"+prefix)),
		Notes: e.Items.Unmet().Such(func(i Item) bool { return !missing.Has(i) }).lines("accepted gap" + prefix),
	}
	switch {
	case e.Failed, len(unchecked) > 0:
		v.Outcome = Fail
	case slices.ContainsFunc(gaps, p.forbids):
		v.Outcome, v.Lines = Fail, append(v.Lines, StrictFailure)
	case len(gaps) > 0:
		v.Outcome = Skip
	}
	return v
}

// Missing returns the items that keep a test from passing: those that are neither met nor accepted.
func (p Policy) Missing(test string, l List) List {
	return l.Such(func(i Item) bool { return !i.Met && !p.accepts(test, i) })
}

// forbids reports whether a test fails instead of being skipped for a gap.
func (p Policy) forbids(gap Item) bool {
	return p.All && gap.Cause != Allowed || p.Strict && gap.Cause == Machine
}

// accepts reports whether an entry of Accept names the item, for all tests, for this one, or for one of its parents.
func (p Policy) accepts(test string, item Item) bool {
	for _, entry := range p.Accept {
		for _, name := range []string{item.Kind, item.Name()} {
			parent, limited := strings.CutPrefix(entry, name+"@")
			coversTest := limited && strings.HasPrefix(test+"/", parent+"/")
			if entry == name || coversTest {
				return true
			}
		}
	}
	return false
}
