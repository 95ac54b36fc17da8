package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/delay"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/server"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/sys/proctree"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/progress"
	"github.com/distkit/dist/internal/text/transcript"
)

// Options are what the user asks of a run, and what that needs of its process.
type Options struct {
	setting.Values

	Selection sim.Selection
	TestFlags []string // those of go test that a trial gets too, such as "-short=true"
	RealFlags []string // those that mean nothing to a trial, such as "-cpu=1,4"
	Args      []string // for the test binaries
	Shuffle   string   // "on" or a number; "" for the order of the source

	// Count is the number of times that each test gets the usual five seeds, and then no cached result will do. With 0, a cheap test
	// gets more seeds, and a costly one fewer.
	Count      int
	Real       bool          // go test runs all tests too
	Date       time.Time     // when the simulated clock starts
	HasDate    bool          // the user has named it
	OtherDates []time.Time   // that For tries too; all are before Date
	Timeout    time.Duration // in real time, for each trial and each run of go test; 0 for none

	Known  []known.Entry
	Accept bool // what would fail the command becomes known: see Failure.IsAdded

	IsStrict bool // a test that is not simulated fails, unless Known lists it

	Mode simulation.Mode // that the user has set

	FailFast bool // begin no test after a failure
	Leaks    bool // a goroutine that is stuck for good fails its test
	Cover    bool
	Debug    bool // open the trial of the only test in Delve
	Verbose  bool // write the events of each failure to a file
	KeepLogs bool // also of the tests that pass

	DebugAddr string // see sim.Test

	// Delays are to be taken during a top-level test, on real Go. With them, nothing is simulated.
	Delays      delay.Plan
	DelayedTest string

	Dir string   // in which the run has begun
	Env []string // of the go command and the tests

	// Command has the words that all printed commands share, apart from the selection, the package and the date.
	Command rerun.Command
	// Distkit is the command that starts distkit.
	Distkit string
	// Progress shows a line at once. It is called from any goroutine.
	Progress func(line string)

	// Only [Run] needs these.
	Patterns   []string // of the packages
	GoFlags    string   // what go env prints for GOFLAGS
	GoEnvFile  string   // likewise for GOENV
	GoModCache string   // and for GOMODCACHE
	BuildFlags []string // such as "-tags=integration"
	Vet        string   // the value of -vet
	TempDir    string   // the caller removes it
	CacheDir   string   // where results are remembered; "" for nowhere
	Executable string   // of this process
	Version    string   // tells that from all others

	Spool *transcript.Spool // for the logs of real Go, which can be printed until the caller closes it

	Simulator func() map[string][]byte // see simbuild.Suite
	Machine   string                   // likewise
}

// A run is one call of Run, or the life of a Runner.
type run struct {
	Options
	rules       policy.Rules
	known       map[string]map[string][]known.Entry // by package and by part
	slots       chan struct{}                       // limits the trials
	searchSlots chan struct{}                       // limits the searches
	realSlots   chan struct{}                       // limits the go commands for single packages
	realShuffle string                              // Shuffle, but the same for all runs on real Go
	shuffleSalt uint64                              // makes the orders of trials other than in the last run
	planSeed    uint64                              // for the delays on real Go
	first       *goTestRun                          // which builds and vets the packages, and usually runs them
	began       time.Time                           // nothing has run before
	built       chan struct{}                       // is closed when the build has ended, and first is set
	running     transcript.Running                  // the tests whose trials are running
	trimOnce    sync.Once
	servers     *server.Pool
	dotenv      dotenvFiles
	abort       context.CancelCauseFunc

	seedDrawsRare bool // the user's Seed had the mark for that

	// simulatorOf returns the simulator for the tests of a configuration. Unit tests replace it.
	simulatorOf func(*Package, trialConfig) simulator
	// onReal runs a test that go test would simulate on real processes instead.
	onReal func(_ context.Context, _ *Package, test string) (*transcript.Package, error)

	hasFailure    atomic.Bool
	tests, judged atomic.Int64 // that may be simulated, and those that have had their first seeds
	trials        atomic.Int64
	realRuns      atomic.Int64 // of single tests
	searching     atomic.Int64 // the searches that are trying seeds
}

