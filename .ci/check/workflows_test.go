package main

// This file tests dist's own workflows, and those that the manual has users copy. It is in this module so that no other needs a YAML parser.

import (
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
)

// A workflow has the keys of a GitHub Actions workflow that the tests read.
type workflow struct {
	On   map[string]any
	Jobs map[string]struct {
		If    string
		Needs any
		Steps []workflowStep
	}
}

type workflowStep struct {
	ID, If, Uses, Run string
	With              map[string]string
}

const (
	ownWorkflows     = "../../.github/workflows/*.yml"
	exampleWorkflows = "../../examples/guide/ci/[^.]*.yml"
)

// eachWorkflow runs a subtest for each file that matches one of some patterns.
func eachWorkflow(t *testing.T, f func(*testing.T, workflow), patterns ...string) {
	for _, pattern := range patterns {
		names, _ := filepath.Glob(pattern)
		if len(names) == 0 {
			t.Fatalf("no file matches %s", pattern)
		}
		for _, name := range names {
			t.Run(filepath.Base(name), func(t *testing.T) {
				text, err := os.ReadFile(name)
				if err != nil {
					t.Fatal(err)
				}
				var w workflow
				if err := yaml.Unmarshal(text, &w); err != nil {
					t.Fatal(err)
				}
				f(t, w)
			})
		}
	}
}

// A situation is what the condition of a step can depend on.
type situation struct {
	event    string // that has started the workflow
	status   string // of the job so far: success, failure or cancelled
	restored string // the outcome of the step that restores the cache
}

var statusFunction = regexp.MustCompile(`(always|success|failure|cancelled)\(\)`)

// allows evaluates the condition of a step or a job. Its operators are those of Go.
func (s situation) allows(t *testing.T, condition string) bool {
	t.Helper()
	condition = strings.TrimSuffix(strings.TrimPrefix(condition, "${{"), "}}")
	switch {
	case condition == "":
		condition = "success()"
	case !statusFunction.MatchString(condition):
		condition = "success() && (" + condition + ")"
	}
	inGo := strings.NewReplacer(
		"always()", "true", "github.event_name", `"`+s.event+`"`, "steps.cache.outcome", `"`+s.restored+`"`, "'", `"`,
	).Replace(condition)
	inGo = statusFunction.ReplaceAllString(inGo, `("$1" == "`+s.status+`")`)
	result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, inGo)
	if err != nil {
		t.Fatalf("cannot evaluate %s: %v", condition, err)
	}
	return result.Value.String() == "true"
}

// A push to the branch of a pull request is an event of both kinds.
func TestWorkflowsRunOnceForEachChange(t *testing.T) {
	eachWorkflow(t, func(t *testing.T, w workflow) {
		push, onPush := w.On["push"]
		if _, onPullRequest := w.On["pull_request"]; onPush != onPullRequest {
			t.Errorf("runs for pushes: %t, and for pull requests: %t", onPush, onPullRequest)
		}
		filters, _ := push.(map[string]any)
		if branches, _ := filters["branches"].([]any); onPush && !slices.Equal(branches, []any{"main"}) {
			t.Errorf("runs for pushes to %v, want only main", branches)
		}
	}, ownWorkflows, exampleWorkflows)
}

func TestWorkflowsSaveTheirCache(t *testing.T) {
	eachWorkflow(t, func(t *testing.T, w workflow) {
		steps := w.Jobs["simulate"].Steps
		first := slices.IndexFunc(steps, func(s workflowStep) bool { return strings.HasPrefix(s.Uses, "actions/cache") })
		if first < 0 {
			t.Fatal("the job simulate has no cache")
		}
		restore, save := steps[first], steps[len(steps)-1]
		// The action that does both saves only after a success.
		if !strings.HasPrefix(restore.Uses, "actions/cache/restore@") || restore.ID != "cache" || !strings.HasPrefix(save.Uses, "actions/cache/save@") {
			t.Fatalf("the cache is restored by %+v, and the last step is %+v", restore, save)
		}
		if save.With["path"] != restore.With["path"] || save.With["key"] != "${{ steps.cache.outputs.cache-primary-key }}" {
			t.Errorf("no run would restore what is saved: %q, but %q", save.With, restore.With)
		}
		if prefix, _, isNew := strings.Cut(restore.With["key"], "${{ github.run_id }}"); !isNew || prefix != restore.With["restore-keys"] {
			t.Errorf("each run has to save a new entry, and restore the latest: %q", restore.With)
		}
		for s, want := range map[situation]bool{
			{"push", "success", "success"}:         true,
			{"push", "failure", "success"}:         true,
			{"schedule", "failure", "success"}:     true,
			{"schedule", "cancelled", "success"}:   true,  // as after a timeout
			{"push", "failure", "skipped"}:         false, // an empty entry would become the latest
			{"pull_request", "success", "success"}: false,
			{"pull_request", "failure", "success"}: false,
		} {
			if got := s.allows(t, save.If); got != want {
				t.Errorf("%+v: saves the cache: %t, want %t", s, got, want)
			}
		}
	}, exampleWorkflows)
}

func TestWorkflowsSearchAtNightAfterAFailure(t *testing.T) {
	eachWorkflow(t, func(t *testing.T, w workflow) {
		searches := 0
		for name, job := range w.Jobs {
			for i, step := range job.Steps {
				if !strings.Contains(step.Run, " -for=") {
					continue
				}
				searches++
				status := "success"
				if slices.ContainsFunc(job.Steps[:i], func(s workflowStep) bool { return s.Run != "" }) {
					status = "failure"
				}
				for event, want := range map[string]bool{"schedule": true, "workflow_dispatch": true, "push": false, "pull_request": false} {
					start := situation{event: event, status: "success"}
					if job.Needs != nil {
						start.status = "failure"
					}
					if got := start.allows(t, job.If) && (situation{event: event, status: status}).allows(t, step.If); got != want {
						t.Errorf("the job %s searches on %s: %t, want %t", name, event, got, want)
					}
				}
			}
		}
		if searches == 0 {
			t.Error("no step searches")
		}
	}, exampleWorkflows)
}
