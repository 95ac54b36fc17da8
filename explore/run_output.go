package explore

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/gotest/rerun"
	"github.com/distkit/dist/internal/recording/replay"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A discovery is what the output says of a failure. It fits one screen.
type discovery struct {
	headline   string
	failure    outcome
	plan       faultplan.Plan
	shrunkFrom int    // steps
	repeats    string // "" if not known
	path       string // of the saved plan
	notSaved   error
	command    string
	first      string   // the artifacts of the first failure
	unshrunk   bool     // although that might help
	other      *outcome // a different failure, seen while shrinking
}

// maxSteps is how many steps of a saved plan are shown.
const maxSteps = 12

// report fails the test, and tells the failure's artifacts how to replay it.
func (f discovery) report(t testing.TB) {
	t.Helper()
	for _, dir := range []string{f.failure.artifacts, f.first} {
		if dir != "" {
			os.WriteFile(filepath.Join(dir, replay.CommandFile), []byte(strings.TrimSpace(f.command+"\n"+f.path)+"\n"), 0o600)
		}
	}
	t.Errorf("%s", inert.Text(f.String()))
}

func (f discovery) String() string {
	var b strings.Builder
	shown := excerpt.Lines(f.failure.failure, "  ")
	fmt.Fprintf(&b, "explore: %s:\n%s\n%s", f.headline, shown, f.failure.otherDiagnoses(shown))
	if f.failure.timedOut {
		b.WriteString("It also timed out with no other trial running.\n")
	}
	if len(f.plan.Choices) > 0 {
		var values []string
		for _, c := range f.plan.Choices {
			values = append(values, c.Value)
		}
		fmt.Fprintf(&b, "chosen: %s\n", excerpt.FirstLine(strings.Join(values, ", ")))
	}
	n, missed, race := len(f.plan.Steps), f.failure.missed, f.failure.race()
	if !reflect.DeepEqual(f.failure.plan.Steps, f.plan.Steps) { // no run of the shrunk plan was recorded
		missed, race = nil, ""
	}
	if b.WriteString(plural.Of(n, "step")); f.shrunkFrom > n {
		fmt.Fprintf(&b, ", shrunk from %d", f.shrunkFrom)
	}
	if n == 0 {
		b.WriteString(": it fails even if Faults injects nothing")
	} else {
		b.WriteString(":")
	}
	if n > maxSteps && f.path != "" {
		fmt.Fprintf(&b, "%s\n  … and %d more", stepLines(f.plan.Steps[:maxSteps], missed), n-maxSteps)
	} else {
		b.WriteString(stepLines(f.plan.Steps, missed))
	}
	if race != "" {
		b.WriteString("\n" + race)
	}
	if f.repeats != "" {
		b.WriteString("\n" + f.repeats)
	}
	if f.other != nil {
		fmt.Fprintf(&b, "\nshrinking also found a different failure: %s", f.other.summary())
	}
	if f.notSaved != nil {
		fmt.Fprintf(&b, "\ncannot save the plan: %v; the file would contain:\n%s", f.notSaved, strings.TrimSpace(string(faultplan.File{Plan: f.plan, Tries: unmeasuredTries}.Format())))
	} else if f.path != "" {
		fmt.Fprintf(&b, "\nplan:   %s", f.path)
	}
	fmt.Fprintf(&b, "\nreplay: %s", f.command)
	if f.unshrunk {
		fmt.Fprintf(&b, "\nshrink: %s=5m %s", envShrink, f.command)
	}
	b.WriteString(reportLine("report", f.failure.artifacts))
	if f.first != f.failure.artifacts {
		b.WriteString(reportLine("first failure", f.first))
	}
	return b.String()
}

// race shows where the trial's goroutines were parked, if that narrows its cause down; otherwise it is "".
func (o outcome) race() string {
	var parts []string
	for _, step := range slices.Sorted(maps.Keys(o.parked)) {
		for _, g := range o.parked[step] {
			parts = append(parts, fmt.Sprintf("step %d parked a goroutine at %v", step+1, g))
		}
	}
	if len(parts) > faultplan.FewSites {
		return ""
	}
	return strings.Join(parts, "\n")
}

// maxDiagnoses is how many diagnoses are shown besides the failure.
const maxDiagnoses = 3

// otherDiagnoses returns two lines for each diagnosis of the trial whose cause is not in shown.
func (o outcome) otherDiagnoses(shown string) (lines string) {
	n := 0
	for _, d := range o.diagnoses {
		cause := excerpt.FirstLine(d.Cause)
		// A long line is cut off, and earlier behind a label.
		if strings.Contains(shown, fmt.Sprintf("%.*s", excerpt.MaxWidth/2, cause)) {
			continue
		}
		if n++; n <= maxDiagnoses {
			lines += fmt.Sprintf("also:   %s   [%s]\n  cause: %s\n", excerpt.FirstLine(d.Problem), d.Code, cause)
		}
	}
	if n > maxDiagnoses {
		lines += fmt.Sprintf("  … and %d more in the trial's log\n", n-maxDiagnoses)
	}
	return diagnostics.Printable(lines)
}

// summary returns the failure in one line. For a diagnosis it adds the cause, because the first lines
// of two different crashes are alike.
func (o outcome) summary() string {
	for _, d := range o.diagnoses {
		if strings.Contains(o.failure, d.Error()) {
			return excerpt.FirstLine(o.failure) + ": " + diagnostics.Printable(excerpt.FirstLine(d.Cause))
		}
	}
	return excerpt.FirstLine(o.failure)
}

// stepLines returns a numbered line, after a newline, for each step. missed says why some had no effect.
func stepLines(steps []faultplan.Step, missed map[int]string) (lines string) {
	for i, step := range steps {
		if lines += fmt.Sprintf("\n  %d. %s", i+1, step.Text(i)); missed[i] != "" {
			lines += "   [" + missed[i] + "]"
		}
	}
	return lines
}

// reportLine returns a newline and the command that draws a trial's artifacts, or "" if it has none.
func reportLine(label, artifacts string) string {
	if artifacts == "" {
		return ""
	}
	if strings.ContainsAny(artifacts, " \t'\"\\$&;()<>|*?`") {
		artifacts = rerun.Quote(artifacts)
	}
	return "\n" + label + ": go tool distkit report " + artifacts
}

func savedRepeats(file faultplan.File) string {
	if file.Repeats == "" {
		return ""
	}
	return "repeats " + file.Repeats + " times, as measured when it was saved"
}
