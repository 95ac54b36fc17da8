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

// A recipe is all that tells a trial from the others of its package. Each field is a flag of the replay command, or follows from those.
type recipe struct {
	sim.Selection
	top     string // the only test that the Selection has; "" if it has several
	seed    uint64
	with    []vary.Kind // the rare variations
	without []vary.Kind
	shrunk  *vary.Shrunk // nil for all that the seed draws
	shuffle string       // the number for -shuffle; "" for the order of the source
}

func (c recipe) trial() sim.PlainTrial {
	t := sim.NewPlainTrial(c.seed, c.with, c.without)
	if c.shrunk != nil {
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

// lacking returns the recipe with one more thing switched off.
func (c recipe) lacking(kind vary.Kind) recipe {
	c.without = append(slices.Clip(c.without), kind)
	return c
}

// omitting returns the recipe without some more tests or subtests.
func (c recipe) omitting(names []string) recipe {
	if len(names) > 0 && c.Skip != "" {
		c.Skip += "|"
	}
	c.Skip += patternOf(names)
	return c
}

// patternOf returns a value of -run or -skip that matches some tests or subtests. Siblings share one expression, since package
// testing remembers only the last that it has compiled.
func patternOf(names []string) string {
	var parents []string
	children := make(map[string][]string)
	for _, name := range names {
		i := strings.LastIndexByte(name, '/') + 1
		parent := name[:i]
		if children[parent] == nil {
			parents = append(parents, parent)
		}
		children[parent] = append(children[parent], regexp.QuoteMeta(name[i:]))
	}
	var alternatives []string
	for _, parent := range parents {
		pattern := "^" + children[parent][0] + "$"
		if len(children[parent]) > 1 {
			pattern = "^(" + strings.Join(children[parent], "|") + ")$"
		}
		if parent != "" {
			pattern = rerun.Pattern(strings.TrimSuffix(parent, "/")) + "/" + pattern
		}
		alternatives = append(alternatives, pattern)
	}
	return strings.Join(alternatives, "|")
}

// runPattern returns the value of -run for some tests or subtests. A top-level test has only the subtests that the user has selected.
func (r *run) runPattern(names []string) string {
	if !strings.Contains(r.Selection.Run, "/") {
		return patternOf(names)
	}
	var alternatives []string
	for _, name := range names {
		pattern := rerun.Pattern(name)
		if name == transcript.Top(name) {
			pattern, _ = r.Selection.Only(name)
		}
		alternatives = append(alternatives, pattern)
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
	return sim.Launch{Dir: p.Dir, Args: slices.Concat([]string{"-test.paniconexit0"}, args, r.Args), Env: r.testEnv(p.Dir)}
}

func (r *run) testEnv(dir string) []string {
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
	if len(c.with) > 0 {
		command.Flags = append(command.Flags, "-with="+vary.Join(c.with))
	}
	if len(c.without) > 0 {
		command.Flags = append(command.Flags, "-without="+vary.Join(c.without))
	}
	if c.shrunk != nil {
		command.Flags = append(command.Flags, "-shrunk="+c.shrunk.String())
	}
	if c.shuffle != "" {
		command.Flags = append(command.Flags, "-shuffle="+c.shuffle)
	}
	if skip != "" {
		command.Flags = append(command.Flags, "-skip", skip)
	}
	command.Package = p.Path
	if dir, err := filepath.Rel(r.Dir, p.Dir); err == nil && filepath.IsLocal(dir) {
		command.Package = strings.TrimSuffix("./"+dir, "/.")
	}
	return command.String()
}
