package explore

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/replay"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/session"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/shellword"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A discovery holds everything that the output reports about one failure. Its text fits on one screen.
type discovery struct {
	headline   string
	failure    search.Outcome
	plan       faultplan.Plan
	shrunkFrom int            // the number of steps before shrinking
	repeats    string         // how often the plan fails, as text; "" if not known
	onReal     *comparison    // nil unless a simulated failure was to be tried on real processes
	suspect    bool           // the simulation itself may be to blame; see suspectModel
	inevitable string         // when a simulated failure became certain; "" if not known
	needs      []vary.Kind    // the variations that shrinking has shown to matter
	yielded    []vary.Yielded // where the shrunk plan yields; needed if failure is a run of another plan
	adapted    []string       // how the plan differs from the saved one
	notes      []string
	saved      *corpus.Entry   // nil if the failure has no file
	best       *faultplan.File // the last plan passed to save; nil if there was none
	notSaved   string          // why the plan could not be saved, followed by the plan
	command    string
	first      string          // the artifacts of the first failure
	unshrunk   bool            // shrinking has not finished
	other      *search.Outcome // a different failure, seen while shrinking
}

// maxSteps is the maximum number of steps shown for a saved plan.
const maxSteps = 12

// file returns the best plan of the failure so far.
func (f *discovery) file() faultplan.File {
	if f.best != nil {
		return *f.best
	}
	return f.fileOf(shrink.Result{Plan: f.plan, Tries: shrink.UnmeasuredTries})
}

func (f *discovery) note(format string, args ...any) {
	f.notes = append(f.notes, fmt.Sprintf(format, args...))
}

// report fails the test, and writes the replay command to the failure's artifact directories.
func (e *exploration) report(ctx context.Context, t testing.TB, f discovery) {
	t.Helper()
	e.compareWithMarks(&f)
	if !f.suspect && !e.isOrdinary {
		e.markInevitable(ctx, t, &f)
	}
	command := f.command + "\n"
	if f.saved != nil {
		command += f.saved.Path + "\n"
	}
	for _, dir := range []string{f.failure.Artifacts, f.first} {
		if dir != "" {
			os.WriteFile(filepath.Join(dir, replay.CommandFile), []byte(command), 0o600)
		}
	}
	t.Errorf("%s", inert.Text(f.String()))
}

func (f discovery) String() string {
	var b strings.Builder
	isOrdinary := f.failure.Ordinary != nil
	shown := excerpt.Lines(f.failure.Failure.Text, "  ")
	fmt.Fprintf(&b, "explore: %s:\n%s\n%s", f.headline, shown, otherDiagnoses(f.failure.Diagnoses, shown))
	b.WriteString(otherChecks(f.failure))
	if f.failure.Failure.Kind == finding.Timeout && f.failure.Waits != nil {
		b.WriteString(excerpt.Lines(strings.Join(f.failure.Waits, "\n"), "") + "\n")
	}
	if f.failure.TimedOut {
		b.WriteString("It also timed out with no other trial running.\n")
	}
	if isOrdinary {
		b.WriteString(f.seedLine())
	} else {
		b.WriteString(f.steps())
	}
	if f.failure.IsSimulated() {
		b.WriteString(f.variations())
	}
	for _, change := range f.adapted {
		b.WriteString("\nadapted: " + change)
	}
	if f.repeats != "" {
		b.WriteString("\n" + f.repeats)
	}
	if f.failure.IsSimulated() {
		b.WriteString("\nsimulated, with fingerprint " + f.failure.Simulation.Fingerprint)
	}
	if f.failure.Simulation.Diverged != "" {
		b.WriteString("\nthe simulation may not repeat exactly: " + f.failure.Simulation.Diverged)
	}
	if f.inevitable != "" {
		b.WriteString("\n" + f.inevitable)
	}
	b.WriteString(f.blame())
	if f.other != nil {
		fmt.Fprintf(&b, "\nshrinking also found a different failure: %s", oneLine(f.other.Failure))
	}
	for _, note := range f.notes {
		b.WriteString("\nnote:   " + note)
	}
	if f.notSaved != "" {
		b.WriteString("\n" + f.notSaved)
	} else if f.saved != nil {
		b.WriteString("\nplan:   " + f.saved.Path)
	} else if f.suspect && !isOrdinary && f.failure.Artifacts != "" {
		fmt.Fprintf(&b, "\nplan:   %s (not saved in testdata, since any run repeats this failure)", filepath.Join(f.failure.Artifacts, replay.PlanFile))
	}
	fmt.Fprintf(&b, "\nreplay: %s", f.command)
	if f.unshrunk && f.saved != nil && !shrink.IsMinimal(f.plan) {
		fmt.Fprintf(&b, "\nshrink: %s=5m %s", envShrink, f.command)
	}
	if f.failure.IsSimulated() && (f.saved != nil || isOrdinary) {
		fmt.Fprintf(&b, "\ndebug:  %s=all %s -timeout=0", session.EnvDebug, f.command)
	}
	b.WriteString(reportLine("report", f.failure.Artifacts))
	if f.first != f.failure.Artifacts {
		b.WriteString(reportLine("first failure", f.first))
	}
	return b.String()
}

