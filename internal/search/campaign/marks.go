package campaign

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// This file handles marks, the "known" fields of saved plans. It tells the user what a mark hides, and when to change it.

// A mark is a saved plan whose failure is marked "known".
type mark struct {
	*corpus.Entry
	occurred   atomic.Bool // some trial has had its failure
	mayHideBug atomic.Bool // it has excused a trial with kinds of fault that no marked plan has
}

type marks []*mark

func (ms *marks) add(p *corpus.Entry) { *ms = append(*ms, &mark{Entry: p}) }

// lacksSignature reports whether a plan is marked, but is too old to say which failure it accepts, or is handwritten.
func lacksSignature(p *corpus.Entry) bool { return p.Known != "" && p.Identity.Signature == "" }

// inReplay returns the failures that a replay accepts.
func (ms marks) inReplay() (known finding.Set) {
	for _, m := range ms {
		known = append(known, m.Identity)
	}
	return known
}

// inSearch returns the failures that a search accepts: only after faults like those of their plans.
func (ms marks) inSearch() (known finding.Set) {
	for _, m := range ms {
		known = append(known, m.Mark())
	}
	return known
}

// observe records which known failures occurred in a trial. Trials call it concurrently.
func (ms marks) observe(r trial.Result) {
	var excusing *mark
	causes := r.Plan.Causes()
	unmarked := causes & finding.OptIn
	for _, m := range ms {
		if !r.Has(m.Identity) {
			continue
		}
		m.occurred.Store(true)
		if id := m.Mark(); id.Needs != 0 && id.MayFollow(causes) {
			excusing, unmarked = m, unmarked&^id.Needs
		}
	}
	if excusing != nil && unmarked != 0 {
		excusing.mayHideBug.Store(true)
	}
}

// gaps returns one for each mark that may hide a bug which needs the mark's faults and others.
func (ms marks) gaps() (gaps evidence.List) {
	for _, m := range ms {
		if m.mayHideBug.Load() {
			gaps = append(gaps, evidence.Known.Unmet(m.Name(), evidence.Chance, "its \"known\" field has excused trials whose disk errors, damage or clock faults may have hit another bug"))
		}
	}
	return gaps
}

// acceptKnown completes the result of a marked plan that failed as expected. A plan without a signature adopts the identity of the
// failure in its replay.
func acceptKnown(r Result) Result {
	p, o := r.Plan, r.Tally.End
	o.Discard()
	note := func(format string, args ...any) { r.Notes = append(r.Notes, fmt.Sprintf(format, args...)) }
	switch id := o.Failure.Identity; {
	case p.Identity.Signature == "":
		p.Identity = id
		r.Warnings = append(r.Warnings, fmt.Sprintf("%s has no signature, so its \"known\" field accepts any failure: to accept only this one, add %s", p.Path, identityFields(id)))
	case !o.Has(p.Identity):
		note("the plan hit a known failure other than its own: %s", inert.Line(id.Title()))
	case !p.Identity.Covers(id): // the replay had both failures
	case p.Identity.Signature != id.Signature:
		note("the signature in %s is that of an earlier release, and may not survive edits: to renew it, replace it with %s", p.Path, identityFields(id))
	case p.Identity.Detail != id.Detail, !p.Identity.HasCode() && id.HasCode():
		note("%s: to narrow it, write %s", breadth(id), identityFields(id))
	}
	r.Verdict = judge.Known
	r.Reason = fmt.Sprintf("%s is a known failure: %s\n%s", p.Path, inert.Line(p.Known), o.Failure.Summary())
	r.SkipCause = "the failure of a saved plan is known"
	return r
}

// ReviewMarks says, for each marked plan that has passed, whether its mark can be removed. Call it after all trials.
func (c *Campaign) ReviewMarks() (warnings []string) {
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	for _, m := range c.marks {
		switch r, wasReplayed := c.replays.byPath[m.Path]; {
		case !wasReplayed, r.Verdict != judge.Passed:
		case m.occurred.Load():
			warn("%s passes, but other trials still hit its failure: keep its \"known\" field", m.Path)
		case r.isUnsure():
			warn(`%s passes, but may have missed its failure: remove "known" if a search no longer hits that failure`, m.Path)
		default:
			warn(`%s no longer fails (%s passed): remove "known", which would hide the bug if it came back`, m.Path, plural.Either(r.Tally.Trials(), "try", "tries"))
		}
	}
	return warnings
}

// isUnsure reports whether the pass of a replay would prove little.
func (r Result) isUnsure() bool { return r.Plan.IsRare() || (r.Tally != nil && r.Tally.Untried > 0) }

// breadth describes which failures a mark hides if its identity has no detail and no statements.
func breadth(id finding.Identity) string {
	return fmt.Sprintf(`"known" in this plan hides every failure with the signature %q`, id.Signature)
}

// compareWithMarks notes why the marks do not excuse a failure.
func (c *Campaign) compareWithMarks(f *Failure) {
	if c.marks == nil {
		return
	}
	id := f.Trial.Failure.Identity
	if i := slices.IndexFunc(c.marks, func(m *mark) bool { return m.Identity.Covers(id) }); i >= 0 {
		other := ""
		if !c.marks[i].Mark().MayFollow(f.Plan.Causes()) {
			other = ", but after other kinds of fault"
		}
		f.note("%s marks such a failure as known%s: if this is the same bug, mark this plan too, or delete it", c.marks[i].Path, other)
		return
	}
	f.note("no plan marks this failure: %s", id.Title())
	for _, m := range c.marks {
		_, wasReplayed := c.replays.byPath[m.Path]
		switch {
		case m.Identity.Broad().Covers(id):
			f.note(`%s differs only in its detail (%s): if that detail is only data that varies between runs, remove "detail" from that plan, and delete the new one`, m.Path, m.Identity.Detail)
		case m.occurred.Load() || !wasReplayed:
		// The failure's identity may have changed because the check was edited, its function was renamed, or dist was upgraded.
		case m.Identity.Signature == id.Signature:
			f.note("%s did not have its known failure, which was at %q, not at %q: %s", m.Path, m.Identity.Code, id.Code, renewal)
		default:
			f.note("%s did not have its known failure (%s): %s", m.Path, m.Identity.Title(), renewal)
		}
	}
}

const renewal = `if this is the same bug, move "known" from that plan to this one, and delete the old plan`

// identityFields formats an identity as it appears in a plan file.
func identityFields(id finding.Identity) string {
	return inert.Line(strings.Join(faultplan.IdentityFields(id), " "))
}
