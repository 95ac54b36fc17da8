package judge

import (
	"slices"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
)

// unexplained returns a failure for each problem that a trial has reported, unless the problem is known or is the consequence
// of a known crash.
func unexplained(r trial.Result, known finding.Set) (rest []trial.Failure) {
	for _, f := range r.Failures {
		for _, m := range append([]trial.Meaning{f.Meaning}, f.Also...) {
			explains := func(e trial.Exit) bool { return KnownCrash(e, known) && during(m.Unanswered, e.Down) }
			if !known.Has(m.Identity) && !slices.ContainsFunc(r.Exits, explains) {
				f.Meaning = m
				rest = append(rest, f)
			}
		}
	}
	return rest
}

// KnownCrash reports whether an exit would fail its trial if it were not known.
func KnownCrash(e trial.Exit, known finding.Set) bool {
	return e.Verdict().Fails && known.Has(e.Failure.Identity)
}

// during reports whether a node was down at some time during a wait.
func during(wait, down finding.Span) bool {
	overlaps := down.From <= wait.To && (down.To == 0 || wait.From < down.To)
	return wait != finding.Span{} && overlaps
}
