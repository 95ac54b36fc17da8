package explore

import (
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/faultplan"
	"github.com/distkit/dist/internal/plural"
)

// A finding is what the output says of a failure. It fits one screen.
type finding struct {
	headline   string
	failure    outcome
	plan       faultplan.Plan
	shrunkFrom int    // steps
	repeats    string // "" if not known
	path       string // of the saved plan
	notSaved   error
	command    string
	first      string   // the artifacts of the first failure
	other      *outcome // a different failure, seen while shrinking
}

// maxSteps is how many steps of a saved plan are shown.
const maxSteps = 12

func (f finding) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "explore: %s:\n%s\n", f.headline, excerpt(f.failure.failure, "  "))
	if f.failure.timedOut {
		b.WriteString("It also timed out with no other trial running.\n")
	}
	if len(f.plan.Choices) > 0 {
		var values []string
		for _, c := range f.plan.Choices {
			values = append(values, c.Value)
		}
		fmt.Fprintf(&b, "chosen: %s\n", firstLine(strings.Join(values, ", ")))
	}
	n := len(f.plan.Steps)
	if b.WriteString(plural.Of(n, "step")); f.shrunkFrom > n {
		fmt.Fprintf(&b, ", shrunk from %d", f.shrunkFrom)
	}
	if n == 0 {
		b.WriteString(": it fails without any fault of T.Faults")
	} else {
		b.WriteString(":")
	}
	if n > maxSteps && f.path != "" {
		fmt.Fprintf(&b, "%s\n  … and %d more", stepLines(f.plan.Steps[:maxSteps]), n-maxSteps)
	} else {
		b.WriteString(stepLines(f.plan.Steps))
	}
	if f.repeats != "" {
		b.WriteString("\n" + f.repeats)
	}
	if f.other != nil {
		fmt.Fprintf(&b, "\nshrinking also met another failure: %s", firstLine(f.other.failure))
	}
	if f.notSaved != nil {
		fmt.Fprintf(&b, "\ncannot save the plan: %v; its file would be:\n%s", f.notSaved, strings.TrimSpace(string(faultplan.File{Plan: f.plan, Tries: unmeasuredTries}.Format())))
	} else if f.path != "" {
		fmt.Fprintf(&b, "\nplan:   %s", f.path)
	}
	fmt.Fprintf(&b, "\nreplay: %s%s", f.command, reportLine("report", f.failure.artifacts))
	if f.first != f.failure.artifacts {
		b.WriteString(reportLine("first failure", f.first))
	}
	return b.String()
}

// stepLines returns a numbered line, after a newline, for each step.
func stepLines(steps []faultplan.Step) (lines string) {
	for i, step := range steps {
		lines += fmt.Sprintf("\n  %d. %v", i+1, step)
	}
	return lines
}

// reportLine returns a newline and the command that draws a trial's artifacts, or "" if it has none.
func reportLine(label, artifacts string) string {
	if artifacts == "" {
		return ""
	}
	if strings.ContainsAny(artifacts, " \t'\"\\$&;()<>|*?`") {
		artifacts = shellQuote(artifacts)
	}
	return "\n" + label + ": go tool distkit report " + artifacts
}

func savedRepeats(file faultplan.File) string {
	if file.Repeats == "" {
		return ""
	}
	return "repeats " + file.Repeats + " times, as measured when it was saved"
}
