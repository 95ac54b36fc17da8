package suite

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/sys/epoch"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file keeps go test from simulating what this run does, and has a second go test run what is left: the searches of explore.Run,
// and the tests that go test would simulate but whose trials are no evidence, since it knows what becomes of those.

// firstGoTest returns a command whose test binaries defer their simulations.
func (r *run) firstGoTest(c goTestCommand) goTestCommand {
	c.env = append(slices.Clip(c.env), simulation.EnvCommand+"="+r.Executable)
	return c
}

// hasAttribute reports whether a test, or one of its subtests, has a value of simulation.Attribute. log may be nil.
func hasAttribute(log *transcript.Test, value string) bool {
	has := func(log *transcript.Test) bool { return log.Attr(simulation.Attribute) == value }
	return log != nil && (has(log) || slices.ContainsFunc(slices.Collect(log.All()), has))
}

// takeDeferred removes the tests from a run of go test that it has deferred. Their skips are no evidence.
func (p *Package) takeDeferred(ran *transcript.Package) {
	ran.Tests = slices.DeleteFunc(ran.Tests, func(log *transcript.Test) bool {
		if !hasAttribute(log, simulation.Deferred) {
			return false
		}
		if p.deferred == nil {
			p.deferred = make(map[string]bool)
		}
		p.deferred[log.Name] = true
		return !log.HasFailed()
	})
}

// needsSecond reports whether the second go test has to run a test.
func (p *Package) needsSecond(t *Test) bool {
	if !t.MustSimulate {
		return t.IsSearch || p.deferred[t.Name]
	}
	hasLimit := slices.ContainsFunc(t.Parts, func(part *Part) bool { return part.Decision.Cause != "" })
	return t.outcome() != policy.Fails && (hasLimit || t.HitsNothing || t.Faked != nil)
}

// runSecond runs the second go test of a package, if that has anything to do. The error is an infrastructure error, or context.Canceled.
func (r *run) runSecond(ctx context.Context, p *Package) error {
	r.decide(p)
	c, hasKnown := goTestCommand{env: r.variables()}, false
	for _, t := range p.Tests {
		if p.needsSecond(t) {
			c.run, hasKnown = append(c.run, t.Name), hasKnown || !t.IsSearch && len(p.known) > 0
		}
	}
	knownFile := "" // -accept may not have created it yet
	if hasKnown {
		knownFile, _ = filepath.Abs(r.KnownFile) // without which the failures count
	}
	c.env = append(c.env, setting.Known.Variable+"="+knownFile)
	if c.run == nil {
		return nil
	}
	if r.Count > 0 {
		c.flags = []string{fmt.Sprint("-count=", r.Count)}
	}
	err := r.runPastCrashes(ctx, p, &p.second, c, nil)
	p.IsCutOff = p.IsCutOff || err != nil && !r.hasFailure.Load()
	return err
}

// variables returns those that ask go test for what the flags ask of this run.
func (r *run) variables() []string {
	c := rerun.Command{Env: []string{simulation.Env + "=" + string(simulation.All)}}
	if r.Mode.SelectsSearches() { // it may ask for more, such as no fallback
		c.Env[0] = simulation.Env + "=" + string(r.Mode)
	}
	if r.Seed != 0 {
		c = setting.Seed.Add(c, fmt.Sprint(r.Seed))
	}
	if r.For > 0 && !r.IsForEach {
		c = setting.For.Add(c, fmt.Sprint(r.For/time.Duration(max(r.tests.Load(), 1))))
	}
	if r.Leaks {
		c.Env = append(c.Env, "DIST_SIMULATION_LEAKS=true")
	}
	if r.HasDate {
		c.Env = append(c.Env, "DIST_SIMULATION_DATE="+epoch.Format(r.Date))
	}
	return addVariations(c, r.With, r.Without).Env
}

// isSimulatedBySecond reports whether the second go test says that it has simulated a test, or one of its subtests.
func (p *Package) isSimulatedBySecond(name string) bool {
	return hasAttribute(p.second.logOf(name), simulation.Simulated)
}
