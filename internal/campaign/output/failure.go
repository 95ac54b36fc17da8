// Package output words the events and results of a campaign.
package output

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/campaign"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/replay"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/session"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/shellword"
	"github.com/distkit/dist/runtime/diagnostics"
)

// maxSteps is the maximum number of steps shown for a saved plan.
const maxSteps = 12

// A discovery is a failure with its wording.
type discovery struct {
	*campaign.Failure
	command string
}

// Failure returns the text of a failure.
func (p *Printer) Failure(f *campaign.Failure) string {
	return inert.Text(discovery{f, p.replayCommand(f)}.String())
}

func headline(f *campaign.Failure) string {
	switch tries := plural.Either(f.Trials, "try", "tries"); {
	case f.Trial.Ordinary != nil:
		return fmt.Sprintf("the test fails with DIST_SEED=%d, after %s", f.Seed, plural.Of(f.Trials, "seed"))
	case f.From == nil:
		return fmt.Sprintf("found a failure in %s and %v", plural.Of(f.Trials, "trial"), f.Elapsed.Round(100*time.Millisecond))
	case f.From.Known != "":
		return "the saved plan fails in a way that is not known, after " + tries
	default:
		return "the saved plan fails, after " + tries
	}
}

func repeats(r campaign.Repeats) string {
	switch {
	case r.Exact:
		return fmt.Sprintf("repeats exactly until the code changes, and with %s schedules", cmp.Or(r.Share, "an unknown share of all"))
	case r.Share != "" && r.Stored:
		return "repeats " + r.Share + " times, as measured when it was saved"
	case r.Share != "":
		return fmt.Sprintf("repeats %s times; a replay tries up to %s", r.Share, plural.Of(r.Tries, "time"))
	case r.NoTime:
		return "there was no time to measure how often this plan fails: raise " + campaign.EnvShrink
	}
	return ""
}

func (f discovery) String() string {
	var b strings.Builder
	isOrdinary := f.Trial.Ordinary != nil
	shown := excerpt.Lines(f.Trial.Failure.Text, "  ")
	fmt.Fprintf(&b, "explore: %s:\n%s\n%s", headline(f.Failure), shown, otherDiagnoses(f.Trial.Diagnoses, shown))
	b.WriteString(otherChecks(f.Trial))
	if f.Trial.Failure.Kind == finding.Timeout && f.Trial.Waits != nil {
		b.WriteString(excerpt.Lines(strings.Join(f.Trial.Waits, "\n"), "") + "\n")
	}
	if f.Trial.TimedOut {
		b.WriteString("It also timed out with no other trial running.\n")
	}
	if isOrdinary {
		b.WriteString(f.seedLine())
	} else {
		b.WriteString(f.steps())
	}
	if f.Trial.IsSimulated() {
		b.WriteString(f.variations())
	}
	for _, change := range f.Adapted {
		b.WriteString("\nadapted: " + change)
	}
	if repeats(f.Repeats) != "" {
		b.WriteString("\n" + repeats(f.Repeats))
	}
	if f.Trial.IsSimulated() {
		b.WriteString("\nsimulated, with fingerprint " + f.Trial.Simulation.Fingerprint)
	}
	if f.Trial.Simulation.Diverged != "" {
		b.WriteString("\nthe simulation may not repeat exactly: " + f.Trial.Simulation.Diverged)
	}
	if f.Inevitable != nil {
		fmt.Fprintf(&b, "\ninevitable after %v on the report's timeline: from there, all %d continuations with other schedules and no new faults fail", f.Inevitable.Round(time.Millisecond), sim.Continuations)
	}
	b.WriteString(blame(f.Failure))
	if f.Other != nil {
		fmt.Fprintf(&b, "\nshrinking also found a different failure: %s", f.Other.Failure.Summary())
	}
	for _, note := range f.Notes {
		b.WriteString("\nnote:   " + note)
	}
	if f.SaveErr != nil {
		fmt.Fprintf(&b, "\ncannot save the plan: %v; the file would contain:\n%s", f.SaveErr, bytes.TrimSpace(f.File().Format()))
	} else if f.Saved != nil {
		b.WriteString("\nplan:   " + f.Saved.Path)
	} else if f.Suspect && !isOrdinary && f.Trial.Artifacts != "" {
		fmt.Fprintf(&b, "\nplan:   %s (not saved in testdata, since any run repeats this failure)", filepath.Join(f.Trial.Artifacts, replay.PlanFile))
	}
	fmt.Fprintf(&b, "\nreplay: %s", f.command)
	if f.Unshrunk && f.Saved != nil && !shrink.IsMinimal(f.Plan) {
		fmt.Fprintf(&b, "\nshrink: %s=5m %s", campaign.EnvShrink, f.command)
	}
	if f.Trial.IsSimulated() && (f.Saved != nil || isOrdinary) {
		fmt.Fprintf(&b, "\ndebug:  %s=all %s -timeout=0", session.EnvDebug, f.command)
	}
	b.WriteString(reportLine("report", f.Trial.Artifacts))
	if f.First != f.Trial.Artifacts {
		b.WriteString(reportLine("first failure", f.First))
	}
	return b.String()
}

// seedLine says what an ordinary test has instead of steps.
func (f discovery) seedLine() string {
	line := fmt.Sprintf("it ended after %v of virtual time", f.Trial.Simulation.Length.Round(time.Millisecond))
	if f.Plan.Vary == nil {
		line += ", and fails without any variation"
	}
	return line
}

