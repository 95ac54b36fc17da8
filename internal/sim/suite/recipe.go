package suite

import (
	"cmp"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file says which tests a trial runs, and how a command selects the same ones.

// A recipe is all that tells a simulated trial from the others of its package. Each field is a flag of the replay command, or follows
// from those.
type recipe struct {
	sim.Selection
	top     string   // the only test that the Selection has; "" if it has several
	omit    []string // the parts that are left out nevertheless
	seed    uint64
	with    []vary.Kind // the rare variations
	without []vary.Kind
	shrunk  *vary.Shrunk // nil for all that the seed draws
	shuffle string       // the number for -shuffle; "" for the order of the source
}

// plan returns what the simulator needs to know of it, apart from the Selection.
func (c recipe) plan() sim.PlainTrial {
	t := sim.NewPlainTrial(c.seed, c.with, c.without)
	if t.Omit = c.omit; c.shrunk != nil {
		return t.Shrunk(*c.shrunk)
	}
	return t
}

// withSeed returns the recipe of another seed.
func (c recipe) withSeed(seed uint64) recipe {
	if seed != c.seed {
		c.seed, c.shrunk = seed, nil
	}
	return c
}

// omitting returns the recipe without some more parts.
func (c recipe) omitting(names ...string) recipe {
	c.omit = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.omit, names))))
	return c
}

// only returns the recipe for only some of its parts.
func (r *run) only(c recipe, names ...string) recipe {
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

// simulator returns what runs the trials of a recipe. coverDir may be "".
func (r *run) simulator(p *Package, c recipe, coverDir string) *sim.Simulator {
	args := []string{transcript.Flag, "-test.run=" + c.Run, "-test.skip=" + c.Skip, "-test.shuffle=" + cmp.Or(c.shuffle, "off")}
	if c.top != "" {
		args = c.Args(c.top)
	}
	return p.built.Simulator(r.simTest(c.top, coverDir), r.launch(p, args))
}

// simTest describes a test, or with "" several. Only a test that runs alone can be blamed for a leak.
func (r *run) simTest(name, coverDir string) sim.Test {
	return sim.Test{
		ID:     scope.ID{Name: name, Path: name, Top: name},
		Config: &config.Config{Simulation: config.Simulation{Date: r.Date}},
		Debug:  r.Debug, Leaks: r.Leaks && name != "", CoverDir: coverDir,
	}
}

// launch returns how go test would start the package's binary, with some first arguments.
func (r *run) launch(p *Package, args []string) sim.Launch {
	for _, flag := range r.TestFlags {
		args = append(args, "-test."+strings.TrimPrefix(flag, "-"))
	}
	return sim.Launch{Dir: p.Dir, Args: slices.Concat([]string{"-test.paniconexit0"}, args, r.Args), Env: r.envIn(p.Dir)}
}

// envIn returns the environment of a process that starts in a directory.
func (r *run) envIn(dir string) []string {
	env := slices.DeleteFunc(slices.Clone(r.Env), func(v string) bool { return strings.HasPrefix(v, "PWD=") })
	return append(env, "PWD="+dir)
}

// patterns returns the values of -run and -skip that select the tests of the recipe, and no others.
func (c recipe) patterns() (run, skip string) {
	if c.top == "" {
		return c.Run, c.Skip
	}
	run, _ = c.Only(c.top)
	return run, c.SkipIn(c.top)
}

// command returns the command that runs the trial of a recipe. If that has several tests, it first runs each of them alone.
func (r *run) command(p *Package, c recipe) string {
	command := r.Command
	run, skip := c.patterns()
	command.Pattern, command.Flags = run, slices.Concat([]string{fmt.Sprint("-seed=", c.seed)}, command.Flags)
	add := func(flag, value string) {
		if value != "" {
			command.Flags = append(command.Flags, flag+"="+value)
		}
	}
	without := slices.DeleteFunc(slices.Clone(c.without), func(kind vary.Kind) bool { return kind == vary.SplitWrite })
	if len(without) == len(c.without) {
		command.Flags = append(command.Flags, "-strict")
	}
	add("-with", vary.Join(c.with))
	add("-without", vary.Join(without))
	if c.shrunk != nil {
		add("-shrunk", c.shrunk.String())
	}
	add("-shuffle", c.shuffle)
	add("-skip", skip)
	for _, name := range c.omit {
		add("-omit", name)
	}
	command.Package = p.Path
	if dir, err := filepath.Rel(r.Dir, p.Dir); err == nil && filepath.IsLocal(dir) {
		command.Package = strings.TrimSuffix("./"+dir, "/.")
	}
	return command.String()
}
