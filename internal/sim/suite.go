package sim

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/server"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/sim/toolchain"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/lazy"
)

// This file simulates the tests of packages that do not import dist, for a command.

// A Package is a package whose tests were to be built for simulation. Its Err is an [Unavailable] if they can never be simulated.
type Package struct {
	*simbuild.SuitePackage
	tempDir string
	servers *server.Pool
}

// BuildSuite builds the tests of some packages. The caller sets all of s but its Tool, Supports and Import, and owns its directory
// and the servers.
// The error is a refusal with a remedy, or the machine's trouble.
func BuildSuite(ctx context.Context, s simbuild.Suite, o gobuild.Options, servers *server.Pool) ([]Package, error) {
	s.Tool, s.Supports, s.Import = toolchain.Module(), support.Platform, simulation.Package
	o.Root = func() (string, error) { return s.Dir, nil }
	built, err := simbuild.BuildSuite(ctx, s, o)
	if err != nil {
		return nil, classify(err)
	}
	var packages []Package
	for _, p := range built {
		if p.Err != nil {
			if p.Err = classify(p.Err); !errors.As(p.Err, new(Unavailable)) {
				return nil, p.Err
			}
		}
		packages = append(packages, Package{p, s.Dir, servers})
	}
	return packages, nil
}

// Simulator returns the simulator of an ordinary test in the package, which must have an Executable.
func (p Package) Simulator(t Test, l Launch) *Simulator {
	t.Package, t.Ordinary = p.Path, true
	t.Only = true // so that no remedy names DIST_SIMULATE
	return &Simulator{
		test: t, launch: l, goVersion: p.GoVersion, binary: &binary{path: p.Executable, isAlone: !p.UsesDist, servers: p.servers},
		tempRoot:  func() (string, error) { return p.tempDir, nil },
		coverHash: func() (string, error) { return "", nil }, // go test does not read the files
	}
}

var testName = lazy.Regexp(`(?m)^(Test|Fuzz|Example)[\pL\pN_]*$`)

// List returns the names of the package's tests, fuzz tests and examples, in their order, and what it has read. The launch must select no test. That runs
// TestMain, and fails if TestMain does, cannot be simulated, or runs no tests.
func (p Package) List(ctx context.Context, t Test, l Launch) ([]string, *job.Inputs, error) {
	l.Args = slices.Concat([]string{"-test.list=."}, l.Args)
	s := p.Simulator(t, l)
	j := s.plainJob(PlainTrial{})
	j.FindStuck = false
	report, err := s.execute(ctx, j)
	if err != nil {
		return nil, nil, err
	}
	run := report.Ordinary
	before, list, _ := strings.Cut(string(run.Output), "=== LIST\n") // from the edited package testing
	list, after, _ := strings.Cut(list, "=== END\n")
	names := testName().FindAllString(list, -1)
	switch {
	case run.Hang != nil:
		return nil, nil, errors.New("its TestMain or an init function hangs in a simulation")
	case run.Exit != "" && (report.Races == nil || names == nil): // the trials report a data race, which real Go might miss
		crash, _ := panicOf(string(run.Output))
		line := excerpt.FirstLine(cmp.Or(crash.Text, strings.TrimSpace(before+after)))
		return nil, nil, fmt.Errorf("its TestMain or an init function fails in a simulation: %s", cmp.Or(line, run.Exit))
	case names == nil:
		return nil, nil, errors.New("the package lists no tests in a simulation")
	}
	return names, report.Plain.Inputs, nil
}
