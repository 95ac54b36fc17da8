package suite

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/transcript"
)

// judged returns the summary of a package with some tests.
func judged(o Options, tests ...*Test) *Summary {
	r, p := &run{Options: o}, &Package{Simulation: Simulation{Tests: tests}}
	for _, t := range tests {
		r.judge(t)
	}
	s := new(Summary)
	s.Add(p)
	return s
}

func simulated(failures ...policy.Failure) *Test {
	t := &Test{Name: "TestA", Verdict: transcript.Pass, Seeds: 5, IsSearched: true}
	for _, f := range failures {
		text := result.Text{Headline: "it fails", Next: []result.Item{{Label: result.Replay, Text: "again"}}}
		t.unit(t.Name).Findings = append(t.unit(t.Name).Findings, &Finding{Failure: f, Test: t.Name, Text: text})
	}
	return t
}

func TestOnlyEvidenceIsAPass(t *testing.T) {
	slow := policy.Failure{Needs: policy.SlowMachine}
	cutShort := simulated()
	cutShort.IsSearched = false
	notBuilt, cutOff := new(Summary), new(Summary)
	notBuilt.Add(&Package{IsNotBuilt: true})
	cutOff.Add(&Package{IsCutOff: true})
	for _, test := range []struct {
		*Summary
		want string
	}{
		{judged(Options{}, simulated()), "no failure found: 1 test simulated in 5 trials"},
		{judged(Options{}, simulated(slow)), "no failure found: 1 test simulated in 5 trials, 1 with a warning"},
		{judged(Options{Strict: true}, simulated(slow)), "found a failure in 1 test"},
		{judged(Options{Seed: 7}, simulated(slow)), "found a failure in 1 test"},
		{judged(Options{}, simulated(policy.Failure{IsConstant: true})), "not all tests have run"}, // real Go has not been asked
		{judged(Options{}, simulated(), &Test{Name: "TestB"}), "not all tests have run"},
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

func TestQueuePrefersTheSearchWithTheLeastTime(t *testing.T) {
	slow, quick := &search{test: &Test{Elapsed: 9}}, &search{test: &Test{Elapsed: 2}, isOver: true}
	shared := &search{test: &Test{Elapsed: 50}, tests: make([]string, 40)}
	q := &queue{waiting: []*search{slow, shared, quick}, open: 3}
	first, _ := q.take()
	q.putBack(first)
	if second, open := q.take(); first != quick || second != shared || open != 2 {
		t.Errorf("got %v, then %v of %d", first.test.Elapsed, second.test.Elapsed, open)
	}
}

func TestCostlyTestsGetFewerSeeds(t *testing.T) {
	for cost, want := range map[time.Duration]int{time.Millisecond: 5, 700 * time.Millisecond: 3, time.Minute: 2} {
		s := &search{run: new(run), test: new(Test), base: recipe{top: "TestA"}}
		for s.seedsWanted(5) > 0 {
			s.seeds, s.cpu = s.seeds+1, s.cpu+cost
		}
		if s.seeds != want || (s.test.Cost > 0) != (want < 5) {
			t.Errorf("%v for each: got %d seeds and the cost %v, want %d", cost, s.seeds, s.test.Cost, want)
		}
	}
}

func TestPatternsSelectOnlyTheirTests(t *testing.T) {
	names := []string{"TestA", "TestB/x+y", "TestB/(z|w", "TestC/a/[b"}
	if got, want := patternOf(names), `^TestA$|^TestB$/^(x\+y|\(z\|w)$|^TestC$/^a$/^\[b$`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	c := recipe{Selection: sim.Selection{Skip: "Slow"}, top: "TestB"}.omitting(names)
	if run, skip := c.patterns(); run != "^TestB$" || skip != `^TestB$/^(x\+y|\(z\|w)$` || c.Selects("TestA") || c.Selects("TestSlow") {
		t.Errorf("got -run %s -skip %s", run, skip)
	}
}

func TestSuspectsAreTheLastSpansBeforeTheFailure(t *testing.T) {
	spans := []job.Span{{Place: "a", End: 1}, {Place: "b", End: 2}, {Place: "c", End: 3, IsClock: true}, {Place: "b", End: 4}, {Place: "d", End: 9}}
	var got []string
	for _, e := range suspects(spans, 5) {
		got = append(got, strings.Join(e.timing.Places, "+"))
	}
	if want := []string{"b", job.Clock, "a", "a+b"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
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
