package suite

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file adds up what the trials of a search have shown about each test and subtest. It runs nothing.

// An attempt is a trial that has run.
type attempt struct {
	recipe  recipe
	omitted []string // the tests and subtests that the search has left out of it
	run     sim.PlainRun
}

// whole returns the recipe with what the search has left out.
func (a attempt) whole() recipe { return a.recipe.omitting(a.omitted) }

func (a attempt) isCalm() bool { return a.recipe.trial().Plan.Vary == nil }

// An occurrence is a failure in a trial.
type occurrence struct {
	attempt
	sim.PlainFailure
}

// is reports whether a failure is the same one, in any trial.
func (o occurrence) is(f sim.PlainFailure) bool { return f.Test == o.Test && f.Origin() == o.Origin() }

// isCostlyHang reports whether the failure takes too long to repeat it many times.
func (o occurrence) isCostlyHang() bool {
	return (o.How == sim.Hang || o.How == sim.Deadlock) && o.run.CPU > usualCost
}

// in returns the same failure in another trial.
func (o occurrence) in(a attempt) (_ occurrence, occurs bool) {
	if i := slices.IndexFunc(a.run.Failures, o.is); i >= 0 {
		return occurrence{a, a.run.Failures[i]}, true
	}
	return occurrence{}, false
}

// A limit is something that a trial has lacked.
type limit struct {
	text    string // one line, the same for all tests that have it
	details string
	recipe  recipe // that shows it
}

// An ending is how a test has ended in a trial, or has reached a limit.
type ending struct {
	origins []string // of its own failures, sorted
	lacked  []string // the requests that were denied to it, sorted
	omitted int      // how many tests the trial has left out; with fewer, the test may have had what they set up
}

// A record is the evidence on one test or subtest.
type record struct {
	name      string
	endings   []ending // the distinct ones
	wholePass int      // the most tests left out of a trial in which it has passed with all its subtests; -1 if it never has
	skips     bool     // in some trial

	stop       *limit // that has ended a trial
	needsNodes bool
	faked      *limit
	denied     *limit // to it or its parents, in a trial in which it has failed or skipped
	cases      []*failureCase
}

// evidence has the records of a search.
type evidence struct {
	records    map[string]*record
	order      []*record
	calmTrials int
	isVaried   bool // another seed could have changed some trial
}

func (e *evidence) record(name string) *record {
	r := e.records[name]
	if r == nil {
		if e.records == nil {
			e.records = make(map[string]*record)
		}
		r = &record{name: name, wholePass: -1}
		e.records[name], e.order = r, append(e.order, r)
	}
	return r
}

// add notes how the tests of a trial have ended, and what they have lacked.
func (e *evidence) add(a attempt) {
	e.isVaried = e.isVaried || !a.run.Facts.Unvaried
	if a.isCalm() {
		e.calmTrials++
	}
	// A check that a timeout has expired during a computation fails with every seed, and passes on real Go. A stall can let it pass
	// here too, which would make it a flake.
	isRare := len(a.recipe.with) > 0
	origins := make(map[string][]string)
	for _, f := range a.run.Failures {
		origins[f.Test] = append(origins[f.Test], f.Origin())
		e.noteDenial(a, f.Test)
	}
	for t := range a.run.Log.All() {
		isStopped := a.run.Stop != nil && a.run.Stop.Test == t.Name
		switch r := e.record(t.Name); {
		case t.Verdict == transcript.Skip && origins[t.Name] == nil:
			r.skips = true
			e.noteDenial(a, t.Name)
		case isRare:
		case t.Verdict != "", isStopped, origins[t.Name] != nil:
			r.addEnding(a, origins[t.Name])
			isWhole := !slices.ContainsFunc(a.omitted, func(name string) bool { return transcript.Contains(t.Name, name) })
			if t.Verdict == transcript.Pass && isWhole && a.run.Failures == nil {
				r.wholePass = max(r.wholePass, len(a.omitted))
			}
		}
	}
	if a.run.Stop == nil && !isRare {
		e.record("").addEnding(a, origins[""])
	}
	for _, l := range a.run.Limits {
		if r := e.record(l.Test); l.IsFaked && r.faked == nil {
			r.faked = &limit{"it depends on " + subject(l), l.Request, a.recipe}
		}
	}
}

