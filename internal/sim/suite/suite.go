// Package suite simulates the tests that a project already has, for distkit simulate.
//
//	build ──► list ──► a search for each test ──► one for all together ──► cache ──► go test for the rest ──► Printer, Summary
//
// A search gathers evidence on each test and subtest, and package policy says what that amounts to. No test is dropped, and no limit of
// the simulation is a failure: what cannot be simulated runs on real Go, and that verdict counts.
package suite

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/progress"
)

// Options are the command line, and what a run needs of its process.
type Options struct {
	Patterns   []string // of the packages
	Selection  sim.Selection
	GoFlags    string   // what go env prints for GOFLAGS
	BuildFlags []string // such as "-tags=integration"
	TestFlags  []string // those of go test that a trial gets too, such as "-short=true"
	Vet        string   // the value of -vet
	Shuffle    string   // "on" or a number; "" for the order of the source
	Args       []string // for the test binaries

	Seed     uint64        // the only seed, or with For the first; 0 if the user has named none
	Shrunk   *vary.Shrunk  // how the trial of Seed is shrunk; may be nil
	Seeds    int           // for each test, if there is neither Seed nor For
	For      time.Duration // how long to try new seeds, for all tests together
	Date     time.Time     // when the simulated clock starts
	HasDate  bool          // the user has named it
	With     []vary.Kind   // the rare variations of Seed, and of every other seed; if nil, For draws some
	Without  []vary.Kind   // what no trial varies
	Timeout  time.Duration // in real time, for each trial and each run of go test; 0 for none
	Parallel int           // how many trials run at once

	Known  []known.Failure
	Accept bool // what would fail the command becomes known: see Finding.IsAdded
	Strict bool // a warning fails its test

	FailFast bool // begin no test after a failure
	Leaks    bool // a goroutine that is stuck for good fails its test
	Cover    bool
	Debug    bool // open the trial of the only test in Delve
	Verbose  bool // write the events of each failure to a file
	KeepLogs bool // also of the tests that pass

	Dir     string   // what Patterns are relative to
	Env     []string // of the go command and the tests
	TempDir string   // the caller removes it
	Exec    string   // the value of go test's -exec, which has a test binary end with the go command

	CacheDir string // where results are remembered; "" for nowhere
	Version  string // tells this executable from all others

	// Command has the words that all printed commands share, apart from the selection and the package.
	Command rerun.Command
	// Progress shows a line at once. It is called from any goroutine.
	Progress func(line string)
}

// A run is one call of Run.
type run struct {
	Options
	slots       chan struct{} // limits the searches
	realSlots   chan struct{} // limits the go commands
	realShuffle string        // Shuffle, but the same for all runs on real Go
	builtAt     time.Time     // no trial has begun before
	trimOnce    sync.Once
	repetitions repetitions

	// simulatorOf returns the simulator for the tests of a recipe. Unit tests replace it.
	simulatorOf func(_ *Package, _ recipe, coverDir string) simulator

	hasFailure    atomic.Bool
	tests, judged atomic.Int64 // that may be simulated, and those that have had their first seeds
	trials        atomic.Int64
}

// A simulator is what a search needs of a sim.Simulator.
type simulator interface {
	RunPlain(context.Context, sim.PlainTrial) (sim.PlainRun, error)
	ExplainPlain(context.Context, sim.PlainTrial, sim.PlainFailure, bool) *cause.Cause
}

// isReplay reports whether the user wants only one seed. That means nothing on real Go.
func (o *Options) isReplay() bool { return o.Seed != 0 && o.For == 0 }

func (r *run) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if r.Timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, r.Timeout)
}

