package campaign

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
)

// The variables that remedies name. A campaign does not read them.
const (
	EnvExplore = "DIST_EXPLORE"
	EnvShrink  = "DIST_EXPLORE_SHRINK"
)

// A Test describes the subject of a campaign, and what the user wants of it.
type Test struct {
	Name   string
	Policy evidence.Policy
	// IsShard says that distkit merge decides on the evidence, since another shard may have what this one lacks.
	IsShard bool

	Corpus corpus.Corpus // of its plans

	Seed    uint64        // of the first new trial; the others are derived from it
	For     time.Duration // how long the user wants to search; 0 for a plain go test, which has time for only a few trials
	Shrink  time.Duration // the budget for each failure; DefaultShrink, or 0 to neither save nor shrink it
	Verbose bool          // write the events of a simulated failure to a file
	Keep    bool          // keep the artifacts of new trials that pass

	// WantsSimulation says that the test asks for a simulation, whether or not its backend is one.
	WantsSimulation bool
	// SkipBy names the setting that skips a plan that the machine cannot execute; "" if such a plan fails.
	SkipBy string

	// Observe is called on the goroutine that has called the campaign. It may be nil.
	Observe func(Event)
	// Interruptible returns a context that Ctrl-C ends with search.ErrInterrupted. A campaign uses it while it works on a failure
	// that it has yet to report. It may be nil.
	Interruptible func(context.Context) (_ context.Context, stop func())
}

// DefaultShrink is the Test.Shrink that leaves the budget to the campaign.
const DefaultShrink = -1

// A Campaign holds what the trials of one test have shown so far. Call its methods from one goroutine.
type Campaign struct {
	test     Test
	backend  Backend
	searcher *search.Searcher // of the backend
	real     *search.Searcher // of real processes; nil if the test forbids them

	marks    marks
	replays  replays
	trials   newTrials
	failures failures

	gaps evidence.List // of the replays, met or not

	hasPassed atomic.Bool // some trial has, at any stage
}

// New returns a campaign that has run no trial yet.
func New(t Test, b Backend) *Campaign {
	if t.Observe == nil {
		t.Observe = func(Event) {}
	}
	if t.Interruptible == nil {
		t.Interruptible = func(ctx context.Context) (context.Context, func()) { return ctx, func() {} }
	}
	c := &Campaign{test: t, backend: b}
	c.searcher = c.newSearcher(b)
	if !b.IsSimulated() {
		c.real = c.searcher
	} else if b.Real != nil {
		c.real = c.newSearcher(*b.Real)
	}
	return c
}

func (c *Campaign) newSearcher(b Backend) *search.Searcher {
	s := &search.Searcher{Parallel: b.Parallel, Overloaded: b.Overloaded}
	if b.Adaptive {
		s.Parallel, s.Most = 1, b.Parallel
	}
	s.Runner = func(ctx context.Context, spec trial.Spec, enter func(trial.Phase)) trial.Result {
		spec.Keep = c.test.Keep && !spec.Replay
		r := b.Run(ctx, spec, enter)
		c.marks.observe(r)
		if judge.Trial(r, nil).Verdict == judge.Passed {
			c.hasPassed.Store(true)
		}
		return r
	}
	return s
}

// conclude announces a result, and returns it.
func (c *Campaign) conclude(r Result) Result {
	c.test.Observe(Changed{})
	return r
}

// missing returns the search.Goal.Missing of the campaign's series.
func (c *Campaign) missing() func(evidence.List) evidence.List {
	if c.test.IsShard {
		return nil
	}
	return func(l evidence.List) evidence.List { return c.test.Policy.Missing(c.test.Name, l) }
}

// account returns the verdict on the evidence of a replay or a search that has no failure.
func (c *Campaign) account(items evidence.List) evidence.Verdict {
	if c.test.IsShard {
		return evidence.Verdict{}
	}
	return c.test.Policy.Decide(evidence.Evidence{Test: c.test.Name, Items: items})
}

// Failures returns the number of different failures so far.
func (c *Campaign) Failures() int { return c.failures.distinct }

// Added returns the plans that the campaign has saved for new failures.
func (c *Campaign) Added() []*corpus.Entry { return c.failures.added }

// failures is what a campaign has found.
type failures struct {
	all      []*Failure
	added    []*corpus.Entry
	reported finding.Set // with their symptoms; the rest of the search treats them as known
	distinct int
}

// count records a failure whose investigation has ended. first is the trial in which it occurred, before shrinking.
func (fs *failures) count(f *Failure, first search.Outcome) {
	if !slices.Concat(f.known, fs.reported).Given(first.Plan.Causes()).Has(first.Failure.Identity) {
		fs.distinct++
	}
	fs.reported = append(fs.reported, first.Failure.Identity, f.File().Identity)
	for _, also := range slices.Concat(first.Failure.Also, f.Trial.Failure.Also) { // one bug often shows as several anomalies
		fs.reported = append(fs.reported, also.Identity)
	}
}
