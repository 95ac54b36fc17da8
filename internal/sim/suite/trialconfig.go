package suite

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/setting"
	"github.com/distkit/dist/internal/sys/epoch"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/transcript"
	"github.com/distkit/dist/requirement"
)

// This file says which tests a trial runs, and how a command selects the same ones.

// A trialConfig is all that tells a simulated trial from the others of its package. Each field is a flag of the replay command, or follows
// from those.
type trialConfig struct {
	sim.Selection
	top     string   // the only test that the Selection has; "" if it has several
	omit    []string // the parts that are left out nevertheless
	seed    uint64
	with    []vary.Kind // the rare variations
	without []vary.Kind
	shrunk  *vary.Shrunk // nil for all that the seed draws
	shuffle string       // the number for -shuffle; "" for the order of the source

	date time.Time // zero for the usual one

	isDrawn bool       // with follows from the seed
	isAimed bool       // the seed alone does not have the stall in shrunk
	before  job.Before // which a replay does not need, since it runs nothing on real Go
}

// spec returns what the simulator needs to know of it, apart from the Selection.
func (c trialConfig) spec() trial.Spec {
	spec := sim.SpecOf(c.seed, c.with, c.without)
	if spec.Omit = c.omit; c.shrunk != nil {
		return sim.Shrunk(spec, *c.shrunk)
	}
	return spec
}

// withSeed returns the configuration of another seed.
func (c trialConfig) withSeed(seed uint64) trialConfig {
	if seed != c.seed {
		c.seed, c.shrunk, c.isAimed = seed, nil, false
	}
	return c
}

// omitting returns the configuration without some more parts.
func (c trialConfig) omitting(names ...string) trialConfig {
	c.omit = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.omit, names))))
	return c
}

// only returns the configuration for only some of its parts.
func (r *run) only(c trialConfig, names ...string) trialConfig {
	c.Run = r.runPattern(names)
	c.omit = slices.DeleteFunc(slices.Clone(c.omit), func(omitted string) bool {
		return !slices.ContainsFunc(names, func(name string) bool { return transcript.Top(name) == transcript.Top(omitted) })
	})
	if len(names) == 1 {
		c.top, c.shuffle = transcript.Top(names[0]), ""
	}
	return c
}

// runPattern returns the value of -run for some parts. A top-level test has only the subtests that the user has selected.
func (r *run) runPattern(names []string) string {
	var whole, alternatives []string
	for _, name := range names {
		switch {
		case name != transcript.Top(name):
			alternatives = append(alternatives, rerun.Pattern(name))
		case strings.Contains(r.Selection.Run, "/") || len(names) == 1:
			pattern, _ := r.Selection.Only(name)
			alternatives = append(alternatives, pattern)
		default: // they share one expression, since package testing remembers only the last that it has compiled
			whole = append(whole, regexp.QuoteMeta(name))
		}
	}
	if whole != nil {
		alternatives = append(alternatives, "^("+strings.Join(whole, "|")+")$")
	}
	return strings.Join(alternatives, "|")
}

// simulator returns what runs the trials of a configuration.
func (r *run) simulator(p *Package, c trialConfig) *sim.Simulator {
	args := []string{transcript.Flag, "-test.run=" + c.Run, "-test.skip=" + c.Skip, "-test.shuffle=" + cmp.Or(c.shuffle, "off")}
	if c.top != "" {
		args = c.Args(c.top)
	}
	t := r.simTest(p, c.top, args)
	t.Date, t.Before = r.dateOf(p, c), c.before
	for _, planned := range p.plannedIn(c) {
		t.Config = p.config
		t.Programs = append(t.Programs, needs.Programs(planned.Requirement)...)
		t.IsEmbedded = t.IsEmbedded || needs.Embeds(planned.Requirement)
		t.Leaks = t.Leaks || c.top != "" && p.config.Simulation.Leaks
	}
	return p.built.Simulator(t)
}

// simTest describes a test without nodes, or with "" several. Only a test that runs alone can be blamed for a leak.
func (r *run) simTest(p *Package, name string, args []string) sim.Test {
	return sim.Test{
		ID: scope.ID{Name: name, Path: name, Top: name}, Launch: r.launch(p, args), Date: r.Date, Servers: r.servers, Config: new(config.Config),
		Before: p.before, KeepsOutput: r.Seed != 0, DebugAddr: r.DebugAddr,
		Debug: r.Debug, Twice: r.Mode.IsTwice(), Leaks: r.Leaks && name != "", CoverDir: p.coverDir, ProgramCoverDir: cmp.Or(p.programCoverDir, p.coverDir),
	}
}

