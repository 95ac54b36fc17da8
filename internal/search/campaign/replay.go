package campaign

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// This file replays saved plans.

// How many simulated tries a plan gets at least. After an edit, its own schedule is no likelier to fail than any.
const (
	minSchedules  = 20
	rareSchedules = 100 // if few other schedules failed when it was saved
)

// replays is what the saved plans have shown.
type replays struct {
	byPath  map[string]Result // without the investigation of a failure; also of those that were only run to compare a failure
	results []Result          // of the calls of Replay
	blocked bool
}

// Plans reads the saved plans, and records which are marked "known". Call it before Replay and Search. Marked plans without a
// signature come first, because only a replay shows which failure they accept.
func (c *Campaign) Plans() ([]*corpus.Entry, error) {
	plans, err := c.test.Corpus.List()
	if err != nil {
		return nil, fmt.Errorf("list the saved plans: %w", err)
	}
	var first, rest []*corpus.Entry
	for _, p := range plans {
		if p.Known != "" {
			c.marks.add(p)
		}
		if lacksSignature(p) {
			first = append(first, p)
		} else {
			rest = append(rest, p)
		}
	}
	return append(first, rest...), nil
}

// Blocked reports whether a search would only repeat the error of a replay.
func (c *Campaign) Blocked() bool { return c.replays.blocked }

// Replay runs one of the Plans until it fails or has used up its tries.
func (c *Campaign) Replay(ctx context.Context, p *corpus.Entry) Result {
	r := c.judgeReplay(ctx, p)
	c.replays.results = append(c.replays.results, r)
	return c.conclude(r)
}

func (c *Campaign) judgeReplay(ctx context.Context, p *corpus.Entry) Result {
	if p.Err != nil {
		c.replays.blocked = true // the unreadable plan may be marked "known"
		return Result{Plan: p, Verdict: judge.Unusable, Reason: p.Err.Error()}
	}
	known := c.marks.inReplay()
	r := c.runPlan(ctx, p, known)
	switch {
	case r.Verdict == judge.Known, r.Verdict == judge.Failed && lacksSignature(p):
		return acceptKnown(r)
	case r.Verdict == judge.Failed:
		r.Failure = c.failSaved(ctx, p, r.Tally, known)
	case r.Verdict == judge.Unusable && r.Tally.End.Failure.Misfit != nil:
		return c.refuse(p, r.Tally.End.Failure)
	case r.Verdict == judge.Unusable:
		c.replays.blocked = true
	case r.Verdict == judge.Passed:
		untried := "not tried with " + plural.Of(r.Tally.Untried, "combination") + ` of the new choices: add those that matter to "choices", or raise "tries"`
		return c.addEvidence(r, append(r.Tally.Due(), evidence.Plan.Item(p.Name(), r.Tally.Untried == 0, evidence.Chance, untried))...)
	}
	return r
}

// addEvidence returns the result of a replay with the verdict on its items, and keeps those for a shard's result.
func (c *Campaign) addEvidence(r Result, items ...evidence.Item) Result {
	c.gaps, r.Account = c.gaps.With(items...), c.account(items)
	return r
}

// runPlan runs the tries of a plan, unless that has been done before.
func (c *Campaign) runPlan(ctx context.Context, p *corpus.Entry, known finding.Set) Result {
	if r, ok := c.replays.byPath[p.Path]; ok {
		return r
	}
	r := c.tryPlan(ctx, p, known, c.searcher, c.backend)
	wasFoundOnReal := p.Failure != "" && !p.IsSimulated()
	if r.Verdict == judge.Passed && wasFoundOnReal && c.backend.Real != nil { // a simulation cannot show a data race, for example
		simulated := r
		r = c.tryPlan(ctx, p, known, c.real, *c.backend.Real)
		r.Fingerprints = simulated.Fingerprints
	}
	if c.replays.byPath == nil {
		c.replays.byPath = make(map[string]Result)
	}
	c.replays.byPath[p.Path] = r
	return r
}

