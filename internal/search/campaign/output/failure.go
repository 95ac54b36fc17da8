package output

import (
	"bytes"
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/replay"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/runtime/diagnostics"
)

// This file words a failure.

const (
	// maxLines is how long a failure may get before the steps of a saved plan are left to its file.
	maxLines = 12
	// fewSteps is the length of a plan that is shown whole in any case.
	fewSteps = 6
)

// failure returns the short result of a failure, and its details.
func (p *Printer) failure(f *campaign.Failure) (_ result.Text, details string) {
	doubts, ofSimulation := p.blame(f)
	text := result.Text{
		Headline: p.headline(f),
		Problem:  withoutProof(f.Trial.Failure.Text),
		Notes:    append(rarity(f), f.Notes...),
		Next:     []result.Item{planItem(f), {Label: result.Replay, Text: p.ReplayCommand(f).String()}, ReportItem(p.Distkit, result.Report, f.Trial.Artifacts)},
	}
	var more []string
	if text.Problem != f.Trial.Failure.Text {
		more = append(more, excerpt.Lines(f.Trial.Failure.Text, "  "))
	}

	before := alsoWrong(f.Trial, excerpt.Lines(text.Problem, "  "))
	needs, after := slices.Concat(race(f), variations(f)), slices.Concat(adaptations(f), doubts, saveError(f))
	before = slices.Concat(before, lastStates(f.Trial.States), stepsHeader(f))
	text.Causes = slices.Concat(before, needs, after)
	steps := stepsOf(f)
	if room := max(maxLines-text.Lines()+len(f.Trial.States), 2); len(steps) > max(room, fewSteps) && f.Saved != nil {
		more = append(append(more, "all steps:"), steps...)
		steps = append(steps[:room-1:room-1], fmt.Sprintf("  … and %d more", len(steps)-room+1))
	}
	text.Causes = slices.Concat(before, steps, needs, after)
	text.Causes = slices.Concat(before, steps, needs, f.Cause.Lines(text), after)

	more = slices.Concat(more, statistics(f), ofSimulation, p.furtherCommands(f))
	if len(more) == 0 {
		return text, ""
	}
	return text, "details of the failure below:\n" + strings.Join(more, "\n")
}

func (p *Printer) headline(f *campaign.Failure) string {
	switch tries := plural.Either(f.Trials, "try", "tries"); {
	case f.From == nil:
		return fmt.Sprintf("found a failure in %s and %v", plural.Of(f.Trials, "trial"), f.Elapsed.Round(100*time.Millisecond))
	case f.From.Known != "":
		return "the saved plan fails with a failure that is not marked as known, after " + tries
	default:
		return "the saved plan fails, after " + tries
	}
}

// seed returns the setting that selects a seed.
func (p *Printer) seed(seed uint64) string { return fmt.Sprint("DIST_SEED=", seed) }

// anomaly matches the statement of a workload's anomaly, up to the operations that prove it.
var anomaly = lazy.Regexp(`\A(.*workload: invalid .*(?:\n.*){1,2}?)\n(?: +1\. |fault |also found: |checked: )`)

// withoutProof shortens the text of a workload's failure. Any other is the user's own, a diagnosis, or all that is known of a hang.
func withoutProof(text string) string {
	if m := anomaly().FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return text
}

// alsoWrong returns what else has gone wrong in a trial. shown is the text of its failure.
func alsoWrong(o search.Outcome, shown string) []string {
	lines := slices.Concat(projectFrame(o.Failure, shown), otherDiagnoses(o.Diagnoses, shown), otherChecks(o))
	if o.Failure.Kind == finding.Timeout && o.Waits != nil {
		lines = append(lines, excerpt.Lines(strings.Join(o.Waits, "\n"), ""))
	}
	if o.TimedOut {
		lines = append(lines, "It also timed out with no other trial running.")
	}
	return lines
}

// projectFrame says where the project has called the code that has panicked, unless shown has that line.
func projectFrame(f trial.Failure, shown string) []string {
	if f.InProject.Line == 0 || strings.Contains(shown, f.InProject.Place()) {
		return nil
	}
	return []string{fmt.Sprintf("called from %s at %s", stack.DisplayName(f.InProject.Function), f.InProject.Place())}
}

// lastStates returns the lines of trial.Result.States, as far as they fit.
func lastStates(states []string) []string {
	if states == nil {
		return nil
	}
	return []string{excerpt.Lines(strings.Join(states, "\n"), "")}
}

// maxOthers is the maximum number of diagnoses, and of failed checks, shown in addition to the failure.
const maxOthers = 3

