package search

import (
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/search/judge"
)

// A Tally sums up the outcomes of a series of trials. Its size does not depend on their number.
type Tally struct {
	Earliest Outcome       // the first trial to end
	End      *Outcome      // the trial that ended the series, or nil
	First    *Outcome      // if End is a timeout that recurred when rerun alone: the original trial
	Hurried  bool          // the series stopped starting trials because its deadline was near
	Elapsed  time.Duration // in the calls of Stage.Run that have returned
	Untried  int           // combinations of new choices that a replay has no tries for

	goal        Goal
	unresolved  *Outcome      // a timeout whose rerun was cut off, or nil
	stuck       *Outcome      // the longest trial that was cut off without being starved
	slowest     time.Duration // of the trials that passed
	skipped     string        // why the first skipped trial was skipped
	served      bool          // see Searcher
	interrupted bool

	coverage
	seeking
	excuses map[string]*excused // by name, for each row of excuse.Table
}

// excused holds examples of what one excuse has forgiven.
type excused struct {
	first    Outcome           // the first trial, if the excuse applies to whole trials
	examples map[string]string // by subject: the latest example
	seed     uint64            // of the trial with the latest example
}

// NewTally returns an empty Tally.
func NewTally(goal Goal) *Tally {
	t := &Tally{goal: goal, coverage: newCoverage(), excuses: make(map[string]*excused)}
	for _, e := range excuse.Table {
		t.excuses[e.Name] = &excused{examples: make(map[string]string)}
	}
	return t
}

// Extend gives a series that has ended a later goal, for the next call of Stage.Run.
func (t *Tally) Extend(goal Goal) { t.goal, t.Hurried = goal, false }

// Tries returns the number of tries that a saved plan gets.
func (t *Tally) Tries() int { return t.goal.Tries }

// count adds an outcome, and reports whether the series goes on.
func (t *Tally) count(o Outcome) bool {
	t.add(o)
	failedAsExpected := o.Verdict == judge.Known && t.goal.Expected
	if o.Verdict == judge.Failed || o.Verdict == judge.Unusable || failedAsExpected {
		t.End = &o
	}
	return t.End == nil
}

func (t *Tally) add(o Outcome) {
	if t.Trials() == 0 {
		t.Earliest = o
	}
	t.Verdicts[o.Verdict.String()]++
	t.cover(o)
	for _, use := range o.Forgiven {
		t.Excused[use.Name] += use.Count
		if use.Example != "" {
			t.excuses[use.Name].examples[use.Subject] = use.Example
			t.excuses[use.Name].seed = o.Plan.Seed
		}
	}
	switch {
	case o.Verdict == judge.Passed:
		t.slowest = max(t.slowest, o.Took)
	case o.Verdict == judge.Skipped && t.skipped == "":
		t.skipped = o.Skipped
	case o.Excuse != nil:
		if t.Excused[o.Excuse.Name] == 0 {
			t.excuses[o.Excuse.Name].first = o
		} else {
			o.Discard() // only the first keeps its artifacts
		}
		t.Excused[o.Excuse.Name]++
	}
}

// addCutOff counts a trial that has not run to its end.
func (t *Tally) addCutOff(o Outcome) {
	t.Excused[excuse.CutOff.Name]++
	if !o.Starved && (t.stuck == nil || o.Took > t.stuck.Took) {
		t.stuck = &o
	}
}
