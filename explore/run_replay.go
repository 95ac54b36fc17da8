package explore

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/session/simulation"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// This file replays saved plans.

// load reads the saved plans and records which are marked "known". Marked plans without a signature come first,
// because only a replay shows which failure they accept.
func (e *exploration) load() []*corpus.Entry {
	t := e.test
	t.Helper()
	plans, err := e.corpus.List()
	if err != nil {
		t.Fatalf("explore.Run: list the saved plans: %v", err)
	}
	if packageHome().guessed {
		e.live(t)("found no plans in %s, and no directory of the package: if it has any, run the binary where its testdata is", filepath.Join(e.corpus.Base, e.corpus.Dir))
	}
	if warning := e.corpus.Ignored(plans...); warning != "" {
		e.live(t)("%s", inert.Line(warning))
	}
	var first, rest []*corpus.Entry
	for _, p := range plans {
		if p.Known != "" {
			e.marks = append(e.marks, p)
			e.searcher.Known = append(e.searcher.Known, p.Identity)
		}
		if p.Known != "" && p.Identity.Signature == "" {
			first = append(first, p)
		} else {
			rest = append(rest, p)
		}
	}
	return append(first, rest...)
}

// replaySaved is the subtest of a saved plan.
func (e *exploration) replaySaved(t testing.TB, p *corpus.Entry) {
	t.Helper()
	defer e.shard.replayed(t, p)
	if p.Err != nil {
		e.blocked = true // the unreadable plan may be marked "known"
		t.Errorf("explore: %v", p.Err)
		return
	}
	ctx, cancel := beforeTimeout(e.test)
	defer cancel()
	r := e.replay(ctx, t, p)
	e.debug(ctx, t, r)
	verdict, reason := r.Verdict()
	if verdict != judge.Skipped && verdict != judge.Unusable {
		e.owed = e.owed.With(owed.Plan.Item(p.Name(), verdict != judge.Passed || r.Untried == 0,
			"not tried with "+plural.Of(r.Untried, "combination")+` of the new choices: add those that matter to "choices", or raise "tries"`))
	} else if verdict == judge.Skipped {
		e.skipped = e.skipped.With(owed.Plan.Unmet(p.Name(), "its replay was skipped: "+reason))
	}
	switch {
	case verdict == judge.Known, verdict == judge.Failed && p.Known != "" && p.Identity.Signature == "":
		e.skipKnown(t, p, *r.End)
	case verdict == judge.Failed:
		e.failSaved(ctx, t, p, r)
	case verdict == judge.Unusable && r.End.Failure.Misfit != nil:
		e.refuse(t, p, r.End.Failure)
	default:
		e.blocked = e.blocked || verdict == judge.Unusable
		e.owed = e.owed.With(r.Due()...)
		if !p.Unshrunk { // otherwise some steps may never have fired
			e.owed = e.owed.With(r.MissedMessages(p.Name(), p.Steps)...)
		}
		if isFragile := p.IsSimulated() && p.IsRare(); isFragile && verdict == judge.Passed {
			e.owed = e.owed.With(owed.Schedule.Unmet(p.Name(), "its pass proves little, because only "+p.Repeats+" other schedules failed when it was saved"))
		}
		conclude(t, r, verdict, reason, logf(t), "replayed "+p.Path+": "+r.Counts()+r.IdleSteps(p.Steps))
	}
}

// replay runs a saved plan until it fails or has used up its tries. If the plan was replayed before, it returns the
// earlier result.
func (e *exploration) replay(ctx context.Context, t testing.TB, p *corpus.Entry) *search.Tally {
	t.Helper()
	if r := e.replays[p.Path]; r != nil {
		return r
	}
	r := e.replayWith(ctx, t, e.searcher, p)
	// The bug may be one that the simulation cannot show, such as a data race.
	needsRealRun := p.Failure != "" && !p.IsSimulated() && e.word != simulation.Only
	if verdict, _ := r.Verdict(); e.isSimulated() && verdict == judge.Passed && needsRealRun {
		r = e.replayWith(ctx, t, e.realSearcher(), p)
	}
	e.replays[p.Path] = r
	return r
}