// otherDiagnoses returns two lines for each diagnosis of the trial whose cause is not in shown.
func otherDiagnoses(all []trial.Diagnosis, shown string) (lines []string) {
	n := 0
	for _, d := range all {
		cause := excerpt.FirstLine(d.Cause)
		// Compare only a prefix: shown truncates long lines, and truncates them earlier if they follow a label.
		if strings.Contains(shown, fmt.Sprintf("%.*s", excerpt.MaxWidth/2, cause)) {
			continue
		}
		n++
		if n <= maxOthers {
			lines = append(lines, diagnostics.Printable(fmt.Sprintf("also:   %s   [%s]\n  cause: %s", excerpt.FirstLine(d.Problem), d.Code, cause)))
		}
	}
	if n > maxOthers {
		lines = append(lines, fmt.Sprintf("  … and %d more in the trial's log", n-maxOthers))
	}
	return lines
}

// otherChecks returns one line for each of the first few checks of the test that failed in addition to the trial's main failure.
func otherChecks(o search.Outcome) (lines []string) {
	shown := finding.Set{o.Failure.Broad()}
	for _, f := range o.Failures {
		isOtherCheck := f.Kind == finding.Assertion && f.Number != o.Failure.Number
		if isOtherCheck && !shown.Has(f.Identity) && len(shown) <= maxOthers {
			shown = append(shown, f.Broad())
			lines = append(lines, "also:   "+f.Line())
		}
	}
	return lines
}

func adaptations(f *campaign.Failure) (lines []string) {
	for _, change := range f.Adapted {
		lines = append(lines, "adapted: "+change)
	}
	return lines
}

func saveError(f *campaign.Failure) []string {
	if f.SaveErr == nil {
		return nil
	}
	return []string{fmt.Sprintf("cannot save the plan: %v; the file would contain:\n%s", f.SaveErr, bytes.TrimSpace(f.File().Format()))}
}

// rarity warns if a replay may well miss the failure.
func rarity(f *campaign.Failure) []string {
	if f.Saved == nil || f.Repeats.Exact || f.Repeats.Stored || !f.Saved.IsRare() {
		return nil
	}
	return []string{"the failure is rare, so a replay may miss it: the plan has repeated it " + f.Saved.Repeats + " times"}
}

// statistics says how often a failure repeats, and what else shrinking has seen.
func statistics(f *campaign.Failure) (lines []string) {
	switch r := f.Repeats; {
	case r.Exact:
		lines = append(lines, fmt.Sprintf("repeats exactly until the code changes, and fails under %s schedules", cmp.Or(r.Share, "an unknown share of all")))
	case r.Share != "" && r.Stored && f.Trial.IsSimulated() && f.Trial.Simulation.Fingerprint == f.Saved.Fingerprint:
		lines = append(lines, "repeats exactly until the code changes, and fails under "+r.Share+" schedules, as measured when it was saved")
	case r.Share != "" && r.Stored:
		lines = append(lines, "repeats "+r.Share+" times, as measured when it was saved")
	case r.Share != "":
		lines = append(lines, fmt.Sprintf("repeats %s times; a replay tries up to %s", r.Share, plural.Of(r.Tries, "time")))
	case r.NoTime:
		lines = append(lines, "there was no time to measure how often this plan fails: raise "+campaign.EnvShrink)
	}
	if f.Other != nil {
		lines = append(lines, "shrinking also found a different failure: "+f.Other.Failure.Summary())
	}
	return lines
}

func planItem(f *campaign.Failure) result.Item {
	item := result.Item{Label: result.Plan}
	switch {
	case f.SaveErr != nil:
	case f.Saved != nil && f.Saved == f.From:
		item.Text = f.Saved.Path
	case f.Saved != nil:
		item.Text = f.Saved.Path + " (go test replays it from now on)"
	case f.Suspect && f.Trial.Artifacts != "":
		item.Text = filepath.Join(f.Trial.Artifacts, replay.PlanFile) + " (not saved in testdata, since any run repeats this failure)"
	}
	return item
}

// ReplayCommand returns the command that repeats a failure.
func (p *Printer) ReplayCommand(f *campaign.Failure) rerun.Command {
	if f.Replay != nil {
		return p.Command(f.Replay.Name())
	}
	return p.SeedCommand(f.Seed)
}

// SeedCommand returns the command that runs the trial of a seed.
func (p *Printer) SeedCommand(seed uint64) rerun.Command {
	return p.Command(SearchName).With("DIST_SEED", strconv.FormatUint(seed, 10))
}

// canShrink reports whether a saved plan would probably get shorter with a budget for that.
func canShrink(f *campaign.Failure) bool {
	return f.Unshrunk && f.Saved != nil && !shrink.IsMinimal(f.Plan)
}

func (p *Printer) furtherCommands(f *campaign.Failure) (lines []string) {
	command := p.ReplayCommand(f)
	if canShrink(f) {
		lines = appendItem(lines, result.Item{Label: "shrink", Text: command.With(campaign.EnvShrink, "5m").String()})
	}
	if repeatsExactly := f.Trial.IsSimulated() && f.Saved != nil; repeatsExactly {
		lines = appendItem(lines, result.Item{Label: "debug", Text: command.With(session.EnvDebug, "all").Untimed().String()})
	}
	if f.First != f.Trial.Artifacts {
		lines = appendItem(lines, ReportItem(p.Distkit, "first failure", f.First))
	}
	return lines
}
