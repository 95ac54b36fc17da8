package suite

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/delay"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file has what a run finds out. The cache stores it as JSON, without anything that real Go has said.

// MaskJSON masks the secrets in the JSON of results, or of a summary. The names of packages and tests stay, since they select tests.
func MaskJSON(data []byte) []byte {
	return secret.MaskOtherFields(data, "Package", "package", "Test", "test", "Name", "Run", "Skip")
}

// A Package is the result of the tests of one package.
type Package struct {
	Path, Dir string
	HasTests  bool
	Simulation

	Elapsed    time.Duration // in real time, of its trials or of go test, whichever is longer
	IsCached   bool          // no trial has run
	IsNotBuilt bool          // by go test, or rejected by vet
	IsCutOff   bool          // the run has ended before go test, or before the tests had run together
	Output     string        // of such a build, or what a failed run on real Go has printed outside its tests
	Absent     []known.Entry // the known failures that have not occurred, although they could have

	Unsupported string // why nothing can be simulated on this machine, or with these flags; usually ""
	Diverged    string // says that the run is the replay of a failure, and has not had it; usually ""

	built           *sim.Package
	before          job.Before // for its trials
	secrets         []string   // see learnSecrets
	began           atomic.Pointer[time.Time]
	coverDir        string
	programCoverDir string // "" for coverDir
	repetition      int    // of go test -count, from 0
	plan            simulation.Plan
	config          *config.Config   // nil if no test has nodes
	listed          []string         // the tests of the simulated binary, sorted
	tests           map[string]*Test // see testOf
	searches        []*search        // one for each test that may be simulated
	together        *search          // nil unless some of those have shared trials
	hanging         sync.Map         // has the name of each top-level test for which a hang has been reported
	inputs          inputs
	known           map[string][]known.Entry // by their parts
	ended           chan struct{}

	real, second evidence        // of go test, and of its second run: see second.go
	deferred     map[string]bool // the tests that go test has left to this run
	realCoverage Profile
	crashers     []string // the parts that further runs on real Go skip
	proofs       int      // see mayExplain
	hasRunReal   bool     // and go test has not had the result in its cache
}

// A Simulation is what the trials of a package have shown.
type Simulation struct {
	Tests []*Test // those that are selected
	Main  Test    // stands for TestMain; it has no name, and no verdict unless it has failed

	TogetherTrials int
	Coverage       Profile // empty without -cover
}

// A Test is the result of one top-level test.
type Test struct {
	Name    string
	Verdict transcript.Verdict // "" if it has none, as after Ctrl-C
	Log     *transcript.Test   // of a trial, and in the end the one that is printed; may be nil unless it has failed
	Elapsed time.Duration      // in real time, of all its runs

	Seeds       int           // that were simulated
	IsSearched  bool          // it has had all the seeds that it was to get
	Cost        time.Duration // of CPU time for each seed, if that has cost it some seeds; otherwise 0
	Repetitions int           // the runs on real Go that -for or -count has added

	Parts   []*Part // those that have not simply passed
	Stuck   []Stuck
	Work    string       // "5 trials in 0.2s, simulated"
	Details []string     // what -v adds
	Shown   trial.Result `json:"-"` // the trial of Log

	HasNodes     bool // its bootstrap says so
	MustSimulate bool // go test would simulate it, and never run it on real Go
	IsSearch     bool // it calls explore.Run, which its own test binary simulates

	Ignored        string   `json:"-"` // names the settings that do not apply to it
	Faked          []string // what it has asked for and the simulation fakes, so that a pass says little
	HitsNothing    bool     // its faults have hit nothing with any seed
	SelectsNothing bool     // -run or -skip has left out all its subtests

	Diverged string `json:"-"` // that of its package, for a Runner

	parts    map[string]*Part // see part
	isParked bool             // its search has a failure that it has yet to confirm
}

// A Part is the result of a test or a subtest.
type Part struct {
	Name     string
	Evidence policy.Evidence // without the Failures
	Failures []*Failure
	Reason   string // more about why it is not simulated; may be ""
	Shows    string // a command that shows that; may be ""

	Limit *trial.Unsupported // that has ended the trial of Seed; may be nil
	Seed  uint64

	Decision policy.Decision `json:"-"`
	Added    *known.Entry    `json:"-"` // with which -accept lets it go without a simulation; may be nil
}