// A simulator is what a search needs of a sim.Simulator.
type simulator interface {
	Build(context.Context) error
	RunTests(context.Context, trial.Spec) (trial.Result, error)
	Explain(context.Context, trial.Spec, func(trial.Result) (trial.Failure, bool), bool) *cause.Cause
}

// serversPerSlot is how many idle servers are kept for each trial that may run at once. Under -for, the tests take turns.
const serversPerSlot = 4

func newRun(o Options) *run {
	o.Parallel = cmp.Or(o.Parallel, runtime.GOMAXPROCS(0))
	r := &run{Options: o, realShuffle: o.Shuffle, shuffleSalt: rand.Uint64(), planSeed: rand.Uint64(), built: make(chan struct{}), dotenv: make(dotenvFiles)}
	r.Seed, r.seedDrawsRare = sim.CutRareMark(o.Seed)
	r.slots, r.searchSlots, r.realSlots = make(chan struct{}, o.Parallel), make(chan struct{}, o.Parallel), make(chan struct{}, o.Parallel)
	r.rules = policy.Rules{RunsReal: o.Real && !o.Debug, HasDate: o.HasDate, WantsAnyOrder: o.Shuffle == "on"}
	r.rules.IsReplay = o.Seed != 0 && o.For == 0 && !r.rules.RunsReal
	r.known, r.servers = known.ByPackage(o.Known), server.NewPool(serversPerSlot*o.Parallel)
	r.simulatorOf = func(p *Package, c trialConfig) simulator { return r.simulator(p, c) }
	r.onReal = r.underGoTest
	if !o.Strict && !slices.Contains(o.Without, vary.SplitWrite) {
		r.Without = append(slices.Clip(o.Without), vary.SplitWrite)
	}
	if o.Shuffle == "on" {
		r.realShuffle = r.shuffleOf(0)
	}
	return r
}

