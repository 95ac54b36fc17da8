package suite

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file asks the policy about each part, and gives each test its verdict and its log.

// decide brings the decision on each part of a package up to date with all its evidence.
func (r *run) decide(p *Package) {
	for _, f := range slices.Concat(p.real.failures, p.second.failures) {
		if part := p.partOf(f.Test); !slices.Contains(part.Failures, f) {
			part.Failures = append(slices.Clip(part.Failures), f)
		}
	}
	for _, t := range p.withMain() {
		for _, part := range t.Parts {
			part.Evidence.Real = p.realResult(part)
			if p.isSimulatedBySecond(t.Name) {
				part.Evidence.Limit = ""
			}
			e := part.Evidence
			e.NeedsSimulation = r.needsSimulation(p, t, part)
			for _, f := range part.Failures {
				e.Failures = append(e.Failures, f.Evidence)
			}
			part.Decision = r.rulesFor(t).Decide(e)
			for i, f := range part.Failures {
				f.Outcome = part.Decision.Failures[i]
			}
		}
		t.markRepeats()
	}
}

// rulesFor returns the rules for a test.
func (r *run) rulesFor(t *Test) policy.Rules {
	rules := r.rules
	rules.SteadyFails = t.MustSimulate
	return rules
}

// realResult returns what real Go has made of a part. If TestMain fails in its trials, as at a check for leaks, that counts for it.
func (p *Package) realResult(part *Part) policy.Real {
	failsMain := slices.ContainsFunc(part.Failures, func(f *Failure) bool { return f.How == trial.MainExit })
	if failsMain && p.real.realResult("") == policy.Failed {
		return policy.Failed
	}
	top := transcript.Top(part.Name)
	if result := p.real.realResult(part.Name); !p.deferred[top] && (result != policy.NotRun || p.second.tallies[top] == nil) {
		return result
	}
	if p.second.tallies[top] == nil {
		return policy.NotRun
	}
	return p.second.realResult(part.Name)
}

// markRepeats leaves those failures out of the output that add nothing: all but the first that a part always has, the checks that
// follow another failure, all but the first on real Go, and that one too if a trial shows it, or if it may only be a line that a
// parent has logged. A failure on real Go whose delays are known stands for the others there.
func (t *Test) markRepeats() {
	hasFailedPart := make(map[string]bool)
	for _, f := range t.failures() {
		for name := f.Test; f.Outcome == policy.Fails && strings.Contains(name, "/"); {
			name = name[:strings.LastIndexByte(name, '/')]
			hasFailedPart[name] = true
		}
	}
	for _, part := range t.Parts {
		var shown []*Failure
		hasDelays := slices.ContainsFunc(part.Failures, func(f *Failure) bool { return f.delays != nil && f.Outcome == policy.Fails })
		for _, f := range part.Failures {
			f.IsRepeat = f.isPlainReal() && (hasFailedPart[f.Test] || hasDelays) || slices.ContainsFunc(shown, f.repeats)
			if f.isShown() {
				shown = append(shown, f)
			}
		}
	}
}

// repeats reports whether an earlier failure of the same part stands for this one.
func (f *Failure) repeats(earlier *Failure) bool {
	if f.IsReal {
		return f.delays == nil && (earlier.IsReal || earlier.isSameAs(f.Failure))
	}
	return f.Is(earlier.Failure) || f.follows(earlier) || !f.Evidence.HasPassed && !earlier.Evidence.HasPassed && f.Evidence.Source == policy.Trial
}

// follows reports whether the failure is a check or a leak that has first occurred after an earlier failure of its part, in one
// trial. It is mostly a consequence, as when a test complains about the error that dist has just reported.
func (f *Failure) follows(earlier *Failure) bool {
	if f.How != trial.Check && f.How != trial.Stuck || f.first == nil || f.Test != earlier.Test {
		return false
	}
	return f.first == earlier.first || slices.ContainsFunc(f.first.failuresBefore(f), earlier.Is)
}

