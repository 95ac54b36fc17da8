package suite

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file has what a run finds out. The cache stores it as JSON, as it is before anything has run on real Go.

// MaskJSON masks the secrets in the JSON of results, or of a summary. The names of packages and tests stay, since they select tests.
func MaskJSON(data []byte) []byte {
	return secret.MaskOtherFields(data, "Package", "package", "Test", "test", "Name", "Run", "Skip")
}

// A Package is the result of the tests of one package.
type Package struct {
	Path, Dir string
	HasTests  bool
	Simulation

	Elapsed  time.Duration // in real time, from its first test to its last
	IsCached bool          // no trial has run

	Limit      string // why none of its tests can be simulated; "" if some may be
	IsNotBuilt bool   // not even by go test
	IsCutOff   bool   // the run has ended before its tests were known, or before they had run together
	Output     string // of such a build, or what a failed run on real Go has printed outside its tests

	built     sim.Package
	began     atomic.Pointer[time.Time]
	coverDir  string
	simulable []string  // the tests of the simulated binary, sorted
	searches  []*search // one for each test that may be simulated
	together  *search   // nil unless some of those have shared trials
	inputs    inputs
	known     []known.Failure // those of the package
	ended     chan struct{}
}

// A Simulation is what the trials of a package have shown.
type Simulation struct {
	Tests []*Test // those that are selected
	Main  Test    // stands for TestMain, and for all tests together; it has no name, and no verdict unless it has failed

	TogetherTrials int
	Coverage       Profile         // empty without -cover
	Absent         []known.Failure // the known failures that have not occurred, although they could have
}

// A Test is the result of one top-level test.
type Test struct {
	Name    string
	Verdict transcript.Verdict // "" if it has none, as after Ctrl-C
	Log     *transcript.Test   // of a trial that has passed or else failed, and in the end of all its runs; may be nil unless it has failed
	Elapsed time.Duration      // in real time, of all its runs
	Seeds   int                // that were simulated

	Repetitions int // the runs on real Go, of it or of its subtests, that -for has added

	Length         time.Duration // in virtual time, of a trial that has passed
	IsSearched     bool          // it has had all the seeds that it was to get
	HasPassedSeeds bool          // several of them, even if something was faked
	Cost           time.Duration // of CPU time for each seed, if that has cost it some seeds; otherwise 0

	Units   []*Unit
	Stuck   []Stuck
	Details string // what -v adds
}

// A Unit is a test or a subtest that has not simply passed.
type Unit struct {
	Name string
	// IsTogether says that all this is about the trials that it has shared with other tests. Real Go has to run those too.
	IsTogether bool
	NeedsNodes bool
	// NeedsSiblings says that real Go has to run the whole top-level test, since the subtest alone would do something else.
	NeedsSiblings bool

	Evidence policy.Evidence // without the Failures
	Findings []*Finding
	Reason   string // more about its limit; may be ""
	Shows    string // a command that shows the limit in a simulation; may be ""

	Decision   policy.Decision `json:"-"`
	realLog    *transcript.Test
	passedWith []string // the tests of a run on real Go in which it has passed, if it has; "" stands for all
}

// A Finding is a failure of a unit, in a trial or on real Go.
type Finding struct {
	policy.Failure
	Outcome policy.Outcome `json:"-"`
	Counts  bool           `json:"-"` // it fails the command

	Test      string           // may be a subtest of the unit
	Text      result.Text      // its Problem begins with the place, if there is one: "kv_test.go:12: lost"
	Log       *transcript.Test // of the test
	IsHang    bool
	IsEndless bool          // a hang that is a deadlock, or has outlasted -timeout in virtual time
	Entry     known.Failure // that accepts it
	IsAdded   bool          // that entry is new, by -accept

	origin string // see sim.PlainFailure
}

// Replay returns the command that repeats the failure; "" if it has occurred on real Go.
func (f *Finding) Replay() string {
	if len(f.Text.Next) == 0 {
		return ""
	}
	return f.Text.Next[0].Text
}

// Stuck is a goroutine that is stuck for good, in a trial that has passed.
type Stuck struct {
	Text, Replay string
	Key          string // the same for the same line
}

func (s Stuck) String() string { return s.Text + "\n" + item(result.Replay, s.Replay) }

// Verdict returns Fail or Pass, or "" for a package in which nothing has failed, but some test has no verdict.
func (p *Package) Verdict() transcript.Verdict {
	has := func(v transcript.Verdict) bool {
		return slices.ContainsFunc(p.Tests, func(t *Test) bool { return t.Verdict == v })
	}
	switch {
	case p.IsNotBuilt, p.Main.Verdict == transcript.Fail, has(transcript.Fail):
		return transcript.Fail
	case p.IsCutOff, has(""):
		return ""
	}
	return transcript.Pass
}

// withMain returns the tests, and then Main.
func (p *Package) withMain() []*Test { return append(slices.Clip(p.Tests), &p.Main) }

// testOf returns the top-level test that contains a test, or else Main.
func (p *Package) testOf(name string) *Test {
	top := transcript.Top(name)
	if i := slices.IndexFunc(p.Tests, func(t *Test) bool { return t.Name == top }); i >= 0 {
		return p.Tests[i]
	}
	return &p.Main
}

// begin notes the start of a test.
func (p *Package) begin() { p.began.CompareAndSwap(nil, new(time.Now())) }

// unit returns the unit of the test, or of one of its subtests, in its own runs. It adds one if there is none.
func (t *Test) unit(name string) *Unit {
	i := slices.IndexFunc(t.Units, func(u *Unit) bool { return u.Name == name && !u.IsTogether })
	if i < 0 {
		i, t.Units = len(t.Units), append(t.Units, &Unit{Name: name})
	}
	return t.Units[i]
}

// isRed reports whether the test fails, whatever real Go may yet say.
func (t *Test) isRed() bool {
	return slices.ContainsFunc(t.Units, func(u *Unit) bool { return u.decide().Outcome == policy.Fails })
}

// decide applies the policy to all that is known so far.
func (u *Unit) decide() policy.Decision {
	e := u.Evidence
	for _, f := range u.Findings {
		e.Failures = append(e.Failures, f.Failure)
	}
	u.Decision = policy.Decide(e)
	for i, f := range u.Findings {
		f.Outcome = u.Decision.Failures[i]
	}
	return u.Decision
}
