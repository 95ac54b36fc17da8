package sim

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/fault/preempt/sitename"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/server"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/sim/toolchain"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/prebuilt"
	"github.com/distkit/dist/internal/sys/trouble"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/internal/text/progress"
)

// A Test describes an ordinary test, or a call of explore.Run, that is to be simulated.
type Test struct {
	ID         scope.ID
	Ordinary   bool
	Only       bool   // it must not run on real processes
	Package    string // its import path
	Config     *config.Config
	Programs   []string // those that its directive names; others are linked in when a trial asks for them
	Twice      bool     // run every trial twice, and end the search if the runs differ
	IsEmbedded bool     // it has embedded nodes
	Leaks      bool     // a goroutine that is stuck for good fails its trial
	Debug      bool     // keep the debug information, for Simulator.Debug
	Progress   func(format string, args ...any)

	CoverDir, ProgramCoverDir string // see simulation.Session
}

// A Simulator runs the trials of one Test. It is safe for concurrent use.
type Simulator struct {
	test      Test
	launch    Launch
	goVersion string                 // of the simulated binary
	tempRoot  func() (string, error) // a directory that does not outlive the run
	coverHash func() (string, error) // see ownCoverHash
	covered   atomic.Int64           // see saveCoverage
	hadCycle  atomic.Bool            // of locks, in some trial

	mu     sync.Mutex // held during a build
	binary *binary
	built  time.Time // when that was finished
}

// A binary is the test binary, built for simulation.
type binary struct {
	path         string
	programs     []string          // by their names in the configuration
	sites        map[string][]byte // see job.Job
	defaultSites bool              // likewise
	isEmbedded   bool              // likewise

	// These are only for plain tests.
	isAlone bool // see job.AloneVariable
	servers *server.Pool
}

// An Unavailable error says why a test, or this machine, needs real processes.
type Unavailable struct{ Err error }

func (u Unavailable) Error() string { return u.Err.Error() }

// New builds the test binary for simulation. The error is an Unavailable only if the test can never be simulated here, and not
// for the machine's trouble or a program that does not compile.
func New(ctx context.Context, t Test) (*Simulator, error) {
	if err := support.Platform(runtime.GOOS, runtime.GOARCH, runtime.Version()); err != nil {
		return nil, Unavailable{err}
	}
	s := &Simulator{test: t, launch: ownLaunch(t), goVersion: runtime.Version(), tempRoot: scope.TempRoot, coverHash: ownCoverHash}
	if prebuilt.Filling() || prebuilt.InUse() { // pods cannot link a program in later, so they get all if that is possible
		all := slices.DeleteFunc(slices.Collect(maps.Keys(t.Config.Programs)), func(name string) bool { return support.Program(t.Config.Programs[name]) != nil })
		if _, err := s.link(ctx, append(all, t.Programs...)...); err == nil || trouble.IsMarked(err) {
			return s, err
		}
	}
	_, err := s.link(ctx, t.Programs...)
	return s, err
}

// link returns a binary that has some programs, and all that trials have asked for before.
func (s *Simulator) link(ctx context.Context, programs ...string) (*binary, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.binary != nil {
		programs = slices.Concat(programs, s.binary.programs)
	}
	programs = slices.Compact(slices.Sorted(slices.Values(programs)))
	if s.binary != nil && slices.Equal(programs, s.binary.programs) {
		return s.binary, nil
	}
	ctx, stop := progress.Show(ctx, "building the simulation", func(line string) {
		s.test.Progress("%s; the first build compiles the standard library and all dependencies again", line)
	})
	defer stop()
	b, err := s.build(ctx, programs)
	if err == nil {
		s.binary, s.built = b, time.Now()
	}
	return b, err
}

// setupSince returns how much of the time since began has passed before the binary was ready.
func (s *Simulator) setupSince(began time.Time) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return max(s.built.Sub(began), 0)
}

func (s *Simulator) build(ctx context.Context, programs []string) (*binary, error) {
	c := s.test.Config
	what := simbuild.Simulation{Package: s.test.Package, ConfigDir: workdir.Start(), Instrument: c.Instrument, Tool: toolchain.Module(), Debug: s.test.Debug}
	what.Import, what.IsEmbedded = simulation.Package, s.test.IsEmbedded
	what.MainModule = !s.test.setsInstrument()
	if c.File != "" {
		what.ConfigDir = filepath.Dir(c.File)
	}
	for _, name := range programs {
		p := c.Programs[name]
		if p == nil {
			return nil, Unavailable{fmt.Errorf("there is no [program.%s] to simulate: add it to distributed.toml", name)}
		}
		if err := support.Program(p); err != nil {
			return nil, Unavailable{err}
		}
		what.Programs = append(what.Programs, p)
	}
	x, err := compile(ctx, &what)
	if isCompileError(err) {
		if broken := brokenProgram(ctx, what); broken != nil {
			return nil, broken
		}
	}
	switch {
	case ctx.Err() != nil:
		return nil, fmt.Errorf("build the simulation (the next build goes on from here): %w", context.Cause(ctx))
	case err != nil:
		return nil, classify(err)
	}
	sites, err := preempt.Sites(x.Path)
	if err != nil {
		return nil, classify(err)
	}
	b := &binary{path: x.Path, programs: programs, sites: make(map[string][]byte), defaultSites: what.MainModule, isEmbedded: what.IsEmbedded}
	hasSites := func(patterns []string) bool { return len(patterns) > 0 || (patterns == nil && what.MainModule) }
	if hasSites(c.Instrument) {
		b.sites[job.TestProgram] = sitesOf(job.TestProgram, sites)
	}
	for _, p := range what.Programs {
		if name := simbuild.LinkName(p); hasSites(p.Instrument) {
			b.sites[name] = sitesOf(name, sites)
		}
	}
	return b, nil
}

func buildOptions(what simbuild.Simulation) gobuild.Options {
	return gobuild.Options{Dir: cmp.Or(inputs.Module(), what.ConfigDir), Flags: gobuild.TestFlags(testing.CoverMode()), Root: scope.TempRoot}
}

// compile builds a simulation. It clears MainModule if that is in the way: the user has not asked for those sites.
func compile(ctx context.Context, what *simbuild.Simulation) (*gobuild.Executable, error) {
	options := buildOptions(*what)
	if err := checkOwnSources(ctx, what.Package, options); err != nil {
		return nil, err
	}
	x, err := simbuild.BuildSimulation(ctx, *what, options)
	if what.MainModule && isCompileError(err) {
		what.MainModule = false
		return simbuild.BuildSimulation(ctx, *what, options)
	}
	return x, err
}

// setsInstrument reports whether the configuration says what to instrument in the test's nodes, even if that is nothing. Its programs
// share their packages in one binary, so a default for one would add sites to the others.
func (t Test) setsInstrument() bool {
	return t.Config.Instrument != nil || slices.ContainsFunc(t.Programs, func(name string) bool {
		p := t.Config.Programs[name]
		return p != nil && p.Instrument != nil
	})
}

// sitesOf describes the sites of a linked program: all but those in the main packages of the others.
func sitesOf(name string, all []preempt.Site) []byte {
	return sitename.Describe(slices.DeleteFunc(slices.Clone(all), func(s preempt.Site) bool {
		return strings.HasPrefix(s.Name, "main.") && path.Base(s.Package) != name
	}))
}