// end gives the tests of a package their verdicts, once all has run.
func (r *run) end(ctx context.Context, p *Package) {
	defer close(p.ended)
	if p.Elapsed = max(p.Elapsed, time.Since(*p.began.Load())); p.IsNotBuilt {
		p.Tests = nil
		return
	}
	p.Coverage.Add(p.realCoverage)
	r.decide(p)
	if r.goesOn(ctx) {
		p.Absent = slices.DeleteFunc(r.missing(p), func(entry known.Entry) bool { return entry.Seed == 0 && p.real.realResult(entry.Test) == policy.NotRun })
	}
	if r.Accept {
		for _, t := range p.withMain() {
			for _, part := range t.Parts {
				r.accept(p, part)
			}
		}
		r.decide(p)
	}
	for _, t := range p.withMain() {
		r.judge(p, t)
		t.Details = append(t.Details, r.debugDetails(p, t)...)
		if t.IsSearch {
			t.Ignored = r.ignoredBySearches()
		}
	}
	p.Diverged = cmp.Or(p.Diverged, r.divergence(p))
	p.IsCutOff = p.IsCutOff || p.Main.outcome() == policy.Open && !r.hasFailure.Load()
	p.searches, p.together, p.real, p.second = nil, nil, evidence{}, evidence{} // the logs of a large suite would fill the memory
}

// judge gives a test its verdict, its log, and the reports of its failures on real Go.
func (r *run) judge(p *Package, t *Test) {
	real := cmp.Or(p.second.logOf(t.Name), p.real.logOf(t.Name))
	t.Verdict = r.verdictOf(p, t, real)
	// If trials show a crash too, they have also run the subtests after it.
	isCutShort := t.Log != nil && slices.ContainsFunc(t.failures(), func(f *Failure) bool { return f.IsReal && f.IsFatal && f.IsRepeat })
	if real != nil && real.Verdict != "" && !isCutShort {
		t.Log, t.Elapsed = real, t.Elapsed+real.Elapsed
	}
	failed := make(map[string]*transcript.Test) // the logs of the parts that fail
	for _, part := range t.Parts {
		for _, f := range part.Failures {
			p.complete(f, part)
			if f.isShown() && f.trial != nil && f.trial.Artifacts != "" {
				output.SaveResult(f.trial.Artifacts, f.Replay(), f.Report.String())
			}
			if f.isShown() && (failed[f.Test] == nil || f.IsReal) {
				failed[f.Test] = cmp.Or(f.log(), p.real.logOf(f.Test), &transcript.Test{Name: f.Test})
			}
		}
		if part.Decision.LacksSimulation && failed[part.Name] == nil {
			failed[part.Name] = &transcript.Test{Name: part.Name, Acts: []transcript.Act{{Line: inert.Line(lacksSimulation(part))}}}
		}
	}
	if t.Log != nil || len(failed) > 0 {
		t.Log = withFailures(cmp.Or(t.Log, &transcript.Test{Name: t.Name}), failed)
	}
}

// lacksSimulation returns the failure of a part that has had to be simulated.
func lacksSimulation(part *Part) string {
	return "it is not simulated, which DIST_STRICT=all does not allow: " + part.Decision.Cause
}

// debugDetails returns what -v adds to the failures of a test.
func (r *run) debugDetails(p *Package, t *Test) (lines []string) {
	for _, f := range t.failures() {
		if !f.isShown() || f.IsReal || f.trial == nil {
			continue
		}
		command := r.command(p, f.trial.trialConfig).Untimed()
		if command.Simulate == "" {
			command = command.With("DIST_DEBUG", "all")
		} else {
			command.Flags = append(command.Flags, "-debug")
		}
		facts := f.trial.Simulation
		lines = append(lines, fmt.Sprintf("simulated, with fingerprint %s, for %v of virtual time", facts.Fingerprint, facts.Length.Round(time.Millisecond)), item("debug", command.String()))
	}
	return lines
}

// ignoredBySearches returns the note on the settings of the run that do not apply to explore.Run, or "".
func (r *run) ignoredBySearches() string {
	given := r.Values
	given.Without = slices.DeleteFunc(slices.Clone(given.Without), func(kind vary.Kind) bool { return kind == vary.SplitWrite })
	return given.NoteForSearch(r.Command)
}

// verdictOf returns the verdict of a test, given its log on real Go, which may be nil.
func (r *run) verdictOf(p *Package, t *Test, real *transcript.Test) transcript.Verdict {
	switch worst := t.outcome(); {
	case worst == policy.Fails:
		return transcript.Fail
	case worst == policy.Open, r.lacksSeeds(t), t.Name == "":
		return ""
	case real != nil && real.Verdict == transcript.Skip, real == nil && (!t.isSimulated() || p.real.hasRunAll && !p.deferred[t.Name]):
		return transcript.Skip
	case real != nil:
		return transcript.Pass
	}
	return t.Verdict
}

