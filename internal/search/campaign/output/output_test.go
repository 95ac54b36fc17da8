package output

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/replay"
	"github.com/distkit/dist/internal/search/searchtest"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sys/rerun"
)

// staleRead is how a workload reports an anomaly. The tutorial's test in cmd/distkit checks the same with a real one.
const staleRead = `a_test.go:18: workload: invalid (register, linearizable): stale read
  the value 5 was observed after 21 had replaced it, and nothing wrote it again
  1. client 2 on node-3, 0.000682s–0.028724s: write(1, 5)
  2. client 1 on node-2, 0.401906s–0.404737s: write(1, 21)
  3. client 8 on node-3, 0.470633s–1.241158s: read(1) = 5
checked: 484 operations on 25 keys
check the saved history again: go tool distkit check -workload register history.jsonl`

// A scene is a search of the fake system, whose trials have 20 steps.
type scene struct {
	search, shrink time.Duration
	needs          int           // the failure needs this many of the first steps; 0: there is none
	from           time.Duration // no trial fails earlier
	simulated      bool
	verbose        bool
}

type printed struct {
	progress       []string
	short, details string
	artifacts      string
}

func (s scene) run(t *testing.T) (out printed) {
	synctest.Test(t, func(t *testing.T) {
		p := &Printer{
			Verbose: s.verbose, For: s.search, Distkit: "go tool distkit",
			Command: func(subtest string) rerun.Command {
				return rerun.Command{Pattern: strings.TrimSuffix("T/"+subtest, "/"), Package: "."}
			},
			Print: func(text string) { out.progress = append(out.progress, text) },
		}
		test := campaign.Test{Corpus: corpus.Corpus{Base: t.TempDir(), Dir: "plans"}, Seed: 1, For: s.search, Shrink: s.shrink, Observe: p.Observe}
		if s.search > 0 {
			p.Begin(1, 4)
		}
		r := campaign.New(test, s.backend(t)).Search(t.Context(), s.search, 0)
		out.short, out.details = p.Result(r)
		if r.Failure != nil {
			p.Record(r)
			out.artifacts = strings.Join(replay.Read(r.Failure.Trial.Artifacts).Output, "\n")
		}
	})
	return out
}

func (s scene) backend(t *testing.T) campaign.Backend {
	began, root := time.Now(), t.TempDir()
	system := searchtest.System{Behave: func(spec trial.Spec, _ *rand.Rand, _ int) (r trial.Result) {
		plan := spec.Plan
		for i := 0; !spec.Replay && i < 20; i++ {
			plan.Steps = append(plan.Steps, faultplan.Step{Kind: fault.Kill, Nodes: []faultplan.Target{faultplan.Target(fmt.Sprint("node-", i+1))}})
		}
		hasNeeded := len(plan.Steps) >= s.needs && s.needs > 0 && plan.Steps[s.needs-1].Nodes[0] == faultplan.Target(fmt.Sprint("node-", s.needs))
		if hasNeeded && time.Since(began) >= s.from {
			r = searchtest.Failure(finding.Anomaly("register", "stale read"), staleRead)
			r.Artifacts = filepath.Join(root, spec.Name)
			os.Mkdir(r.Artifacts, 0o700)
			os.WriteFile(filepath.Join(r.Artifacts, events.FileName), []byte("{}"), 0o600)
		}
		r.Plan, r.Hits, r.Operations, r.Exposed = plan, map[string]int64{fault.Kill: 1}, 100, 100
		return r
	}}
	real := campaign.Backend{Run: system.Runner(1), Parallel: 4}
	if !s.simulated {
		return real
	}
	return campaign.Backend{Parallel: 4, Simulator: simulator{}, Real: &real, Run: func(ctx context.Context, spec trial.Spec, enter func(trial.Phase)) trial.Result {
		r := real.Run(ctx, spec, enter)
		r.Simulation.Fingerprint = "abc"
		return r
	}}
}

type simulator struct{}

func (simulator) Sites(context.Context, faultplan.Plan) []string { return nil }

