package campaign

import (
	"path/filepath"
	"slices"

	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/shard"
)

// Record fills in what a shard's result says about the trials so far. An observer may call it.
func (c *Campaign) Record(r *shard.Result) {
	r.Verdict, r.Reason = judge.Unknown.String(), "its search has not begun"
	if tally := c.trials.tally; tally != nil {
		verdict, reason := tally.Verdict()
		if verdict == judge.Unusable {
			reason += ": " + tally.End.Failure.Line()
		}
		r.Seed, r.Verdict, r.Reason = c.test.Seed, verdict.String(), reason
		r.Totals, r.Hung = tally.Totals, tally.MayHang()
	}
	r.Totals.EvidenceItems = r.Totals.EvidenceItems.With(slices.Concat(c.gaps, c.marks.gaps())...)

	r.Replays = nil
	for _, replay := range c.replays.results {
		r.Replays = append(r.Replays, c.recordOf(replay))
	}
	r.Failures = nil
	for _, f := range c.failures.all[:min(len(c.failures.all), shard.MaxFailures)] {
		if f.Suspect { // distkit merge would save its plan
			r.Verdict = judge.Unusable.String()
			r.Reason = "a failure may be a limit of the simulation: " + f.Trial.Failure.Line()
			continue
		}
		failure := shard.Failure{Plan: f.File().Format()}
		if dir := f.Trial.Artifacts; dir != "" {
			failure.Artifacts = filepath.Base(dir)
		}
		r.Failures = append(r.Failures, failure)
	}
}

func (c *Campaign) recordOf(r Result) shard.Replay {
	verdict := r.Verdict
	hasOccurred := slices.ContainsFunc(c.marks, func(m *mark) bool { return m.Entry == r.Plan && m.occurred.Load() })
	if verdict == judge.Passed && hasOccurred {
		verdict = judge.Known
	}
	return shard.Replay{Name: filepath.Base(r.Plan.Path), Known: r.Plan.Known, Verdict: verdict.String(), Unsure: r.isUnsure()}
}
