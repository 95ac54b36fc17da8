package sim

import (
	"cmp"
	"context"
	"debug/buildinfo"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/sim/toolchain"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/lazy"
)

// A Package has the simulated binaries of one package's tests. Its Err is an [Unavailable] if they can never be simulated. It is safe
// for concurrent use, once its exported fields are set.
type Package struct {
	*simbuild.SuitePackage

	// Progress shows a line about a long build. OnSources is told what a binary was built from, as an inputs.List, and OnInputs what
	// a trial has read. All are called from any goroutine.
	Progress  func(line string)
	OnSources func([]string)
	OnInputs  func(*job.Inputs)

	// prepare returns the options for building a further binary, and completes its description.
	prepare   func(context.Context, *simbuild.Simulation) (gobuild.Options, error)
	tempRoot  func() (string, error) // a directory that does not outlive the run
	coverHash func() (string, error) // see ownCoverHash

	builds sync.Map // of *build, by what they have
	mu     sync.Mutex
	asked  map[string][]string // the programs that the trials of a test have asked for
	counts map[string]*counts  // by test
}

// counts are what the trials of one test have in common.
type counts struct {
	covered  atomic.Int64 // see saveCoverage
	hadCycle atomic.Bool  // of locks, in some trial
}

func newPackage(built *simbuild.SuitePackage) *Package {
	return &Package{
		SuitePackage: built, asked: make(map[string][]string), counts: make(map[string]*counts),
		Progress: func(string) {}, OnSources: func([]string) {}, OnInputs: func(*job.Inputs) {},
	}
}

// counts returns those of the simulator's test.
func (s *Simulator) counts() *counts {
	p, test := s.pkg, s.test.ID.Path
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.counts[test] == nil {
		p.counts[test] = new(counts)
	}
	return p.counts[test]
}

// A Suite describes the build of some packages for a command.
type Suite struct {
	simbuild.Suite // without its Tool, Supports, Import, IsCached and OnBuilt; the caller removes its Dir

	// IsCached and OnBuilt are as in simbuild.Suite.
	IsCached func(*Package) bool
	OnBuilt  func(*Package)
}

// BuildSuite builds the tests of some packages. The error is a refusal with a remedy, or an infrastructure error. It is an
// [Unavailable] if nothing can be simulated.
func BuildSuite(ctx context.Context, suite Suite, o gobuild.Options) error {
	s, packages := suite.Suite, make(map[*simbuild.SuitePackage]*Package)
	s.Tool, s.Supports, s.Import = toolchain.Module(), support.Platform, simulation.Package
	o.Root = func() (string, error) { return s.Dir, nil }
	s.IsCached = func(built *simbuild.SuitePackage) bool {
		p := newPackage(built)
		p.tempRoot, p.prepare = o.Root, p.likeExecutable(o, s.Dir)
		p.coverHash = func() (string, error) { return "", nil } // go test does not read the files
		packages[built] = p
		return suite.IsCached(p)
	}
	s.OnBuilt = func(built *simbuild.SuitePackage) { suite.OnBuilt(packages[built]) }
	o.Flags.Args = slices.Clone(o.Flags.Args) // which the build changes
	built, err := simbuild.BuildSuite(ctx, s, o)
	if len(packages) == 0 && isCompileError(err) { // go test could not begin either
		return fmt.Errorf("list the packages: %w", errors.Unwrap(classify(err).(Unavailable).Err))
	} else if err != nil {
		return classify(err)
	}
	for _, p := range built {
		if p.Err != nil {
			if p.Err = classify(p.Err); !errors.As(p.Err, new(Unavailable)) || errors.Is(p.Err, support.ErrPlatform) {
				return p.Err
			}
		}
	}
	return nil
}

// likeExecutable returns the Package.prepare for a package that a command has built with some options, in a directory.
func (p *Package) likeExecutable(o gobuild.Options, dir string) func(context.Context, *simbuild.Simulation) (gobuild.Options, error) {
	return func(_ context.Context, what *simbuild.Simulation) (gobuild.Options, error) {
		info, err := buildinfo.ReadFile(p.Executable)
		if err != nil {
			return o, infra.Mark(fmt.Errorf("read the simulated tests of %s: %w", p.Path, err))
		}
		for _, setting := range info.Settings {
			if setting.Key == "DefaultGODEBUG" {
				what.GODEBUG = setting.Value
			}
		}
		own := o
		own.Flags.Args, own.Env = slices.Clone(o.Flags.Args), append(o.Environ(), "GOTMPDIR="+dir) // so a kill leaves nothing elsewhere
		return own, nil
	}
}

var testName = lazy.Regexp(`(?m)^(Test|Fuzz|Example)[\pL\pN_]*$`)

// List returns the names of the package's tests, fuzz tests and examples, in their order, and what its bootstraps say. The launch must
// select no test. That runs TestMain, and fails if TestMain does, cannot be simulated, or runs no tests.
func (p *Package) List(ctx context.Context, t Test) (names []string, plan simulation.Plan, err error) {
	t.Launch.Args = slices.Concat([]string{"-test.list=."}, t.Launch.Args)
	s := p.Simulator(t)
	j := s.newJob(trial.Spec{Discard: true})
	j.FindStuck = false
	report, err := s.execute(ctx, j)
	if err != nil {
		return nil, plan, err
	}
	run := report.Tests
	before, list, _ := strings.Cut(string(run.Output), "=== LIST\n") // from the edited package testing
	list, after, _ := strings.Cut(list, "=== END\n")
	names = testName().FindAllString(list, -1)
	switch {
	case run.Hang != nil:
		return nil, plan, errors.New("its TestMain or an init function hangs in a simulation")
	case run.Exit != "" && (report.Races == nil || names == nil): // the trials report a data race, which real Go might miss
		crash, _ := panicOf(string(run.Output))
		line := excerpt.FirstLine(cmp.Or(crash.Text, strings.TrimSpace(before+after)))
		return nil, plan, fmt.Errorf("its TestMain or an init function fails in a simulation: %s", cmp.Or(line, run.Exit))
	case names == nil:
		return nil, plan, errors.New("the package lists no tests in a simulation")
	case run.Plan != nil:
		err = json.Unmarshal(run.Plan, &plan)
	}
	return names, plan, err
}
