package suite

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/transcript"
)

// judged returns the summary of a package with some tests, which real Go has not run.
func judged(o Options, tests ...*Test) *Summary {
	r, p := newRun(o), &Package{Simulation: Simulation{Tests: tests}, ended: make(chan struct{})}
	p.begin()
	r.end(context.Background(), p)
	s := &Summary{IsReplay: r.rules.IsReplay}
	s.Add(p)
	return s
}

func simulated(name string, failures ...*Failure) *Test {
	t := &Test{Name: name, Verdict: transcript.Pass, Seeds: 5, IsSearched: true}
	for _, f := range failures {
		f.Test, f.Report = name, result.Text{Headline: "it fails", Next: []result.Item{{Label: result.Replay, Text: "again"}}}
		t.part(name).Failures = append(t.part(name).Failures, f)
	}
	return t
}

func TestOnlyEvidenceIsAPass(t *testing.T) {
	limited := func() *Test {
		t := &Test{Name: "TestB"}
		t.part(t.Name).Evidence.Limit = "exec"
		return t
	}
	cutShort := simulated("TestA")
	cutShort.IsSearched = false
	notBuilt, cutOff := new(Summary), new(Summary)
	notBuilt.Add(&Package{IsNotBuilt: true})
	cutOff.Add(&Package{IsCutOff: true})
	for _, test := range []struct {
		*Summary
		want string
	}{
		{judged(Options{}, simulated("TestA")), "no failure found: 1 test simulated in 5 trials"},
		{judged(Options{}, simulated("TestA", &Failure{Evidence: policy.Failure{HasPassed: true}})), "found a failure in 1 test"},
		{judged(Options{}, simulated("TestA", &Failure{Evidence: policy.Failure{FailedTrials: 5}})), "not all tests have run"},
		{judged(Options{}, simulated("TestA"), &Test{Name: "TestB"}), "not all tests have run"},
		{judged(Options{}, limited()), "no failure found: 0 tests simulated in 0 trials, 1 not run"},
		{judged(Options{Real: true}, limited()), "not all tests have run"},
		{judged(Options{Values: setting.Values{Seed: 7}}, limited()), "not all tests have run"},
		{judged(Options{}, cutShort), "not all tests have run"},
		{judged(Options{}), "no test matches"},
		{cutOff, "1 without a verdict"},
		{notBuilt, "1 package did not build"},
	} {
		if got := test.Text(""); !strings.Contains(got, test.want) || test.IsPass() != strings.HasPrefix(test.want, "no failure") {
			t.Errorf("got %q, and a pass: %t; want %q", got, test.IsPass(), test.want)
		}
	}
}

func TestFailuresWithoutADelayComeFirst(t *testing.T) {
	flake := policy.Failure{HasPassed: true}
	s := judged(Options{}, simulated("TestSlow", &Failure{Evidence: flake, Delay: time.Millisecond}), simulated("TestRace", &Failure{Evidence: flake}))
	if len(s.Failures) != 2 || s.Failures[0].Tests[0].Test != "TestRace" {
		t.Errorf("got\n%s", s.Text(""))
	}
}

func TestGroupShowsTheFailureThatHasACause(t *testing.T) {
	flake := policy.Failure{HasPassed: true}
	bare, shrunk := &Failure{Evidence: flake}, &Failure{Evidence: flake, isShrunk: true}
	first, second := simulated("TestFirst", bare), simulated("TestSecond", shrunk)
	bare.Report.Problem, shrunk.Report.Problem, shrunk.Report.Causes = "a_test.go:7: wrong", "a_test.go:7: wrong", []string{"it needs a stall"}
	text := judged(Options{}, first, second).Text("")
	if !strings.HasPrefix(text, "TestSecond") || !strings.Contains(text, "it needs a stall") || !strings.Contains(text, "the same line fails TestFirst") {
		t.Errorf("got\n%s", text)
	}
}

