package explore

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// This file handles marks, the "known" fields of saved plans. It tells the user what a mark hides, and when to change it.

// skipKnown skips the subtest of a marked plan that failed as expected. A plan without a signature, because it is
// old or handwritten, adopts the identity of the failure in its replay.
func (e *exploration) skipKnown(t testing.TB, p *corpus.Entry, o search.Outcome) {
	t.Helper()
	o.Discard()
	id := o.Failure.Identity
	switch {
	case p.Identity.Signature == "":
		p.Identity, e.searcher.Known = id, append(e.searcher.Known, id)
		e.live(t)("%s has no signature, so its mark accepts whatever failure it has: to accept only this one, add %s", p.Path, identityFields(id))
	case !o.Has(p.Identity):
		t.Logf("explore: the plan has had another known failure than its own: %s", inert.Line(id.Title()))
	case !p.Identity.Covers(id): // the replay had both failures
	case p.Identity.Signature != id.Signature:
		t.Logf("explore: the signature in %s is that of an earlier release, and may not survive edits: to renew it, replace it with %s", p.Path, identityFields(id))
	case p.Identity.Detail != id.Detail, !p.Identity.HasCode() && id.HasCode():
		t.Logf("explore: %s: to narrow it, write %s", breadth(id), identityFields(id))
	}
	scope.Skipped(t.Name(), "the failure of a saved plan is known")
	t.Skipf("explore: %s is a known failure: %s\n%s", p.Path, inert.Line(p.Known), oneLine(o.Failure))
}

// noteStruck records which known failures occurred in a trial. Trials call it concurrently.
func (e *exploration) noteStruck(r trial.Result) {
	var excusing *corpus.Entry
	causes := r.Plan.Causes()
	unmarked := causes & finding.OptIn
	for _, m := range e.marks {
		if !r.Has(m.Identity) {
			continue
		}
		e.struck.Store(m, true)
		if id := m.Mark(); id.Needs != 0 && id.MayFollow(causes) {
			excusing, unmarked = m, unmarked&^id.Needs
		}
	}
	if excusing != nil && unmarked != 0 {
		e.doubted.Store(excusing, true)
	}
}

// doubtedMarks returns a gap for each mark that may hide a bug which needs the mark's faults and others.
func (e *exploration) doubtedMarks() (gaps owed.List) {
	for _, m := range e.marks {
		if _, ok := e.doubted.Load(m); ok && e.settings.search > 0 {
			gaps = append(gaps, owed.Cause.Unmet(m.Name(), "its mark has excused trials whose disk errors, damage or clock faults may have hit another bug"))
		}
	}
	return gaps
}

// reviewMarks reports, for each marked plan that passed, whether its mark can be removed. It must be called after
// all trials.
func (e *exploration) reviewMarks() {
	say := e.live(e.test)
	for _, m := range e.marks {
		r := e.replays[m.Path]
		if r == nil {
			continue
		}
		_, struck := e.struck.Load(m)
		switch verdict, _ := r.Verdict(); {
		case verdict != judge.Passed:
		case struck:
			say("%s passes, but other trials still have its failure: keep its mark", m.Path)
		case m.IsRare() || r.Untried > 0:
			say(`%s passes, but may have missed its failure: remove "known" if a search no longer hits that`, m.Path)
		default:
			say(`%s no longer fails (%s passed), so its mark can go: remove "known", which would hide the bug if it came back`, m.Path, plural.Either(r.Trials(), "try", "tries"))
		}
	}
}

// breadth describes which failures a mark hides if its identity has no detail and no statements.
func breadth(id finding.Identity) string {
	return fmt.Sprintf(`"known" in this plan hides every failure with the signature %q`, id.Signature)
}

// compareWithMarks notes why the marks do not excuse a failure.
func (e *exploration) compareWithMarks(f *discovery) {
	if e.marks == nil {
		return
	}
	id := f.failure.Failure.Identity
	if i := slices.IndexFunc(e.marks, func(m *corpus.Entry) bool { return m.Identity.Covers(id) }); i >= 0 {
		other := ""
		if !e.marks[i].Mark().MayFollow(f.plan.Causes()) {
			other = ", but after other kinds of fault"
		}
		f.note("%s marks such a failure as known%s: if this is the same bug, mark this plan too, or delete it", e.marks[i].Path, other)
		return
	}
	f.note("no plan marks this failure: %s", id.Title())
	for _, m := range e.marks {
		_, struck := e.struck.Load(m)
		switch {
		case m.Identity.Broad().Covers(id):
			f.note(`%s differs only in its detail (%s): if that is mere data, remove its "detail", and delete this plan`, m.Path, m.Identity.Detail)
		case struck || e.replays[m.Path] == nil:
		// The failure's identity may have changed because the check was edited, its function was renamed, or dist was upgraded.
		case m.Identity.Signature == id.Signature:
			f.note("%s did not have its known failure, which was at %q, not at %q: %s", m.Path, m.Identity.Code, id.Code, renewal)
		default:
			f.note("%s did not have its known failure (%s): %s", m.Path, m.Identity.Title(), renewal)
		}
	}
}

const renewal = `if this is the same bug, renew that mark: move its "known" to this plan, and delete it`

// identityFields formats an identity as it appears in a plan file.
func identityFields(id finding.Identity) string {
	return inert.Line(strings.Join(faultplan.IdentityFields(id), " "))
}
