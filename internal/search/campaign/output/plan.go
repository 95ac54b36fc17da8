package output

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/clip"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
)

// This file words the plan of a failure.

// stepsHeader returns the lines before the steps.
func stepsHeader(f *campaign.Failure) (lines []string) {
	if len(f.Plan.Choices) > 0 {
		var values []string
		for _, c := range f.Plan.Choices {
			values = append(values, c.Value)
		}
		lines = append(lines, "chosen: "+excerpt.FirstLine(strings.Join(values, ", ")))
	}
	n := len(f.Plan.Steps)
	header := plural.Of(n, "step")
	if f.ShrunkFrom > n {
		header += fmt.Sprintf(", shrunk from %d", f.ShrunkFrom)
	}
	switch {
	case n == 0:
		header += ": it fails even if Faults injects nothing"
	case f.IsOutOfTime:
		header += ", when shrinking ran out of time; a replay with " + campaign.EnvShrink + "=10m goes on:"
	case n > 1 && canShrink(f):
		header += ", which a replay with " + campaign.EnvShrink + "=5m may reduce:"
	default:
		header += ":"
	}
	return append(lines, header)
}

// isRunOfPlan reports whether the failure's trial has had the steps of its plan. If not, no run of the shrunk plan was recorded.
func isRunOfPlan(f *campaign.Failure) bool {
	return reflect.DeepEqual(f.Trial.Plan.Steps, f.Plan.Steps)
}

func stepsOf(f *campaign.Failure) []string {
	if !isRunOfPlan(f) {
		return stepLines(f.Trial.Space.Nodes, f.Plan.Steps, nil)
	}
	return stepLines(f.Trial.Space.Nodes, f.Plan.Steps, f.Trial.Steps)
}

// race says where goroutines were parked, if that is known.
func race(f *campaign.Failure) []string {
	if text := f.Trial.Race(); text != "" && isRunOfPlan(f) {
		return stack.Fold(strings.Split(text, "\n"))
	}
	return nil
}

// maxStepWidth is two lines of a usual terminal, in characters.
const maxStepWidth = 200

// stepLines returns a numbered line for each step. nodes and results may be nil.
func stepLines(nodes []string, steps []faultplan.Step, results []trial.Step) (lines []string) {
	for i, step := range steps {
		step = faultplan.Cluster{Nodes: nodes}.Plain(step) // the plan may have been saved by an earlier release
		var remark string
		switch {
		case i >= len(results):
		case results[i].Note() != "":
			remark = "   [" + results[i].Note() + "]"
		case results[i].Nodes != nil && slices.ContainsFunc(step.Nodes, faultplan.Target.HasOffset):
			remark = "   [" + strings.Join(results[i].Nodes, ", ") + "]"
		}
		remark = clip.Width(remark, maxStepWidth/2)
		line := fmt.Sprintf("  %d. %s", i+1, step.Text(i))
		lines = append(lines, clip.Width(line, maxStepWidth-utf8.RuneCountInString(remark))+remark)
	}
	return lines
}