func (r *record) addEnding(a attempt, origins []string) {
	end := ending{slices.Compact(slices.Sorted(slices.Values(origins))), lackedBy(a.run, r.name), len(a.omitted)}
	isAlike := func(old ending) bool {
		return slices.Equal(old.origins, end.origins) && slices.Equal(old.lacked, end.lacked)
	}
	if i := slices.IndexFunc(r.endings, isAlike); i >= 0 {
		r.endings[i].omitted = max(r.endings[i].omitted, end.omitted)
	} else {
		r.endings = append(r.endings, end)
	}
}

// lackedBy returns the things in limitsOf, sorted.
func lackedBy(run sim.PlainRun, test string) (things []string) {
	for _, l := range limitsOf(run, test) {
		things = append(things, digits().ReplaceAllString(subject(l), "")) // a port, for example, may follow the seed
	}
	return slices.Compact(slices.Sorted(slices.Values(things)))
}

var digits = lazy.Regexp(`\d+`)

func isSubset(some, of []string) bool {
	return !slices.ContainsFunc(some, func(s string) bool { return !slices.Contains(of, s) })
}

func (e *evidence) noteDenial(a attempt, test string) {
	if r, limits := e.record(test), limitsOf(a.run, test); r.denied == nil && limits != nil {
		r.denied = &limit{subject(limits[0]), limits[0].Request, a.recipe}
	}
}

// limitsOf returns what a trial has denied to a test, to its parents, or to TestMain, before that had failed.
func limitsOf(run sim.PlainRun, test string) (limits []job.Limit) {
	for _, l := range run.Limits {
		if transcript.Contains(l.Test, test) && !l.IsAfterFailure {
			limits = append(limits, l)
		}
	}
	return limits
}

// subject returns what was denied or faked, without who has asked for it.
func subject(l job.Limit) string {
	thing, _ := facts.CutRequest(l.Request)
	return thing
}

// hasPassed reports whether a test has ended without a failure of its own, in a trial that has left out at least so many.
func (e *evidence) hasPassed(name string, omitted int) bool {
	r := e.records[name]
	return r != nil && slices.ContainsFunc(r.endings, func(end ending) bool { return len(end.origins) == 0 && end.omitted >= omitted })
}

// isConstant reports whether no trial shows that a test can get past a failure, while it lacks the same things.
func (e *evidence) isConstant(c *failureCase) bool {
	f, r := c.first, e.record(c.first.Test)
	var others []string // which may have ended the test, too
	for _, other := range f.run.Failures {
		if other.Test == f.Test && !f.is(other) {
			others = append(others, other.Origin())
		}
	}
	lacked := lackedBy(f.run, f.Test)
	getsPast := func(end ending) bool {
		return end.omitted >= len(f.omitted) && isSubset(end.origins, others) && isSubset(lacked, end.lacked)
	}
	// A subtest may have another name with each seed.
	parentPasses := false
	for name := f.Test; strings.Contains(name, "/") && !r.skips && !e.hasPassed(f.Test, 0); {
		name = name[:strings.LastIndexByte(name, '/')]
		parentPasses = parentPasses || e.records[name] != nil && e.records[name].wholePass >= len(f.omitted)
	}
	// A failure that needs a variation is a flake, even if the test always fails at a later line, or meets a limit only on its way to
	// fail. But one limit can fail a test at any line, and a random choice may lead to it.
	const few, many = 2, 6
	needsVariation := !c.inCalm && (lacked == nil && e.calmTrials >= few || e.hasPassed(f.Test, len(f.omitted)) && e.calmTrials >= many)
	return !slices.ContainsFunc(r.endings, getsPast) && !parentPasses && !needsVariation && !c.rarity.isNeeded()
}
