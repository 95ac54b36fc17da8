package capture_test

import (
	"fmt"
	"html"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/historyfile"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/artifacts"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/report"
	"github.com/distkit/dist/internal/testenv/e2e"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

func TestMain(m *testing.M) { os.Exit(dist.Main(cleaned{m})) }

// cleaned removes what package e2e has made for the tests.
type cleaned struct{ *testing.M }

func (m cleaned) Run() int { return e2e.Main(m.M) }

// TestFails is what the other tests of this file run, in a process of its own.
//
//dist:nodes=1
func TestFails(t *testing.T) {
	version, ok := os.LookupEnv("CAPTURE_AS")
	if !ok {
		t.Skip("run by other tests")
	}
	if version != "" {
		*capture.GoVersion = version
	}
	dist.Require(t)
	recording.LeaseOf(scope.Of(t)).Add("set", time.Now(), func() recording.History {
		log := &oplog.Log{Ops: []oplog.Op{{Call: 5, Return: 6}, {Call: 2, Return: 3}, {Call: 1, Return: 9}}}
		return historyfile.Encode(log, []oplog.Anomaly{{Name: "lost write", Ops: []int{0, 1}}}, "invalid")
	})
	t.Log("a log line")
	t.Run("sub", func(t *testing.T) { t.Error("in a subtest") })
	t.Error("\x1b[31mred\x1b[0m\nsecond line")
}

// fail runs TestFails as if under a version of Go, and returns its "said" events and its report.
func fail(t *testing.T, version string, args ...string) (said []string, page string) {
	t.Helper()
	r := e2e.Prepare(t, "CAPTURE_AS="+version, exec.Command(os.Args[0], append(args, "-test.run=^TestFails$")...))
	r.Cmd.Dir = ""
	r.Check(t, 1, "in a subtest", "second line")
	runs, err := artifacts.Runs(filepath.Join(r.Cache, "dist", "artifacts"))
	if err != nil || len(runs) != 1 {
		t.Fatalf("artifacts: %v, %v\n%s", runs, err, &r.Out)
	}
	for _, e := range e2e.Recorded(t, runs[0].Events).Events {
		if e.Kind == events.Said {
			said = append(said, fmt.Sprintf("%s [%s] %s", e.Test, e.Outcome, e.Text))
		}
	}
	slices.Sort(said) // with -v, subtests come last
	f, err := os.Open(runs[0].Events)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	run, err := report.Read(f)
	if err != nil {
		t.Fatal(err)
	}
	test := report.Analyze(run).Tests[0]
	if steps := test.Story.Steps; len(steps) == 0 || steps[len(steps)-1].Text != "anomaly: lost write" || steps[len(steps)-1].At != test.Zero+6 {
		t.Errorf("the story does not end with the anomaly, 6 ns after %d: %+v", test.Zero, steps)
	}
	var b strings.Builder
	if err := report.Write(&b, run, runs[0].Dir); err != nil {
		t.Fatal(err)
	}
	_, page, _ = strings.Cut(b.String(), `<div class="why">`)
	page, _, _ = strings.Cut(page, "</div>")
	return said, html.UnescapeString(page)
}

var messages = []string{
	"TestFails [] a log line",
	"TestFails [failed] \x1b[31mred\x1b[0m\nsecond line",
	"TestFails/sub [failed] in a subtest",
}

func TestFailureIsRecorded(t *testing.T) {
	for _, tt := range []struct {
		name, verbose string
		count         int
	}{
		{"plain", "false", 1},
		{"-v", "true", 1},
		{"-json", "test2json", 1},
		{"-json -count=2", "test2json", 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			said, page := fail(t, "", "-test.v="+tt.verbose, fmt.Sprint("-test.count=", tt.count))
			if want := slices.Sorted(slices.Values(slices.Repeat(messages, tt.count))); !slices.Equal(said, want) {
				t.Errorf("events:\n%q, want\n%q", said, want)
			}
			if !strings.Contains(page, "second line") || strings.Contains(page, "only in the output of go test") {
				t.Errorf("report:\n%s", page)
			}
		})
	}
}

func TestUnknownGoSaysWhatIsMissing(t *testing.T) {
	said, page := fail(t, "go1.99.0", "-test.v")
	if len(said) != 1 || !strings.HasPrefix(said[0], "TestFails [unrecorded] ") {
		t.Fatalf("events: %q", said)
	}
	for _, text := range []string{said[0], page} {
		if wrong := e2e.Wrong(text, "failure and log messages are only in the output of go test", `not under go1\.99\.0`, "run plain go test"); wrong != nil {
			t.Errorf("%s:\n%s", wrong, text)
		}
	}
	// The remedy works.
	if said, _ := fail(t, "go1.99.0"); !slices.Equal(said, messages) {
		t.Errorf("events without -v:\n%q, want\n%q", said, messages)
	}
}

// What fails a trial last of all is recorded too, and a long log does not displace a failure.
func TestTrialIsRecorded(t *testing.T) {
	var log []scope.Message
	s := scope.Begin(scope.Trial{Name: t.Name() + "/trial-1", Log: func() []scope.Message { return log }})
	defer s.End()
	var store artifacts.Store
	store.Of(t.TempDir(), "m")
	recording.NewOwn(s, "m", new(config.Config), &store, nil)
	log = append(log, scope.Message{Text: "timed out", Fails: true}, scope.Message{Text: "a write was lost", Fails: true, Decisive: true})
	log = append(log, slices.Repeat([]scope.Message{{Text: "a step"}}, 1000)...)
	run := &report.Run{Events: e2e.Recorded(t, filepath.Join(recording.EndOwn(s, true, ""), events.FileName)).Events}
	if tests := report.Analyze(run).Tests; len(tests) != 1 || len(tests[0].Failures) != 2 || tests[0].Failures[0].Summary != "a write was lost" {
		t.Errorf("%+v", tests)
	}
}
