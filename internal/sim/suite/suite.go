package suite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/server"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/progress"
)

// Options are the command line, and what a run needs of its process.
type Options struct {
	Patterns   []string // of the packages
	Selection  sim.Selection
	Omit       []string // the parts that no trial runs
	GoFlags    string   // what go env prints for GOFLAGS
	GoEnvFile  string   // likewise for GOENV
	BuildFlags []string // such as "-tags=integration"
	TestFlags  []string // those of go test that a trial gets too, such as "-short=true"
	Vet        string   // the value of -vet
	Shuffle    string   // "on" or a number; "" for the order of the source
	Args       []string // for the test binaries
	HasCount   bool     // each test gets exactly Seeds, and no cached result will do

	Real     bool          // go test runs all tests too, unless only one seed is wanted
	Seed     uint64        // the only seed, or with For the first; 0 if the user has named none
	Shrunk   *vary.Shrunk  // how the trial of Seed is shrunk; may be nil
	Seeds    int           // for each test, if there is neither Seed nor For; a cheap one gets more, unless HasCount
	For      time.Duration // how long to try new seeds, for all tests together
	Date     time.Time     // when the simulated clock starts
	HasDate  bool          // the user has named it
	With     []vary.Kind   // the rare variations of Seed, and of every other seed; if nil, For draws some
	Without  []vary.Kind   // what no trial varies
	Strict   bool          // trials split small writes too
	Timeout  time.Duration // in real time, for each trial and each run of go test; 0 for none
	Parallel int           // how many trials run at once

	Known  []known.Entry
	Accept bool // what would fail the command becomes known: see Failure.IsAdded

	FailFast bool // begin no test after a failure
	Leaks    bool // a goroutine that is stuck for good fails its test
	Cover    bool
	Debug    bool // open the trial of the only test in Delve
	Verbose  bool // write the events of each failure to a file
	KeepLogs bool // also of the tests that pass

	Dir     string   // what Patterns are relative to
	Env     []string // of the go command and the tests
	TempDir string   // the caller removes it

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
	rules       policy.Rules
	known       map[string]map[string][]known.Entry // by package and by part
	slots       chan struct{}                       // limits the searches
	realSlots   chan struct{}                       // limits the go commands for single packages
	realShuffle string                              // Shuffle, but the same for all runs on real Go
	first       *goTestRun                          // which builds and vets the packages, and usually runs them
	began       time.Time                           // nothing has run before
	trimOnce    sync.Once
	servers     *server.Pool
	abort       context.CancelCauseFunc

	// simulatorOf returns the simulator for the tests of a recipe. Unit tests replace it.
	simulatorOf func(_ *Package, _ recipe, coverDir string) simulator

	hasFailure    atomic.Bool
	tests, judged atomic.Int64 // that may be simulated, and those that have had their first seeds
	trials        atomic.Int64
}

// A simulator is what a search needs of a sim.Simulator.
type simulator interface {
	RunPlain(context.Context, sim.PlainTrial) (sim.PlainRun, error)
	ExplainPlain(context.Context, sim.PlainTrial, sim.Failure, bool) *cause.Cause
}

// serversPerSlot is how many idle servers are kept for each trial that may run at once. Under -for, the tests take turns.
const serversPerSlot = 4

func newRun(o Options) *run {
	r := &run{Options: o, slots: make(chan struct{}, o.Parallel), realSlots: make(chan struct{}, o.Parallel), realShuffle: o.Shuffle}
	r.rules = policy.Rules{RunsReal: o.Real && o.Seed == 0 && !o.Debug, IsReplay: o.Seed != 0 && o.For == 0, HasDate: o.HasDate, WantsAnyOrder: o.Shuffle == "on"}
	r.known, r.servers = known.ByPackage(o.Known), server.NewPool(serversPerSlot*o.Parallel)
	r.simulatorOf = func(p *Package, c recipe, coverDir string) simulator { return r.simulator(p, c, coverDir) }
	if !o.Strict && !slices.Contains(o.Without, vary.SplitWrite) {
		r.Without = append(slices.Clip(o.Without), vary.SplitWrite)
	}
	if o.Shuffle == "on" {
		r.realShuffle = newShuffle()
	}
	return r
}