// lacksSeeds reports whether the run has ended before a test has had its trials.
func (r *run) lacksSeeds(t *Test) bool {
	if t.Seeds == 0 {
		return !t.hasLimit()
	}
	return t.isParked || !t.IsSearched && r.For == 0
}

// log returns that of the failure's part in its trial; nil if there is none.
func (f *Failure) log() *transcript.Test {
	if f.trial == nil {
		return nil
	}
	return f.trial.logOf(f.Test)
}

// complete adds to the report of a failure what the other runs of its part say about it.
func (p *Package) complete(f *Failure, part *Part) {
	switch {
	case f.needsDelays:
		f.Report.Headline, f.Report.Problem = "the test fails on real Go, with "+plural.Of(len(f.delays), "delay"), f.Text
	case f.delays != nil:
		f.Report.Headline, f.Report.Problem = "the test is flaky on real Go, and has failed in a run with "+plural.Of(len(f.delays), "delay"), f.Text
	case f.IsReal:
		f.Report.Headline = p.realHeadline(f)
	case f.Evidence.PassesWithOthers:
		f.Report.Causes = append(f.Report.Causes, "it passes after the package's other tests, so it depends on their order")
	case part.Evidence.Real == policy.Failed:
		var real []trial.Failure
		for _, other := range slices.Concat(part.Failures, p.real.failures) {
			if other.IsReal && (other.Test == f.Test || other.Test == "") {
				real = append(real, other.Failure)
			}
		}
		f.Report.Causes = append(f.Report.Causes, f.comparedWith(real))
	}
	entries := known.Covering(p.known, f.Test)
	switch i := slices.IndexFunc(entries, func(entry known.Entry) bool { return entry.Names(f.Failure) }); {
	case !f.isShown() || i < 0:
	case entries[i].IsForAnyFlake():
		f.Report.Notes = append(f.Report.Notes, "the known failures accept this test only as flaky, but it never passed")
	default:
		f.Report.Notes = append(f.Report.Notes, "it is worse than the known failure at this line: it has other messages, or is no longer a flake")
	}
}

func (p *Package) realHeadline(f *Failure) string {
	switch {
	case f.Test == "":
		return "it fails on real Go, outside its tests"
	case slices.Contains(p.second.tally(f.Test).failures, f) && p.isSimulatedBySecond(transcript.Top(f.Test)):
		return "it fails when go test simulates it; its log is above"
	case f.Evidence.Known == policy.KnownAsFlake && !f.Evidence.HasPassed:
		return fmt.Sprintf("it fails on real Go, in each of %d runs; its log is above", f.Evidence.FailedTrials)
	case f.Evidence.HasPassed:
		return "it is flaky on real Go: it has failed, and passed in another run; its log is above"
	}
	return "it fails on real Go; its log is above"
}

// withFailures returns a log in which some parts and their parents have failed, and no others. Those have logs from other runs.
func withFailures(log *transcript.Test, failed map[string]*transcript.Test) *transcript.Test {
	left := maps.Clone(failed)
	log = replacing(log, failed, left)
	if len(left) == 0 {
		return log
	}
	for _, name := range slices.Sorted(maps.Keys(left)) { // which only those other runs have had
		log = log.Graft(left[name])
	}
	return replacing(log, failed, left)
}

// replacing is withFailures for the parts that a log has. It removes those from left.
func replacing(log *transcript.Test, failed, left map[string]*transcript.Test) *transcript.Test {
	t := *cmp.Or(left[log.Name], log)
	delete(left, t.Name)
	if failed[t.Name] != nil {
		t.Verdict = transcript.Fail
	} else if t.Verdict != transcript.Skip {
		t.Verdict = transcript.Pass
	}
	t.Acts = slices.Clone(t.Acts)
	for i, a := range t.Acts {
		if a.Subtest == nil {
			continue
		}
		if t.Acts[i].Subtest = replacing(a.Subtest, failed, left); t.Acts[i].Subtest.HasFailed() {
			t.Verdict = transcript.Fail
		}
	}
	return &t
}