// Run tests some packages, and passes each package to report when all its tests have ended, in the order of go test. If ctx ends, the
// tests that are left have no verdict. The error is a refusal or an infrastructure error, with a remedy.
func Run(ctx context.Context, o Options, report func(*Package)) error {
	r := newRun(o)
	ctx, r.abort = context.WithCancelCause(ctx)
	var wg sync.WaitGroup
	defer func() {
		r.abort(nil)
		wg.Wait()
		r.first.wait()
		r.servers.Close()
	}()
	ready := make(chan *Package)
	wg.Go(func() { r.schedule(ctx, ready) })
	packages, err := r.start(ctx, ready)
	if err != nil {
		r.abort(stop{err})
	}
	close(r.built)
	if err != nil {
		return err
	}
	defer r.showProgress(ctx)()
	for _, p := range packages {
		<-p.ended
		if _, isStopped := errors.AsType[refusal](context.Cause(ctx)); !isStopped {
			report(p)
		}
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

func (s stop) Unwrap() error { return s.error }

// A refusal is the error of a run that has tried no seed, and so has nothing to report.
type refusal struct{ error }

// check ends the run if a step has met an infrastructure error. A step that was only canceled leaves its tests without a verdict.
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

// start builds the simulations, and starts the first go test. It sends each package to ready as soon as its trials can begin, and
// closes that after the last. It returns them in the order of go test.
func (r *run) start(ctx context.Context, ready chan<- *Package) (packages []*Package, err error) {
	defer close(ready)
	if err := r.writeGoEnv(); err != nil {
		return nil, err
	}
	var before job.Before
	if r.rules.RunsReal {
		before = job.Before{Time: time.Now().UnixNano(), Except: []string{r.GoModCache}} // which go test may have yet to fill
	}
	if r.testsAllAtOnce() {
		r.first = r.startGoTest(ctx, r.firstGoTest(goTestCommand{packages: r.Patterns, flags: []string{"-vet=" + r.Vet}}))
	}
	unsent := make(map[*sim.Package]*Package)
	send := func(b *sim.Package) {
		if r.began.IsZero() {
			r.began = time.Now()
		}
		ready <- unsent[b]
		delete(unsent, b)
	}
	err = r.build(ctx, r.Patterns, send, func(b *sim.Package) bool {
		p := &Package{Path: b.Path, Dir: b.Dir, HasTests: b.HasTests, known: r.known[b.Path], before: before, ended: make(chan struct{})}
		r.attach(p, b)
		r.learnSecrets(p)
		if cached := r.load(b.SuitePackage); cached != nil {
			p.Simulation, p.IsCached = *cached, true
		}
		packages, unsent[b] = append(packages, p), p
		return p.IsCached || r.Delays != nil
	})
	if err == nil && r.Delays != nil {
		fallBack(packages, errors.New("-delay asks for real Go"))
	}
	if errors.As(err, new(sim.Unavailable)) && r.rules.RunsReal && packages != nil {
		fallBack(packages, err)
		err = nil
	}
	if err != nil {
		return nil, err
	}
	for _, p := range packages {
		if unsent[p.built] != nil {
			send(p.built)
		}
	}
	if !r.testsAllAtOnce() {
		r.first, err = r.startVetting(ctx, packages)
	}
	return packages, err
}

// fallBack leaves the packages to go test that have no simulation yet, for the reason why none can be built. Usually those are all.
func fallBack(packages []*Package, reason error) {
	isAll := !slices.ContainsFunc(packages, func(p *Package) bool { return p.built.Executable != "" || p.IsCached })
	for _, p := range packages {
		if p.HasTests && p.built.Executable == "" {
			p.built.Err = reason
		}
		if isAll {
			p.Unsupported = excerpt.FirstLine(reason.Error())
		}
	}
}

// attach gives a package its binaries.
func (r *run) attach(p *Package, b *sim.Package) {
	p.built, b.Progress, b.OnInputs, b.OnSources = b, r.Progress, p.inputs.add, p.inputs.addSources
}

// build builds the simulated tests of some packages. The functions are those of sim.Suite.
func (r *run) build(ctx context.Context, patterns []string, onBuilt func(*sim.Package), isCached func(*sim.Package) bool) error {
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
		return fmt.Errorf("make a directory for the build: %w", err)
	}
	what := simbuild.Suite{Patterns: patterns, Simulator: r.Simulator(), Machine: r.Machine, Debug: r.Debug, Dir: dir}
	env := append(slices.Clip(r.Env), "GOFLAGS="+r.GoFlags+" ") // never empty, or the build would ask the go command again
	o := gobuild.Options{Dir: r.Dir, Env: env, Flags: gobuild.Flags{Args: r.BuildFlags}}
	return sim.BuildSuite(ctx, sim.Suite{Suite: what, IsCached: isCached, OnBuilt: onBuilt}, o)
}

// showProgress prints a line now and then, ever more rarely, until done is called.
func (r *run) showProgress(ctx context.Context) (done func()) {
	pacer, ended, isStopping := progress.NewPacer(10*time.Second), make(chan struct{}), false
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			select {
			case <-ended:
				return
			case <-time.After(time.Second):
			}
			if ctx.Err() != nil && !isStopping && r.rules.RunsReal {
				isStopping = true
				r.Progress(fmt.Sprintf("the tests on real Go have %v to clean up; Ctrl-C cuts that short", proctree.Grace))
			}
			if isStopping || !pacer.Due() {
				continue
			}
			line := fmt.Sprintf("elapsed: %v, %d of %d tests tried, %d trials", time.Since(r.began).Round(time.Second), r.judged.Load(), r.tests.Load(), r.trials.Load())
			if n := r.realRuns.Load(); n > 0 {
				line += fmt.Sprintf(", %d runs on real Go", n)
			}
			if r.testsAllAtOnce() && r.first.isRunning() {
				line += "; go test is still running" + slowest(&r.first.running, ", and has been in %s of %s for %v")
			}
			line += slowest(&r.running, "; a trial of %s of %s has been running for %v")
			r.Progress(line)
		}
	})
	return func() {
		close(ended)
		wg.Wait()
	}
}

// slowTest is the time after which the progress names a test, since the run may be waiting only for that.
const slowTest = 20 * time.Second

// slowest formats the name, the package and the time of the test that has been running longest; "" unless that is slow.
func slowest(running *transcript.Running, format string) string {
	pkg, name, elapsed := running.Longest()
	if elapsed < slowTest {
		return ""
	}
	return fmt.Sprintf(format, name, pkg, elapsed.Round(time.Second))
}