// Run tests some packages, and passes each package to report when all its tests have ended, in the order of go test. If ctx ends, the
// tests that are left have no verdict. The error is a refusal or the machine's trouble, with a remedy.
func Run(ctx context.Context, o Options, report func(*Package)) error {
	r := newRun(o)
	ctx, r.abort = context.WithCancelCause(ctx)
	defer func() {
		r.abort(nil)
		r.first.wait()
		r.servers.Close()
	}()
	packages, err := r.start(ctx)
	if err != nil {
		return err
	}
	defer r.showProgress()()
	each(r.Parallel, packages, func(p *Package) { r.check(r.list(ctx, p)) })
	if n := r.tests.Load(); r.Debug && n != 1 {
		return fmt.Errorf("-debug needs exactly one test that can be simulated, not %d: select it with -run", n)
	}
	var wg sync.WaitGroup
	wg.Go(func() { r.schedule(ctx, packages) })
	for _, p := range packages {
		<-p.ended
		report(p)
	}
	wg.Wait()
	r.first.wait() // it may still be writing to its cache
	if s, ok := errors.AsType[stop](context.Cause(ctx)); ok {
		return s.error
	}
	return nil
}

// A stop is the cause of a run that cannot go on, as when the disk is full.
type stop struct{ error }

// check ends the run if a step has met the machine's trouble. A step that was only canceled leaves its tests without a verdict.
func (r *run) check(err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		r.abort(stop{err})
	}
}

func (r *run) goesOn(ctx context.Context) bool {
	return ctx.Err() == nil && !(r.FailFast && r.hasFailure.Load())
}

func (r *run) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if r.Timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, r.Timeout)
}

// start builds the simulations, and starts the first go test.
func (r *run) start(ctx context.Context) (packages []*Package, err error) {
	if err := r.writeGoEnv(); err != nil {
		return nil, err
	}
	if r.testsAllAtOnce() {
		r.first = r.startGoTest(ctx, goTestCommand{packages: r.Patterns, flags: []string{"-vet=" + r.Vet}})
	}
	cached := make(map[string]*Simulation)
	built, err := r.build(ctx, r.Patterns, func(p *simbuild.SuitePackage) bool {
		cached[p.Path] = r.load(p)
		return cached[p.Path] != nil
	})
	if err != nil {
		return nil, err
	}
	r.began = time.Now()
	for _, b := range built {
		p := &Package{Path: b.Path, Dir: b.Dir, HasTests: b.HasTests, built: b, known: r.known[b.Path], ended: make(chan struct{})}
		if result := cached[b.Path]; result != nil {
			p.Simulation, p.IsCached = *result, true
		}
		packages = append(packages, p)
	}
	if !r.testsAllAtOnce() {
		r.first, err = r.startVetting(ctx, packages)
	}
	return packages, err
}

// build builds the simulated tests of some packages, apart from those that are cached. isCached may be nil.
func (r *run) build(ctx context.Context, patterns []string, isCached func(*simbuild.SuitePackage) bool) ([]sim.Package, error) {
	isFirstLine := true
	ctx, done := progress.Show(ctx, "building the tests", func(line string) {
		if isFirstLine {
			line += "; a first build also compiles the standard library and all dependencies for simulation"
		}
		isFirstLine = false
		r.Progress(line)
	})
	defer done()
	dir, err := os.MkdirTemp(r.TempDir, "build-")
	if err != nil {
		return nil, fmt.Errorf("make a directory for the build: %w", err)
	}
	what := simbuild.Suite{Patterns: patterns, Simulator: internal.Simulator(), Machine: internal.Machine, Debug: r.Debug, Dir: dir, IsCached: isCached}
	env := append(slices.Clip(r.Env), "GOFLAGS="+r.GoFlags+" ") // never empty, or the build would ask the go command again
	return sim.BuildSuite(ctx, what, gobuild.Options{Dir: r.Dir, Env: env, Flags: gobuild.Flags{Args: slices.Clone(r.BuildFlags)}}, r.servers)
}

// showProgress prints a line now and then, ever more rarely, until done is called.
func (r *run) showProgress() (done func()) {
	pacer, ended := progress.NewPacer(10*time.Second), make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			select {
			case <-ended:
				return
			case <-time.After(time.Second):
			}
			if !pacer.Due() {
				continue
			}
			line := fmt.Sprintf("elapsed: %v, %d of %d tests simulated, %d trials", time.Since(r.began).Round(time.Second), r.judged.Load(), r.tests.Load(), r.trials.Load())
			if r.testsAllAtOnce() && r.first.isRunning() {
				line += "; go test is still running"
			}
			r.Progress(line)
		}
	})
	return func() {
		close(ended)
		wg.Wait()
	}
}