// plannedIn returns the tests of a configuration that have nodes.
func (p *Package) plannedIn(c trialConfig) (tests []requirement.Test) {
	for _, t := range p.plan.Tests {
		if t.Name == c.top || c.top == "" && !slices.Contains(c.omit, t.Name) && slices.Contains(p.listed, t.Name) && c.Selects(t.Name) {
			tests = append(tests, t)
		}
	}
	return tests
}

// dateOf returns the date of a configuration. Unless the user has named one, a test with nodes has that of its configuration, if that
// has one or if go test would use it.
func (r *run) dateOf(p *Package, c trialConfig) time.Time {
	for _, t := range p.plannedIn(c) {
		if date := p.config.Simulation.Date; !r.HasDate && (t.Simulated || !date.Equal(config.Default().Simulation.Date)) {
			return date
		}
	}
	if !c.date.IsZero() {
		return c.date
	}
	return r.Date
}

// launch returns how go test would start the package's binary, with some first arguments.
func (r *run) launch(p *Package, args []string) sim.Launch {
	return sim.Launch{Dir: p.Dir, Args: slices.Concat([]string{"-test.paniconexit0"}, args, forBinary(r.TestFlags), r.Args), Env: r.envIn(p.Dir)}
}

// forBinary returns some flags of go test as that passes them on.
func forBinary(flags []string) (args []string) {
	for _, flag := range flags {
		args = append(args, "-test."+strings.TrimPrefix(flag, "-"))
	}
	return args
}

// envIn returns the environment of a process that starts in a directory.
func (r *run) envIn(dir string) []string {
	env := slices.DeleteFunc(slices.Clone(r.Env), func(v string) bool { return strings.HasPrefix(v, "PWD=") })
	return append(env, "PWD="+dir)
}

// patterns returns the values of -run and -skip that select the tests of the configuration, and no others.
func (c trialConfig) patterns() (run, skip string) {
	if c.top == "" {
		return c.Run, c.Skip
	}
	run, _ = c.Only(c.top)
	return run, c.SkipIn(c.top)
}

// command returns the command that runs the trial of a configuration. If that has several tests, it first runs each of them alone.
func (r *run) command(p *Package, c trialConfig) rerun.Command {
	run, skip := c.patterns()
	command := r.commandFor(p, run, "")
	command.Flags, command.Env = nil, nil
	command = setting.Seed.Add(command, fmt.Sprint(c.shownSeed()))
	if command.Simulate != "" { // go test has its date from the configuration
		command.Flags = append(command.Flags, "-date="+epoch.Format(r.dateOf(p, c)))
	}
	command.Flags = append(command.Flags, r.Command.Flags...)
	command = addVariations(command, c.with, c.without)
	if c.shrunk != nil {
		command = setting.Shrunk.Add(command, c.shrunk.String())
	}
	if c.shuffle != "" {
		command.Flags = append(command.Flags, "-shuffle="+c.shuffle)
	}
	if skip != "" {
		command.Flags = append(command.Flags, "-skip="+skip)
	}
	command = setting.Omit.Add(command, strings.Join(c.omit, " "))
	command.Env = append(command.Env, r.Command.Env...)
	return command
}

// commandFor returns the command that selects some tests of a package.
func (r *run) commandFor(p *Package, run, skip string) rerun.Command {
	command := r.Command
	command.Pattern, command.Flags = run, slices.Clone(command.Flags)
	if skip != "" {
		command.Flags = append(command.Flags, "-skip="+skip)
	}
	if dir, err := filepath.Rel(r.Dir, p.Dir); command.Simulate != "" && err == nil && filepath.IsLocal(dir) {
		command.Package = strings.TrimSuffix("./"+dir, "/.")
	} else if command.Simulate != "" {
		command.Package = p.Path
	}
	return command
}

// addVariations returns a command with the settings for the variations of a configuration.
func addVariations(c rerun.Command, with, without []vary.Kind) rerun.Command {
	others := slices.DeleteFunc(slices.Clone(without), func(kind vary.Kind) bool { return kind == vary.SplitWrite })
	if isStrict := len(others) == len(without); isStrict && c.Simulate != "" {
		c.Flags = append(slices.Clip(c.Flags), "-strict")
	} else if isStrict {
		with = append(slices.Clip(with), vary.SplitWrite)
	}
	return setting.Without.Add(setting.With.Add(c, vary.Join(with)), vary.Join(others))
}

// seedWord returns the flag or the variable that selects a seed.
func (r *run) seedWord(c trialConfig) string {
	word := fmt.Sprint(setting.Seed.Name(r.Command), "=", c.shownSeed())
	if c.isAimed {
		word += fmt.Sprint(" ", setting.Shrunk.Name(r.Command), "=", c.shrunk)
	}
	return word
}

// shownSeed returns the seed that repeats the trial, even without -with.
func (c trialConfig) shownSeed() uint64 {
	if c.isDrawn && len(c.with) > 0 {
		return sim.WithRareMark(c.seed)
	}
	return c.seed
}
