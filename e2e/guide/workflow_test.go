package guide

import (
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv/script"
)

var runWorkflow = flag.Bool("workflow", false, "run the commands of the manual's workflow")

// TestWorkflow runs the commands of the manual's workflow, with their variables, on a correct project that has a simulated search.
// It only moves the directories out of /tmp, and shortens the nightly searches.
func TestWorkflow(t *testing.T) {
	if !*runWorkflow {
		t.Skip("needs -workflow, because it compiles dist three more times")
	}
	if runtime.GOOS != "linux" || runtime.GOARCH != "amd64" {
		t.Skip("the workflow runs on linux/amd64, where tests can be simulated")
	}
	t.Parallel()
	root := script.Repository(t)
	workflow, err := os.ReadFile(filepath.Join(root, "examples/guide/ci/github.yml"))
	if err != nil {
		t.Fatal(err)
	}
	moved := strings.ReplaceAll(string(workflow), "/tmp/", t.TempDir()+"/")
	s := &session{t: t, dir: t.TempDir(), replace: strings.NewReplacer(
		"go tool distkit search -for=45m", "DIST_SEED=1 go tool distkit search -for=1ms",
		"simulate -for=30m", "simulate -for=1ms",
		"${{ matrix.shard }}", "1",
		"{1,2,3,4}", "1",
	)}
	if err := os.CopyFS(s.dir, os.DirFS("testdata/workflow")); err != nil {
		t.Fatal(err)
	}
	if err := script.WriteModule(s.dir, "example.com/workflow", root); err != nil {
		t.Fatal(err)
	}
	runner := slices.Concat(os.Environ(), script.Offline, []string{"CI=true", "GITHUB_ACTIONS=", "GITHUB_STEP_SUMMARY=", "DIST_SIMULATE="})
	s.env = runner
	if out, err := s.run("go tool distgen ./..."); err != nil {
		t.Fatalf("distgen: %v\n%s", err, out)
	}

	var plain string
	var race string
	for _, step := range stepsOf(moved) {
		s.env = slices.Concat(runner, step.env)
		out, err := s.run(step.command)
		if err != nil {
			t.Fatalf("%s %s: %v\n%s", step.env, step.command, err, out)
		}
		t.Logf("%s\n%s", step.command, out)
		switch {
		case strings.Contains(step.command, " -race "):
			race = out
		case strings.Contains(step.command, "distkit test "):
			plain = out
		}
	}
	// The gaps show in which mode a step has run: only a simulation has none.
	if !strings.Contains(plain, "example.com/workflow") || strings.Contains(plain, "not covered") {
		t.Error("no step has simulated the search without gaps")
	}
	for _, gap := range []string{"outage", "plan"} {
		if !strings.Contains(race, "["+gap) {
			t.Errorf("no step with -race has reported the gap %q of real processes", gap)
		}
	}
	if strings.Contains(race, "is not simulated") {
		t.Error("the step with -race has tried to simulate")
	}
}

// A step is a command of a workflow.
type step struct {
	command string
	env     []string // of the workflow, the job and the step, in that order, so that the last one wins
}

var (
	jobLine      = regexp.MustCompile(`^  [a-z-]+:$`)
	runLine      = regexp.MustCompile(`^      [- ] run: (.*)$`)
	variableLine = regexp.MustCompile(`^( +)([A-Z_]+): "?(.*?)"?( +#.*)?$`)
)

// stepsOf returns the steps that run commands. To keep a YAML parser out of go.mod, it relies on the usual layout:
// two spaces for each level, and variables before the jobs or steps that inherit them.
func stepsOf(workflow string) []step {
	var steps []step
	var workflowEnv []string
	var jobEnv []string
	for line := range strings.SplitSeq(workflow, "\n") {
		if jobLine.MatchString(line) {
			jobEnv = nil
		}
		if strings.HasPrefix(line, "      - ") {
			steps = append(steps, step{env: slices.Concat(workflowEnv, jobEnv)})
		}
		last := len(steps) - 1
		if m := runLine.FindStringSubmatch(line); m != nil {
			steps[last].command = m[1]
		}
		if m := variableLine.FindStringSubmatch(line); m != nil {
			variable := m[2] + "=" + m[3]
			switch indent := len(m[1]); indent {
			case 2:
				workflowEnv = append(workflowEnv, variable)
			case 6:
				jobEnv = append(jobEnv, variable)
			default:
				steps[last].env = append(steps[last].env, variable)
			}
		}
	}
	return slices.DeleteFunc(steps, func(s step) bool { return s.command == "" })
}

func TestStepsOf(t *testing.T) {
	const workflow = `
env:
  A: "1"
jobs:
  first:
    env:
      B: job
    steps:
      - uses: action
        env:
          C: unused
      - run: one
        env:
          A: "0" # a comment
  second:
    steps:
      - name: named
        run: two
`
	want := []step{{"one", []string{"A=1", "B=job", "A=0"}}, {"two", []string{"A=1"}}}
	if got := stepsOf(workflow); !reflect.DeepEqual(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