func (e *exploration) replayWith(ctx context.Context, t testing.TB, s *search.Searcher, p *corpus.Entry) *search.Tally {
	t.Helper()
	simulated := e.isSimulated() && s == e.searcher
	known, progress := s.Known, s.Progress
	began := time.Now()
	defer func() { s.Known, s.Progress = known, progress }()
	goal := search.Goal{Tries: p.Tries, MayMiss: len(p.Steps) == 0, Expected: p.Known != ""}
	if p.Known == "" { // one anomaly can have two causes, so another plan's mark must not excuse this plan's failure
		goal.Own = p.Identity
		s.Known = slices.DeleteFunc(slices.Clone(known), func(id finding.Identity) bool { return p.Identity.Signature == "" || id.Covers(p.Identity) })
	}
	tries := search.NewReplay(p.Calm()) // real processes cannot be told to vary
	if simulated {
		tries = search.NewReplay(p.Plan, e.simulator.Sites(ctx, p.Plan)...)
		tries.FirstAlone, goal.Tries = true, max(goal.Tries, minSchedules, tries.Needs())
	}
	r := search.NewTally(goal)
	s.Progress = func(stalled []trial.Phase) {
		e.live(t)("replaying %s: elapsed: %v, %d of %s%s", p.Path, time.Since(began).Round(time.Second), r.Trials(), plural.Either(r.Tries(), "try", "tries"), activities(stalled))
	}
	s.Run(ctx, tries, r)
	if tries.Strayed {
		logf(t)("the replay has taken another course than the saved run, whose fingerprint was %s: the code, its inputs, Go or dist have changed", inert.Line(p.Fingerprint))
	}
	if testing.Verbose() {
		for _, fingerprint := range tries.Fingerprints() {
			logf(t)("fingerprint %s", fingerprint)
		}
	}
	return r
}

// failSaved fails the subtest of a plan whose replay has failed unexpectedly.
func (e *exploration) failSaved(ctx context.Context, t testing.TB, p *corpus.Entry, r *search.Tally) {
	t.Helper()
	if r.First != nil {
		r.First.Discard()
	}
	id, tries := r.End.Failure.Identity, plural.Either(r.Trials(), "try", "tries")
	f := discovery{headline: "the saved plan fails, after " + tries, failure: *r.End, plan: r.End.Plan, adapted: r.End.Adapted, command: e.command(p.Name())}
	e.shard.add(&f)
	defer e.passOver(&f, *r.End)
	switch {
	case p.Known != "":
		f.headline = "the saved plan fails in a way that is not known, after " + tries
		e.keep(ctx, t, &f)
	case r.End.Failure.Reports(p.Identity):
		f.saved, f.repeats = p, savedRepeats(p.File)
		e.resume(ctx, t, &f)
	default: // a different failure: shrinking would overwrite the plan with one for another bug
		f.saved = p
		if p.Identity.Signature != "" {
			f.note("the plan was saved for another failure: %s", p.Identity.Title())
		} else if e.settings.shrink > 0 {
			f.note("not shrunk, because the plan has no signature: to let dist rewrite it, add %s", identityFields(id))
		}
	}
	e.report(ctx, t, f)
}

// refuse ends the subtest of a plan that does not fit the test or the machine.
func (e *exploration) refuse(t testing.TB, p *corpus.Entry, f trial.Failure) {
	t.Helper()
	switch {
	case f.Misfit.NoSites && e.harness.Simulable: // the simulated run replays it, and a fallback is a gap already
		t.Skip("explore: " + inert.Text(f.Text))
	case !f.Misfit.Unavailable:
		t.Errorf("explore: %s", inert.Text(misfitText(p.Path, p.File, f)))
	case f.Misfit.TooLong && e.harness.Simulable: // the search has fallen back, or was told to
		e.owed = e.owed.With(owed.Plan.Unmet(p.Name(), inert.Text(f.Text)))
		t.Skip("explore: " + inert.Text(f.Text))
	case e.settings.skipBy == "" && p.Known == "":
		t.Errorf("explore: %s: %s\nTo skip such plans, set unavailable = \"skip\" in [fallback] or [ci] of distributed.toml.", p.Path, inert.Text(f.Text))
	default:
		reason := inert.Text(fmt.Sprintf("%s is skipped because of %s: %s", p.Path, cmp.Or(e.settings.skipBy, `its mark "known"`), f.Text))
		scope.Skipped(t.Name(), "this machine cannot inject the faults of a saved plan")
		e.owed = e.owed.With(owed.Plan.Unmet(p.Name(), reason))
		t.Skip("explore: " + reason)
	}
}

// misfitText explains why a saved plan does not fit the test.
func misfitText(path string, file faultplan.File, f trial.Failure) string {
	line := 1
	lines, n := file.StepLines, f.Misfit.Step
	if f.Misfit.Choice > 0 {
		lines, n = file.ChoiceLines, f.Misfit.Choice
	}
	if len(lines) > 0 {
		line = lines[min(n, len(lines))-1]
	}
	return fmt.Sprintf("%s:%d: the plan does not fit the test: %s\nEdit the plan, or delete it and search again with %s=5m.", path, line, f.Text, envExplore)
}