// A Failure is one way in which a part has failed, in trials or on real Go.
type Failure struct {
	trial.Failure // as its trial has had it
	Evidence      policy.Failure
	Messages      [][]string  // of a check: all that it has had in each of its first few trials, sorted
	Entry         known.Entry // that accepts it, or would

	Report result.Text   // its Problem begins with the place, if there is one: "kv_test.go:12: lost"
	Delay  time.Duration // that it needs; see cause.Cause
	Patch  string        `json:"-"` // the file whose sleeps bring it about on real Go; may be ""

	Outcome  policy.Outcome `json:"-"`
	IsAdded  bool           `json:"-"` // its Entry is new, by -accept
	IsRepeat bool           `json:"-"` // another failure stands for it in the output

	trial          *attempt      // that shows it best; nil if it comes from the cache
	first          *attempt      // that has had it first; nil on real Go
	key            string        // tells it from the others of its part
	lacked         []string      // in that trial; see attempt.lackedBy
	seeds          int           // that its search had tried by then
	delayed        []cause.Yield // those that it needs in its trial, if they are few
	delays         delay.Plan    // those that it has had on real Go
	needsDelays    bool          // it repeats with those
	isOfRepetition bool          // go test itself has not had it
	isCertain      bool          // its search has noticed that it fails anyway
	isExplained    bool
	isShrunk       bool // explaining it has included a search for its causes
}

// isShown reports whether the failure is one of those with which the command fails.
func (f *Failure) isShown() bool { return f.Outcome == policy.Fails && !f.IsRepeat }

// isPlainReal reports whether the failure has occurred on real Go without delays. It then has a log, but no report and no replay.
func (f *Failure) isPlainReal() bool { return f.IsReal && f.delays == nil }

// isKnown reports whether an entry accepts the failure.
func (f *Failure) isKnown() bool { return f.Evidence.Known != policy.New && f.Outcome == policy.Passes }

// isSameAs reports whether a failure on real Go is this one of a trial, as far as real Go shows that.
func (f *Failure) isSameAs(real trial.Failure) bool {
	return known.Entry{Signature: f.Signature, Code: f.Code}.Names(real)
}

// Replay returns the command that repeats the failure; "" if it has occurred on real Go, without delays.
func (f *Failure) Replay() string {
	if len(f.Report.Next) == 0 {
		return ""
	}
	return f.Report.Next[0].Text
}

// Stuck is a goroutine that is stuck for good, in a trial that has passed.
type Stuck struct {
	Text, Replay string
	Key          string // the same for the same line
	IsInTest     bool   // that line is in a test file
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

// withTogether returns all searches.
func (p *Package) withTogether() []*search {
	if p.together == nil {
		return p.searches
	}
	return append(slices.Clip(p.searches), p.together)
}

// testOf returns the top-level test that contains a part, or else Main.
func (p *Package) testOf(name string) *Test {
	if p.tests == nil {
		p.tests = make(map[string]*Test)
		for _, t := range p.Tests {
			p.tests[t.Name] = t
		}
	}
	if t := p.tests[transcript.Top(name)]; t != nil {
		return t
	}
	return &p.Main
}

// partOf returns the part with a name, which it adds if there is none.
func (p *Package) partOf(name string) *Part { return p.testOf(name).part(name) }

// begin notes the start of a test.
func (p *Package) begin() { p.began.CompareAndSwap(nil, new(time.Now())) }

// part returns the part of the test, or of one of its subtests. It adds one if there is none.
func (t *Test) part(name string) *Part {
	if t.parts == nil {
		t.parts = make(map[string]*Part)
		for _, part := range t.Parts {
			t.parts[part.Name] = part
		}
	}
	if t.parts[name] == nil {
		t.parts[name] = &Part{Name: name}
		t.Parts = append(t.Parts, t.parts[name])
	}
	return t.parts[name]
}

// failures returns those of all its parts.
func (t *Test) failures() (all []*Failure) {
	for _, part := range t.Parts {
		all = append(all, part.Failures...)
	}
	return all
}

// outcome returns the worst of its parts.
func (t *Test) outcome() (worst policy.Outcome) {
	for _, part := range t.Parts {
		worst = max(worst, part.Decision.Outcome)
	}
	return worst
}

// hasLimit reports whether the test itself has met a limit that ends its trials, or has had none.
func (t *Test) hasLimit() bool {
	return slices.ContainsFunc(t.Parts, func(part *Part) bool { return part.Name == t.Name && part.Evidence.Limit != "" })
}

// isSimulated reports whether the test itself counts as simulated, whatever its subtests do.
func (t *Test) isSimulated() bool {
	return !slices.ContainsFunc(t.Parts, func(part *Part) bool { return part.Name == t.Name && part.Decision.Cause != "" })
}
