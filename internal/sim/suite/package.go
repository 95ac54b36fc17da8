package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file has what comes before and after the searches of a package. Each error is an infrastructure error, or context.Canceled.

// list finds a package's tests, and prepares the searches of those that may be simulated.
func (r *run) list(ctx context.Context, p *Package) error {
	if p.IsCached {
		return nil
	}
	simulable, limit := r.simulable(ctx, p)
	if infra.IsMarked(limit) {
		return limit
	}
	configErr := p.loadConfig()
	p.Simulation, p.searches, p.together, p.tests = Simulation{}, nil, nil, nil
	for _, name := range r.selected(p) {
		t := p.addTest(name)
		planned, _ := p.plan.Find(name)
		switch _, isListed := slices.BinarySearch(simulable, name); {
		case limit != nil:
			t.part(name).Evidence.Limit = excerpt.FirstLine(limit.Error())
		case !isListed:
			t.part(name).Evidence.Limit = "its file is built only with cgo, or only without the tag distsim"
		case strings.HasPrefix(name, "Example") && !r.rules.IsReplay: // most print in an order that only sleeps ensure
			t.part(name).Evidence.Limit = "it is an Example"
		case t.HasNodes && configErr != nil:
			t.part(name).Evidence.Limit = excerpt.FirstLine(configErr.Error())
		case planned.Requirement.Shared:
			t.part(name).Evidence.Limit = SharesCluster
		default:
			p.searches = append(p.searches, r.newSearch(p, t))
		}
	}
	p.listed = simulable
	r.tests.Add(int64(len(p.searches)))
	return nil
}

// SharesCluster is the limit of a test with the word shared.
const SharesCluster = "it shares its cluster with other tests"

// loadConfig reads the configuration of the package's nodes, if it has any.
func (p *Package) loadConfig() (err error) {
	var programs []string
	for _, t := range p.plan.Tests {
		programs = append(programs, needs.Programs(t.Requirement)...)
	}
	if p.plan.Tests != nil {
		p.config, err = config.Load(p.plan.ConfigDir, config.Presets(programs...))
	}
	return err
}

// addTest adds a top-level test to the results.
func (p *Package) addTest(name string) *Test {
	planned, hasNodes := p.plan.Find(name)
	t := &Test{Name: name, HasNodes: hasNodes, MustSimulate: planned.Simulated && strings.HasPrefix(name, "Test")}
	p.Tests = append(p.Tests, t)
	if hasNodes {
		p.known = known.ForNodes(p.known, name)
	}
	return t
}

// simulable returns the tests of a package's simulated binary, sorted. Unless the error is an infrastructure error, it is a limit.
func (r *run) simulable(ctx context.Context, p *Package) (names []string, err error) {
	if p.built.Executable == "" || p.built.Err != nil {
		return nil, p.built.Err
	}
	if r.Cover {
		if p.coverDir, err = os.MkdirTemp(r.TempDir, "cover-"); err != nil {
			return nil, infra.Mark(fmt.Errorf("make a directory for the coverage: %w", err))
		}
	}
	ctx, cancel := r.withTimeout(ctx)
	defer cancel()
	defer r.takeSlot()()
	names, p.plan, err = p.built.List(ctx, r.simTest(p, "", nil))
	slices.Sort(names)
	return names, err
}

// selected returns the top-level tests that go test would run. One name stands for a test of the package and for an external one.
func (r *run) selected(p *Package) (names []string) {
	seen := make(map[string]bool)
	for _, name := range p.built.Tests {
		if !seen[name] && r.Selection.Selects(name) && !slices.Contains(r.Omit, name) {
			seen[name], names = true, append(names, name)
		}
	}
	return names
}

// settle follows the searches of a package. It adds what real Go says, and whatever further trials that calls for.
func (r *run) settle(ctx context.Context, p *Package) error {
	p.begin()
	if _, isStopped := errors.AsType[stop](context.Cause(ctx)); isStopped && r.first == nil { // the build has failed
		return nil
	}
	defer func() { os.Remove(p.built.Executable) }() // a large project has gigabytes of them
	realErr := r.awaitReal(ctx, p)
	if p.IsNotBuilt {
		return realErr
	}
	err := cmp.Or(realErr, r.searchAgain(ctx, p), r.finishParked(ctx, p), r.seekReplays(ctx, p))
	for _, s := range p.withTogether() {
		s.conclude()
	}
	p.IsCutOff = p.IsCutOff || p.together != nil && p.together.seeds == 0 && !r.hasFailure.Load()
	if !p.IsCached {
		err = cmp.Or(err, r.replayKnown(ctx, p), r.addSimulatedCoverage(ctx, p))
	}
	if !p.IsCached && err == nil && r.goesOn(ctx) {
		r.store(p)
	}
	err = cmp.Or(err, r.askAboutSteady(ctx, p), r.runSecond(ctx, p), r.repeatForCount(ctx, p), r.replayDelays(ctx, p))
	r.decide(p)
	for _, s := range p.withTogether() {
		err = cmp.Or(err, s.explainRest(ctx))
	}
	if r.decide(p); err == nil {
		r.proveSimulated(ctx, p)
	}
	return err
}

// searchAgain starts the searches of a package afresh, if they are cached and a failure on real Go needs a replay, or if go test may
// have kept its TestMain from listing any.
func (r *run) searchAgain(ctx context.Context, p *Package) error {
	switch {
	case p.IsCached && p.unexplained() != nil:
		p.IsCached = false
		if err := r.build(ctx, []string{p.Path}, func(*sim.Package) {}, func(b *sim.Package) bool { r.attach(p, b); return false }); err != nil {
			return err
		}
	case p.listed == nil && p.inputs.hasSeenChange:
		<-r.realEnded()
		p.before = job.Before{}
	default:
		return nil
	}
	if err := r.list(ctx, p); err != nil {
		return err
	}
	r.firstSeeds(ctx, p)
	return nil
}

// unexplained returns the simulated tests that have a new failure on real Go.
func (p *Package) unexplained() (names []string) {
	for _, f := range p.real.failures {
		if t := p.testOf(f.Test); f.Evidence.FailsAnyway() && t.Name != "" && !t.hasLimit() && !slices.Contains(names, transcript.Top(f.Test)) {
			names = append(names, t.Name)
		}
	}
	return names
}

// seekReplays gives more seeds to the tests that have failed on real Go, but in no trial.
func (r *run) seekReplays(ctx context.Context, p *Package) error {
	names := p.unexplained()
	if r.For > 0 || r.Accept {
		return nil
	}
	each(r.Parallel, p.searches, func(s *search) {
		if slices.Contains(names, s.test.Name) && s.failures == nil {
			r.inSlot(func() error { return s.seekReplay(ctx, len(names)) })
		}
	})
	return ctx.Err()
}