// steps returns the choices and the steps of the plan.
func (f discovery) steps() string {
	var b strings.Builder
	if len(f.Plan.Choices) > 0 {
		var values []string
		for _, c := range f.Plan.Choices {
			values = append(values, c.Value)
		}
		fmt.Fprintf(&b, "chosen: %s\n", excerpt.FirstLine(strings.Join(values, ", ")))
	}
	n := len(f.Plan.Steps)
	results := f.Trial.Steps
	race := f.Trial.Race()
	if !reflect.DeepEqual(f.Trial.Plan.Steps, f.Plan.Steps) { // no run of the shrunk plan was recorded
		results, race = nil, ""
	}
	b.WriteString(plural.Of(n, "step"))
	if f.ShrunkFrom > n {
		fmt.Fprintf(&b, ", shrunk from %d", f.ShrunkFrom)
	}
	if n == 0 {
		b.WriteString(": it fails even if Faults injects nothing")
	} else {
		b.WriteString(":")
	}
	if n > maxSteps && f.Saved != nil {
		fmt.Fprintf(&b, "%s\n  … and %d more", stepLines(f.Trial.Space.Nodes, f.Plan.Steps[:maxSteps], results), n-maxSteps)
	} else {
		b.WriteString(stepLines(f.Trial.Space.Nodes, f.Plan.Steps, results))
	}
	if race != "" {
		b.WriteString("\n" + race)
	}
	return b.String()
}

// maxYields is the maximum number of lines that are shown for yields. More would not point to the cause.
const maxYields = 6

// variations says what the plan of a simulated failure varies. Each line begins with a newline.
func (f discovery) variations() (lines string) {
	var unproven []string
	for _, row := range f.Plan.Vary.Rows() {
		if slices.Contains(f.Needs, row.Kind) {
			lines += "\nit needs " + row.Need
		} else {
			unproven = append(unproven, row.Need)
		}
	}
	if unproven != nil {
		lines += "\nit may need " + strings.Join(unproven, ", or ")
	}
	yielded := f.Yielded
	if isRunOfPlan := f.Trial.Simulation.Fingerprint == f.Plan.Fingerprint; isRunOfPlan {
		yielded = f.Trial.Simulation.Yielded
	}
	if len(yielded) <= maxYields && f.Plan.Vary[vary.Yield] > 0 {
		for _, y := range yielded {
			lines += fmt.Sprintf("\na goroutine yielded at %s, in %s", y.Place, preempt.Brief(y.Site))
		}
	}
	return lines
}

// maxDiagnoses is the maximum number of diagnoses, and of failed checks, shown in addition to the failure.
const maxDiagnoses = 3

// otherDiagnoses returns two lines for each diagnosis of the trial whose cause is not in shown.
func otherDiagnoses(all []trial.Diagnosis, shown string) (lines string) {
	n := 0
	for _, d := range all {
		cause := excerpt.FirstLine(d.Cause)
		// Compare only a prefix: shown truncates long lines, and truncates them earlier if they follow a label.
		if strings.Contains(shown, fmt.Sprintf("%.*s", excerpt.MaxWidth/2, cause)) {
			continue
		}
		n++
		if n <= maxDiagnoses {
			lines += fmt.Sprintf("also:   %s   [%s]\n  cause: %s\n", excerpt.FirstLine(d.Problem), d.Code, cause)
		}
	}
	if n > maxDiagnoses {
		lines += fmt.Sprintf("  … and %d more in the trial's log\n", n-maxDiagnoses)
	}
	return diagnostics.Printable(lines)
}

// otherChecks returns one line for each of the first few checks of the test that failed in addition to the trial's
// main failure.
func otherChecks(o search.Outcome) (lines string) {
	shown := finding.Set{o.Failure.Broad()}
	for _, f := range o.Failures {
		isOtherCheck := f.Kind == finding.Assertion && f.Message != o.Failure.Message
		if isOtherCheck && !shown.Has(f.Identity) && len(shown) <= maxDiagnoses {
			shown = append(shown, f.Broad())
			lines += "also:   " + f.Line() + "\n"
		}
	}
	return lines
}

// stepLines returns a numbered line, after a newline, for each step. nodes and results may be nil.
func stepLines(nodes []string, steps []faultplan.Step, results []trial.Step) (lines string) {
	for i, step := range steps {
		step = faultplan.Cluster{Nodes: nodes}.Plain(step) // the plan may have been saved by an earlier release
		lines += fmt.Sprintf("\n  %d. %s", i+1, step.Text(i))
		switch {
		case i >= len(results):
		case results[i].Note() != "":
			lines += "   [" + results[i].Note() + "]"
		case results[i].Nodes != nil && slices.ContainsFunc(step.Nodes, faultplan.Target.HasOffset):
			lines += "   [" + strings.Join(results[i].Nodes, ", ") + "]"
		}
	}
	return lines
}

// activities describes the phases of the running trials: "; running: 3 injecting faults; 1 stopping a cluster".
func activities(phases []trial.Phase) string {
	counts := make(map[trial.Phase]int)
	for _, p := range phases {
		counts[p]++
	}
	var parts []string
	for _, p := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[p], " ", p))
	}
	if parts == nil {
		return ""
	}
	return "; running: " + strings.Join(parts, "; ")
}

// reportLine returns a newline and the command that renders a report from a trial's artifacts, or "" if there are
// no artifacts.
func reportLine(label, artifacts string) string {
	if artifacts == "" {
		return ""
	}
	return "\n" + label + ": go tool distkit report " + shellword.QuoteIfNeeded(artifacts)
}
