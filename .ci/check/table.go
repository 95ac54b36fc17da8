package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
)

const tableFile = ".ci/steps.toml"

// A tier is a class of steps. All steps of one tier end before those of the next begin.
type tier struct {
	name    string
	nightly bool     // .ci/nightly runs it, and .ci/run does not
	byName  bool     // it runs only if it is selected
	always  bool     // its steps are never remembered
	lanes   int      // how many of its steps run at once
	env     []string // overrides the caller's, so that all callers get the same verdicts and share them
}

var (
	lintTier = &tier{name: "lint", lanes: 1, env: slices.Concat(withCI, []string{"GOGC=400"})}
	testTier = &tier{name: "test", lanes: 1, always: true, env: slices.Concat(withCI, []string{"DISTKIT_TEST_EXTENDED="})}
	// These tests often wait, for elections or for a daemon.
	slowTier       = &tier{name: "slow", lanes: 2, env: withCI}
	hostedTier     = &tier{name: "hosted", lanes: 1, byName: true, env: withoutCI}
	gateTier       = &tier{name: "gate", lanes: 1, nightly: true, env: withoutCI}
	experimentTier = &tier{name: "experiment", lanes: 1, nightly: true, env: withoutCI}

	tiers = []*tier{lintTier, testTier, slowTier, hostedTier, gateTier, experimentTier}

	// dist allows fewer nodes under CI, and waits longer.
	withCI    = []string{"CI=true", "GITHUB_ACTIONS=", "DISTKIT_TEST_EXTENDED=1"}
	withoutCI = []string{"CI=", "GITHUB_ACTIONS=", "DISTKIT_TEST_EXTENDED=1"}
)

// A table is the contents of .ci/steps.toml, whose header describes the keys.
type table struct {
	Variables patterns
	Common    patterns
	Unowned   patterns
	Areas     map[string][]string
	Tools     map[string]tool

	Lint, Test, Slow, Hosted, Gate, Experiment []row

	steps []*step // by tier
}

// A tool is a group of programs that steps use, and that are not part of the checkout.
type tool struct {
	Programs []string
	Debian   []string
}

// baseTool is the tool that all steps use.
const baseTool = "base"

// A row of the table stands for one step, or for one for each element of Each.
type row struct {
	Name   string
	Also   string
	Each   []string
	Inputs []string
	Tools  []string
	Daily  bool
	Run    string
}

func (r row) validate() error {
	hasEach := len(r.Each) > 0
	switch {
	case r.Name == "" || strings.TrimSpace(r.Run) == "":
		return errors.New("it needs a name and a command")
	case strings.Contains(r.Name, "{each}") != hasEach, strings.Contains(r.Run, "{each}") && !hasEach:
		return errors.New("values in the key each need {each} in the name, and {each} needs values")
	case r.Inputs != nil && len(r.Inputs) == 0:
		return errors.New("it has an empty list of inputs; without the key, it depends on the whole checkout")
	}
	return nil
}

// A step is a check that has a verdict of its own.
type step struct {
	name    string
	tier    *tier
	jobs    []string
	command string
	inputs  *inputs // nil for the whole checkout
	tools   []string
	daily   bool
}

// readTable reads a table, and fails if it refers to something that it does not define.
func readTable(file string) (*table, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	t := new(table)
	err = toml.NewDecoder(bytes.NewReader(text)).DisallowUnknownFields().Decode(t)
	if at, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, _ := at.Position()
		return nil, fmt.Errorf("%s:%d: %w %s", file, line, at, strings.Join(at.Key(), "."))
	}
	if err == nil {
		err = t.expand()
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return t, nil
}

func (t *table) expand() error {
	rows := map[*tier][]row{lintTier: t.Lint, testTier: t.Test, slowTier: t.Slow, hostedTier: t.Hosted, gateTier: t.Gate, experimentTier: t.Experiment}
	for _, tier := range tiers {
		for _, r := range rows[tier] {
			if err := r.validate(); err != nil {
				return fmt.Errorf("step %q: %w", r.Name, err)
			}
			if r.Each == nil {
				r.Each = []string{""}
			}
			for _, each := range r.Each {
				if err := t.add(tier, r, each); err != nil {
					return fmt.Errorf("step %q: %w", r.Name, err)
				}
			}
		}
	}
	return nil
}

