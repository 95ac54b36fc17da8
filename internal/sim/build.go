package sim

import (
	"context"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/fault/preempt/sitename"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/sim/toolchain"
	"github.com/distkit/dist/internal/text/progress"
)

// This file builds the binaries of a package. Tests that need the same one share it, and its sources are checked only once.

// A binary is the test binary, built for simulation.
type binary struct {
	path         string
	programs     []string          // by their names in the configuration
	sites        map[string][]byte // see job.Job
	defaultSites bool              // likewise
	isEmbedded   bool              // likewise
	isAlone      bool              // see job.AloneVariable
	built        time.Time
}

// An Unavailable error says why a test, or this machine, needs real processes.
type Unavailable struct{ Err error }

func (u Unavailable) Error() string { return u.Err.Error() }

// Is reports whether target is [support.ErrPlatform], and is the reason. Other causes stay hidden, or a caller would take them for
// a failure of its own.
func (u Unavailable) Is(target error) bool {
	return target == support.ErrPlatform && errors.Is(u.Err, target)
}

// A build has its result once that would be the same with another try.
type build struct {
	mu     sync.Mutex // held while it runs
	binary *binary
	err    error
}

// Build builds the binary of the trials, unless that has been done. The error is an Unavailable only if the test can never be
// simulated here, and not for an infrastructure error or a program that does not compile.
func (s *Simulator) Build(ctx context.Context) error {
	_, err := s.binary(ctx)
	return err
}

// binary returns the one that has the test's programs, and all that its trials have asked for.
func (s *Simulator) binary(ctx context.Context) (*binary, error) {
	p := s.pkg
	p.mu.Lock()
	programs := slices.Compact(slices.Sorted(slices.Values(slices.Concat(s.test.Programs, s.extra, p.asked[s.test.ID.Path]))))
	p.mu.Unlock()
	what, err := s.simulationOf(programs)
	if err != nil {
		return nil, err
	}
	key := []any{programs, what.ConfigDir, what.Instrument, what.Instrument == nil, what.MainModule, what.IsEmbedded, what.Debug}
	for _, program := range what.Programs {
		key = append(key, program.Package, program.Instrument, program.Instrument == nil)
	}
	entry, _ := p.builds.LoadOrStore(fmt.Sprint(key), new(build))
	b := entry.(*build)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.binary == nil && !errors.As(b.err, new(Unavailable)) {
		b.binary, b.err = p.build(ctx, what, programs)
	}
	return b.binary, b.err
}

// ask has the test's binary include a program that its directive does not name.
func (s *Simulator) ask(program string) {
	p := s.pkg
	p.mu.Lock()
	defer p.mu.Unlock()
	p.asked[s.test.ID.Path] = append(p.asked[s.test.ID.Path], program)
}

// simulationOf describes the binary of the test with some programs.
func (s *Simulator) simulationOf(programs []string) (simbuild.Simulation, error) {
	c := s.test.Config
	what := simbuild.Simulation{
		Package: s.pkg.Path, ConfigDir: s.pkg.Dir, Instrument: c.Instrument, MainModule: !s.test.setsInstrument(),
		Import: simulation.Package, IsEmbedded: s.test.IsEmbedded, Debug: s.test.Debug,
	}
	if c.File != "" {
		what.ConfigDir = filepath.Dir(c.File)
	}
	for _, name := range programs {
		p := c.Programs[name]
		if p == nil {
			return what, Unavailable{fmt.Errorf("there is no [program.%s] to simulate: add it to distributed.toml", name)}
		}
		if err := support.Program(p); err != nil {
			return what, Unavailable{err}
		}
		what.Programs = append(what.Programs, p)
	}
	return what, nil
}

func (p *Package) build(ctx context.Context, what simbuild.Simulation, programs []string) (*binary, error) {
	file, err := p.executable(ctx, &what)
	if err != nil {
		return nil, err
	}
	b := &binary{
		path: file, programs: programs, sites: make(map[string][]byte), built: time.Now(),
		defaultSites: what.MainModule, isEmbedded: what.IsEmbedded, isAlone: !p.UsesDist,
	}
	if b.isAlone { // only dist reads the descriptions of sites
		return b, nil
	}
	sites, err := preempt.Sites(file)
	if err != nil {
		return nil, classify(err)
	}
	hasSites := func(patterns []string) bool { return len(patterns) > 0 || (patterns == nil && what.MainModule) }
	if hasSites(what.Instrument) {
		b.sites[job.TestProgram] = sitesOf(job.TestProgram, sites)
	}
	for _, program := range what.Programs {
		if name := support.LinkName(program); hasSites(program.Instrument) {
			b.sites[name] = sitesOf(name, sites)
		}
	}
	return b, nil
}

// executable returns the file of a simulation. It clears MainModule if that is in the way: the user has not asked for those sites.
func (p *Package) executable(ctx context.Context, what *simbuild.Simulation) (string, error) {
	if isUsual := what.Programs == nil && what.MainModule && !what.IsEmbedded; isUsual && p.Executable != "" {
		return p.Executable, nil
	}
	ctx, stop := progress.Show(ctx, "building the simulation", func(line string) {
		p.Progress(line + "; the first build compiles the standard library and all dependencies again")
	})
	defer stop()
	options, err := p.prepare(ctx, what)
	var x *gobuild.Executable
	if what.Tool = toolchain.Module(); err == nil {
		x, err = simbuild.BuildSimulation(ctx, *what, options)
		if what.MainModule && isCompileError(err) {
			what.MainModule = false
			x, err = simbuild.BuildSimulation(ctx, *what, options)
		}
	}
	if x != nil {
		p.OnSources(x.Inputs)
	}
	if isCompileError(err) {
		if broken := brokenProgram(ctx, *what, options); broken != nil {
			return "", broken
		}
	}
	switch {
	case ctx.Err() != nil:
		return "", fmt.Errorf("build the simulation (the next build resumes from here): %w", context.Cause(ctx))
	case err != nil:
		return "", classify(err)
	}
	return x.Path, nil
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
