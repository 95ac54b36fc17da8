package main

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"
)

// keyVersion is part of every key. The runner's sources are not, so raise it if a change to them can alter a verdict.
const keyVersion = 1

// A world is what the verdicts of the steps depend on, at one moment.
type world struct {
	files    snapshot
	machine  string
	programs map[string]string // see describeProgram
	date     string
}

func (t *table) observe() (*world, error) {
	w := &world{programs: make(map[string]string), date: time.Now().UTC().Format(time.DateOnly)}
	for _, tool := range t.Tools {
		for _, name := range tool.Programs {
			w.programs[name] = describeProgram(name)
		}
	}
	var err error
	if w.files, err = takeSnapshot(); err != nil {
		return nil, err
	}
	w.machine, err = describeMachine()
	return w, err
}

// environment returns the variables of a step. Of two with one name, the later one counts.
func (r *runner) environment(s *step) []string {
	return slices.Concat(os.Environ(), s.tier.env, []string{"CHECK_BUDGET=" + r.budget})
}

// key returns a hash of all that the verdict of a step depends on. It does not depend on where the checkout is.
func (r *runner) key(s *step, w *world) string {
	hash := sha256.New()
	add := func(fields ...string) { fmt.Fprintf(hash, "%q\n", fields) }
	add(fmt.Sprint(keyVersion, r.strict), r.budget, s.name, s.command, w.machine)
	add(s.tier.env...)
	if s.daily {
		add(w.date)
	}
	for _, tool := range s.tools {
		for _, name := range r.table.Tools[tool].Programs {
			add(name, w.programs[name])
		}
	}
	variables := make(map[string]string)
	for _, variable := range r.environment(s) {
		if name, value, _ := strings.Cut(variable, "="); r.table.Variables.match(name) {
			variables[name] = value
		}
	}
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		add(name, variables[name])
	}
	for _, name := range w.files.paths() {
		if r.table.dependsOn(s, name) || r.strict && name == skipsFile {
			add(name, w.files[name].contents)
		}
	}
	return fmt.Sprintf("%x", hash.Sum(nil))
}