func (t *table) add(tier *tier, r row, each string) error {
	fill := strings.NewReplacer("{each}", each).Replace
	s := &step{name: fill(r.Name), tier: tier, command: fill(r.Run), tools: append([]string{baseTool}, r.Tools...), daily: r.Daily}
	if slices.ContainsFunc(t.steps, func(other *step) bool { return other.name == s.name }) {
		return errors.New("another step has that name")
	}
	for _, name := range s.tools {
		if _, ok := t.Tools[name]; !ok {
			return fmt.Errorf("there is no [tools.%s]", name)
		}
	}
	if tier.nightly {
		s.jobs = []string{tier.name + "s"}
	} else {
		job, _, _ := strings.Cut(s.name, "/")
		s.jobs = []string{job}
	}
	if r.Also != "" {
		s.jobs = append(s.jobs, r.Also)
	}
	if r.Daily {
		s.inputs = new(inputs)
	} else if r.Inputs != nil {
		s.inputs = &inputs{named: namedPaths(s.command)}
		for _, input := range r.Inputs {
			if !strings.HasPrefix(input, "@") {
				s.inputs.listed = append(s.inputs.listed, fill(input))
				continue
			}
			area, err := t.resolve(input, nil)
			if err != nil {
				return err
			}
			s.inputs.areas = append(s.inputs.areas, area...)
		}
	}
	t.steps = append(t.steps, s)
	return nil
}

// resolve returns the patterns of the area that @name stands for, or else the pattern itself.
// within has the areas that are being resolved.
func (t *table) resolve(pattern string, within []string) (resolved patterns, err error) {
	name, isArea := strings.CutPrefix(pattern, "@")
	if !isArea {
		return patterns{pattern}, nil
	}
	area, ok := t.Areas[name]
	if !ok {
		return nil, fmt.Errorf("there is no area %q in [areas]", name)
	}
	if slices.Contains(within, name) {
		return nil, fmt.Errorf("the area %q contains itself", name)
	}
	for _, member := range area {
		more, err := t.resolve(member, append(within, name))
		if err != nil {
			return nil, err
		}
		resolved = append(resolved, more...)
	}
	return resolved, nil
}

// dependsOn reports whether a file of the checkout is an input of a step.
func (t *table) dependsOn(s *step, file string) bool {
	return s.inputs == nil || s.inputs.include(file) || t.Common.match(file)
}

// selected returns the steps of .ci/nightly or of .ci/run that any selector matches, or all if there is no selector.
// A selector is a job or else a regular expression for names. A step of a tier with byName needs its job or its whole name.
func (t *table) selected(nightly bool, selectors []string) ([]*step, error) {
	steps := filter(t.steps, func(s *step) bool { return s.tier.nightly == nightly })
	if len(selectors) == 0 {
		return filter(steps, func(s *step) bool { return !s.tier.byName }), nil
	}
	var chosen []*step
	for _, selector := range selectors {
		matches := filter(steps, func(s *step) bool { return slices.Contains(s.jobs, selector) })
		if len(matches) == 0 {
			pattern, err := regexp.Compile(selector)
			if err != nil {
				return nil, fmt.Errorf("select steps: %w", err)
			}
			matches = filter(steps, func(s *step) bool { return s.name == selector || !s.tier.byName && pattern.MatchString(s.name) })
		}
		if len(matches) == 0 {
			return nil, fmt.Errorf("no job or step matches %q; -list prints their names", selector)
		}
		chosen = append(chosen, matches...)
	}
	return filter(steps, func(s *step) bool { return slices.Contains(chosen, s) }), nil
}

// filter returns a new slice of the elements that keep accepts.
func filter[E any](list []E, keep func(E) bool) []E {
	return slices.DeleteFunc(slices.Clone(list), func(e E) bool { return !keep(e) })
}