// tryPlan runs the tries of a plan with the searcher of a backend.
func (c *Campaign) tryPlan(ctx context.Context, p *corpus.Entry, known finding.Set, s *search.Searcher, b Backend) Result {
	began := time.Now()
	goal := search.Goal{Tries: p.Tries, Missing: c.missing(), Plan: p.Name(), Expected: p.Known != ""}
	if !p.Unshrunk { // otherwise some steps may never have fired
		goal.Needed = p.Steps
	}
	if p.Known == "" { // one anomaly can have two causes, so another plan's mark must not excuse this plan's failure
		goal.Own = p.Identity
		known = slices.DeleteFunc(slices.Clone(known), func(id finding.Identity) bool { return p.Identity.Signature == "" || id.Covers(p.Identity) })
	}
	tries := search.NewReplay(p.Calm()) // real processes cannot be told to vary
	if b.IsSimulated() {
		tries = search.NewReplay(p.Plan, b.Simulator.Sites(ctx, p.Plan)...)
		tries.FirstAlone = true
		goal.Tries = max(goal.Tries, minSchedules, tries.Needs())
		if p.IsSimulated() && p.IsRare() {
			goal.Tries = max(goal.Tries, rareSchedules)
		}
	}
	r := Result{Plan: p, Tally: search.NewTally(goal)}
	stage := search.Stage{Searcher: s, Known: known, Progress: func(stalled []trial.Phase) {
		c.test.Observe(Progress{Plan: p, Tally: r.Tally, Elapsed: time.Since(began), Stalled: stalled})
	}}
	stage.Run(ctx, tries, r.Tally)

	r.Verdict, r.Reason = r.Tally.Verdict()
	r.Fingerprints = tries.Fingerprints()
	if tries.Strayed && p.Known == "" { // the saved run has ended at its failure, but a trial goes on after a known one
		r.Notes = append(r.Notes, fmt.Sprintf("the replay diverged from the saved run, whose fingerprint was %s: "+
			"the code, its inputs, Go or dist have changed", inert.Line(p.Fingerprint)))
	}
	return r
}

// failSaved investigates the unexpected failure of a plan.
func (c *Campaign) failSaved(ctx context.Context, p *corpus.Entry, tally *search.Tally, known finding.Set) *Failure {
	if tally.First != nil {
		tally.First.Discard()
	}
	end := *tally.End
	f := &Failure{From: p, Replay: p, Trials: tally.Trials(), Adapted: end.Adapted, Trial: end, Plan: end.Plan, known: known}
	c.investigate(ctx, f, c.explainSaved)
	return f
}

func (c *Campaign) explainSaved(ctx context.Context, f *Failure) {
	p := f.From
	switch {
	case p.Known != "":
		c.keep(ctx, f)
	case f.Trial.Failure.Reports(p.Identity):
		f.Saved, f.Repeats = p, Repeats{Share: p.Repeats, Stored: true}
		c.shrinkFurther(ctx, f)
	default: // a different failure: shrinking would overwrite the plan with one for another bug
		f.Saved = p
		if p.Identity.Signature != "" {
			f.note("the plan was saved for another failure: %s", p.Identity.Title())
		} else if c.test.Shrink > 0 {
			f.note("not shrunk, because the plan does not say which failure it is for: to let dist rewrite it, add %s", identityFields(f.Trial.Failure.Identity))
		}
	}
}

// refuse returns the result of a plan that does not fit the test or the machine.
func (c *Campaign) refuse(p *corpus.Entry, f trial.Failure) Result {
	r := Result{Plan: p, Verdict: judge.Skipped, Reason: inert.Text(f.Text)}
	switch {
	case (f.Misfit.NoSites || f.Misfit.TooLong) && c.test.WantsSimulation: // the search has fallen back, or was told to
	case !f.Misfit.Unavailable:
		r.Verdict, r.Reason = judge.Unusable, inert.Text(misfitText(p, f))
	case c.test.SkipBy == "" && p.Known == "":
		r.Verdict = judge.Unusable
		r.Reason = fmt.Sprintf("%s: %s\nTo skip such plans, set unavailable = \"skip\" in [fallback] or [ci] of distributed.toml.", p.Path, r.Reason)
	default:
		r.Reason = inert.Text(fmt.Sprintf("%s is skipped because of %s: %s", p.Path, cmp.Or(c.test.SkipBy, `its mark "known"`), f.Text))
		r.SkipCause = "this machine cannot inject the faults of a saved plan"
	}
	if r.Verdict == judge.Skipped {
		return c.addEvidence(r, evidence.Plan.Unmet(p.Name(), evidence.Allowed, r.Reason))
	}
	return r
}

// misfitText explains why a saved plan does not fit the test.
func misfitText(p *corpus.Entry, f trial.Failure) string {
	line := 1
	lines, n := p.StepLines, f.Misfit.Step
	if f.Misfit.Choice > 0 {
		lines, n = p.ChoiceLines, f.Misfit.Choice
	}
	if len(lines) > 0 {
		line = lines[min(n, len(lines))-1]
	}
	return fmt.Sprintf("%s:%d: the plan does not fit the test: %s\nEdit the plan, or delete it and search again with %s=5m.", p.Path, line, f.Text, EnvExplore)
}