func TestCommandsSelectTheirParts(t *testing.T) {
	r, p := newRun(Options{Date: config.Default().Simulation.Date, Selection: sim.Selection{Skip: "Slow"}, Command: rerun.Command{Simulate: "simulate"}}), &Package{}
	shared := trialConfig{Selection: r.Selection, seed: 7, without: r.Without}.omitting("TestA//orders", "TestC")
	strict := r.only(shared, "TestB/x+y")
	strict.without = nil
	for want, c := range map[string]trialConfig{
		`-seed=7 -date=2030-01-01 -skip=Slow -omit=TestA//orders -run '^(TestA|TestB)$' .`: r.only(shared, "TestA", "TestB"),
		`-seed=7 -date=2030-01-01 -omit=TestA//orders -run '^TestA$' .`:                    r.only(shared, "TestA"),
		`-seed=7 -date=2030-01-01 -strict -run '^TestB$/^x\+y$' .`:                         strict,
	} {
		if got := r.command(p, c).String(); got != "simulate -v "+want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestQueuePrefersTheSearchWithTheLeastTime(t *testing.T) {
	slow, quick := &search{test: &Test{Elapsed: 9}}, &search{test: &Test{Elapsed: 2}, isOver: true}
	shared := &search{test: &Test{Elapsed: 50}, alone: make(map[string]map[string][]Failure)}
	for i := range 40 {
		shared.alone[fmt.Sprint("Test", i)] = nil
	}
	q := &queue{waiting: []*search{slow, shared, quick}, open: 3}
	first, _ := q.take()
	q.putBack(first)
	if second, open := q.take(); first != quick || second != shared || open != 2 {
		t.Errorf("got %v, then %v of %d", first.test.Elapsed, second.test.Elapsed, open)
	}
}

func TestDigestFollowsWhatWasRead(t *testing.T) {
	put := func(name, text string) func(string) error {
		return func(dir string) error { return os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600) }
	}
	for name, test := range map[string]struct {
		change  func(dir string) error
		env     string
		differs bool
	}{
		"a file that was read":          {change: put("read", "new"), differs: true},
		"the same contents again":       {change: put("read", "old")},
		"a file that was looked up":     {change: put("seen", "new")},
		"its size":                      {change: put("seen", "longer"), differs: true},
		"its mode":                      {change: func(dir string) error { return os.Chmod(filepath.Join(dir, "seen"), 0o400) }, differs: true},
		"a file that was missing":       {change: put("missing", ""), differs: true},
		"an entry of a listed folder":   {change: put("listed/new", ""), differs: true},
		"another file":                  {change: put("other", "")},
		"a variable that was looked up": {env: "READ=", differs: true},
		"another variable":              {env: "OTHER=1"},
	} {
		dir := t.TempDir()
		for _, err := range []error{put("read", "old")(dir), put("seen", "old")(dir), os.Mkdir(filepath.Join(dir, "listed"), 0o700)} {
			if err != nil {
				t.Fatal(err)
			}
		}
		var in inputs
		in.add(&job.Inputs{Variables: []string{"READ"}, Files: []job.File{
			{Name: dir, Exists: true}, {Name: filepath.Join(dir, "missing")}, {Name: filepath.Join(dir, "seen"), Exists: true},
			{Name: filepath.Join(dir, "read"), Exists: true, IsRead: true}, {Name: filepath.Join(dir, "listed"), Exists: true, IsRead: true},
		}})
		before, isOld := in.digest(nil, time.Now().Add(time.Hour))
		if _, isOlder := in.digest(nil, time.Now().Add(-time.Hour)); !isOld || isOlder {
			t.Errorf("the files are older than an hour from now: %t; than an hour ago: %t", isOld, isOlder)
		}
		if test.change != nil {
			if err := test.change(dir); err != nil {
				t.Fatal(err)
			}
		}
		if after, _ := in.digest([]string{test.env}, time.Time{}); (after != before) != test.differs {
			t.Errorf("%s: the digest differs: %t", name, after != before)
		}
	}
}