// Run simulates the tests of some packages, and passes each package to report when all its tests have ended, in the order of go test.
// If ctx ends, the tests that are left have no verdict. The error is a refusal or the machine's trouble, with a remedy.
func Run(ctx context.Context, o Options, report func(*Package)) error {
	r := &run{Options: o, slots: make(chan struct{}, o.Parallel), realSlots: make(chan struct{}, o.Parallel), realShuffle: o.Shuffle}
	r.simulatorOf = func(p *Package, c recipe, coverDir string) simulator { return r.simulator(p, c, coverDir) }
	if o.Shuffle == "on" {
		r.realShuffle = newShuffle()
	}
	packages, err := r.build(ctx)
	if err != nil {
		return err
	}
	r.builtAt = time.Now()
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	defer r.showProgress()()
	check := func(err error) {
		if err != nil {
			abort(stop{err})
		}
	}

	each(r.Parallel, packages, func(p *Package) { check(r.list(ctx, p)) })
	if n := r.tests.Load(); r.Debug && n != 1 {
		return fmt.Errorf("-debug needs exactly one test that can be simulated, not %d: select it with -run", n)
	}

	var wg sync.WaitGroup
	wg.Go(func() {
		r.schedule(ctx, packages, check, func(p *Package) {
			check(r.endTrials(ctx, p))
			wg.Go(func() { // real Go mostly waits, so the next trials need not
				defer close(p.ended)
				check(r.finish(ctx, p))
			})
		})
	})
	for _, p := range packages {
		<-p.ended
		report(p)
	}
	wg.Wait()
	if s, ok := errors.AsType[stop](context.Cause(ctx)); ok {
		return s.error
	}
	return nil
}

// A stop is the cause of a run that cannot go on, as when the disk is full.
type stop struct{ error }

func (r *run) build(ctx context.Context) ([]*Package, error) {
	isFirstLine := true
	ctx, done := progress.Show(ctx, "building the tests", func(line string) {
		if isFirstLine {
			line += "; a first build also compiles the standard library and all dependencies for simulation"
		}
		isFirstLine = false
		r.Progress(line)
	})
	defer done()
	what := simbuild.Suite{Patterns: r.Patterns, Simulator: internal.Simulator(), Machine: internal.Machine, Debug: r.Debug, Dir: r.TempDir}
	what.Check, what.Vet = !r.isReplay(), r.Vet
	var cached sync.Map // by the path of the package
	what.IsCached = func(p *simbuild.SuitePackage) bool {
		result := r.load(p)
		if result != nil {
			cached.Store(p.Path, result)
		}
		return result != nil
	}
	env := append(slices.Clip(r.Env), "GOFLAGS="+r.GoFlags+" ") // never empty, or the build would ask the go command again
	built, err := sim.BuildSuite(ctx, what, gobuild.Options{Dir: r.Dir, Env: env, Flags: gobuild.Flags{Args: slices.Clone(r.BuildFlags)}})
	var packages []*Package
	for _, b := range built {
		p := &Package{Path: b.Path, Dir: b.Dir, HasTests: b.HasTests, built: b, known: r.knownOf(b.Path), ended: make(chan struct{})}
		p.IsNotBuilt, p.Output = b.Rejection != "", b.Rejection
		if result, ok := cached.Load(b.Path); ok {
			p.Simulation, p.IsCached = *result.(*Simulation), true
		}
		packages = append(packages, p)
	}
	return packages, err
}

// showProgress prints a line now and then, ever more rarely, until done is called.
func (r *run) showProgress() (done func()) {
	began, pacer := time.Now(), progress.NewPacer(10*time.Second)
	ended := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			select {
			case <-ended:
				return
			case <-time.After(time.Second):
			}
			if pacer.Due() {
				r.Progress(fmt.Sprintf("elapsed: %v, %d of %d tests have a verdict, %d trials",
					time.Since(began).Round(time.Second), r.judged.Load(), r.tests.Load(), r.trials.Load()))
			}
		}
	})
	return func() {
		close(ended)
		wg.Wait()
	}
}

// each calls f for all items, in their order and so many at once.
func each[T any](parallel int, items []T, f func(T)) {
	var next atomic.Int64
	var wg sync.WaitGroup
	for range min(parallel, len(items)) {
		wg.Go(func() {
			for i := next.Add(1) - 1; i < int64(len(items)); i = next.Add(1) - 1 {
				f(items[i])
			}
		})
	}
	wg.Wait()
}