func (simulator) Explain(context.Context, trial.Spec, func(trial.Result) (trial.Failure, bool), bool) *cause.Cause {
	return nil
}

func (simulator) Inevitable(context.Context, trial.Result, judge.Judgment) (time.Time, error) {
	return time.Time{}, nil
}

func lines(text string) int { return strings.Count(text, "\n") + 1 }

func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if unwanted, ok := strings.CutPrefix(part, "!"); ok == strings.Contains(text, unwanted) {
			t.Errorf("want %q in:\n%s", part, text)
		}
	}
}

func TestFailureFitsOnHalfAScreen(t *testing.T) {
	for name, s := range map[string]scene{
		"one step":              {needs: 1, shrink: campaign.DefaultShrink},
		"late, and a long plan": {needs: 9, shrink: 5 * time.Minute, from: 110 * time.Second},
		"no time for shrinking": {needs: 1, shrink: time.Second},
		"simulated":             {needs: 2, shrink: 5 * time.Minute, simulated: true},
	} {
		t.Run(name, func(t *testing.T) {
			s.search = 2 * time.Minute
			out := s.run(t)
			commands := strings.Count(out.short, "go test -") + strings.Count(out.short, "go tool ")
			if len(out.progress) > 10 || lines(out.short) > 12 || commands != 2 {
				t.Errorf("too much output:\n%s\n\n%s", strings.Join(out.progress, "\n"), out.short)
			}
			wantText(t, out.short, "found a failure", "the value 5 was observed", "  1. ", "\nplan:   plans/", "\nreplay: go test", "\nreport: ", "!client 2", "!fingerprint")
			wantText(t, out.details, "client 2", "check the saved history again", "!found a failure", "!replay: ")
			wantText(t, out.artifacts, "found a failure", "client 2", "hits: kill")
		})
	}
}

func TestDetailsHaveWhatTheResultLeavesOut(t *testing.T) {
	out := scene{search: time.Minute, needs: 1, shrink: time.Second, simulated: true, verbose: true}.run(t)
	wantText(t, out.short, "… and 16 more", "20 steps, when shrinking ran out of time")
	wantText(t, out.details, "  20. ", "fingerprint abc", "on real processes it failed 1 of 1", "shrink: DIST_EXPLORE_SHRINK=5m go test", "debug:  DIST_DEBUG=all go test -v -timeout=0")
	wantText(t, strings.Join(out.progress, "\n"), "hits: kill", "trying it on real processes")
}

func TestShrinkingShowsImprovements(t *testing.T) {
	out := scene{search: time.Minute, needs: 1, shrink: 5 * time.Minute}.run(t)
	if !slices.ContainsFunc(out.progress, func(line string) bool { return strings.Contains(line, "best: ") && !strings.Contains(line, "best: 20") }) {
		t.Errorf("no improvement is shown:\n%s", strings.Join(out.progress, "\n"))
	}
}

func TestPass(t *testing.T) {
	for search, more := range map[time.Duration]string{
		0:                "DIST_EXPLORE=1m go test -v -run 'T' .",
		20 * time.Second: "DIST_EXPLORE=1m40s go test -v -run",
		time.Hour:        "DIST_EXPLORE=300m go test -v -timeout=0 -run",
	} {
		out := scene{search: search}.run(t)
		wantText(t, out.short, "no failure found: ", "\nto test more: "+more, "!hits")
		wantText(t, out.details, "hits: kill", "DIST_SEED=1")
		if lines(out.short) > 2 {
			t.Errorf("too long:\n%s", out.short)
		}
		// A long search still shows that it is alive.
		if n, least := len(out.progress), int(search/(6*time.Minute)); n < least || n > 2*least+1 {
			t.Errorf("%v: %d lines of progress", search, n)
		}
	}
}

func TestNoReportWithoutEvents(t *testing.T) {
	if item := ReportItem("", "report", t.TempDir()); !strings.Contains(item.String(), "no report, because") {
		t.Errorf("got %q", item)
	}
}