// seedLine says what an ordinary test has instead of steps.
func (f discovery) seedLine() string {
	line := fmt.Sprintf("it ended after %v of virtual time", f.failure.Simulation.Length.Round(time.Millisecond))
	if f.plan.Vary == nil {
		line += ", and fails without any variation"
	}
	return line
}

// steps returns the choices and the steps of the plan.
func (f discovery) steps() string {
	var b strings.Builder
	if len(f.plan.Choices) > 0 {
		var values []string
		for _, c := range f.plan.Choices {
			values = append(values, c.Value)
		}
		fmt.Fprintf(&b, "chosen: %s\n", excerpt.FirstLine(strings.Join(values, ", ")))
	}
	n := len(f.plan.Steps)
	results := f.failure.Steps
	race := f.failure.Race()
	if !reflect.DeepEqual(f.failure.Plan.Steps, f.plan.Steps) { // no run of the shrunk plan was recorded
		results, race = nil, ""
	}
	b.WriteString(plural.Of(n, "step"))
	if f.shrunkFrom > n {
		fmt.Fprintf(&b, ", shrunk from %d", f.shrunkFrom)
	}
	if n == 0 {
		b.WriteString(": it fails even if Faults injects nothing")
	} else {
		b.WriteString(":")
	}
	if n > maxSteps && f.saved != nil {
		fmt.Fprintf(&b, "%s\n  … and %d more", stepLines(f.failure.Space.Nodes, f.plan.Steps[:maxSteps], results), n-maxSteps)
	} else {
		b.WriteString(stepLines(f.failure.Space.Nodes, f.plan.Steps, results))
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
	for _, row := range f.plan.Vary.Rows() {
		if slices.Contains(f.needs, row.Kind) {
			lines += "\nit needs " + row.Need
		} else {
			unproven = append(unproven, row.Need)
		}
	}
	if unproven != nil {
		lines += "\nit may need " + strings.Join(unproven, ", or ")
	}
	if isRunOfPlan := f.failure.Simulation.Fingerprint == f.plan.Fingerprint; isRunOfPlan {
		f.yielded = f.failure.Simulation.Yielded
	}
	if len(f.yielded) <= maxYields && f.plan.Vary[vary.Yield] > 0 {
		for _, y := range f.yielded {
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

// oneLine returns a failure in one line. For a diagnosis it adds the cause, because the first lines
// of two different crashes are alike.
func oneLine(f trial.Failure) string {
	if f.Cause == "" {
		return f.Line()
	}
	return f.Line() + ": " + diagnostics.Printable(excerpt.FirstLine(f.Cause))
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

func savedRepeats(file faultplan.File) string {
	if file.Repeats == "" {
		return ""
	}
	return "repeats " + file.Repeats + " times, as measured when it was saved"
}
