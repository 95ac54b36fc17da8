package generator

import (
	"errors"
	"fmt"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/config/preset"
	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/internal/generator/vet"
	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/text/spelling"
	"github.com/distkit/dist/requirement"
)

// A projectConfig is the distributed.toml that holds for a package.
type projectConfig struct {
	file   string         // absolute; "" if there is none
	config *config.Config // nil if what it says cannot be told from what the environment says
}

// configOf finds the configuration of p by walking up to the module's root. The
// environment is left aside: generated files are the same for everyone.
func (g *generation) configOf(p *packages.Package) *projectConfig {
	dir := packageDir(p)
	c := &projectConfig{file: findConfig(dir, p)}
	cfg, err := config.Load(dir, config.Presets(preset.Names()...))
	var problems config.Errors
	switch {
	case errors.As(err, &problems):
		g.errors.addConfig(problems)
	case err != nil:
		g.errors.add(token.Position{Filename: c.file}, err.Error())
	case filepath.Clean(cfg.File) == filepath.Clean(c.file):
		c.config = cfg
	}
	return c
}

// addConfig leaves out what the environment is to blame for.
func (l *errorList) addConfig(problems config.Errors) {
	for _, e := range problems {
		if e.Env == "" {
			l.add(token.Position{Filename: e.Path, Line: e.Line, Column: e.Column}, problem(e))
		}
	}
}

// warn finds what is probably wrong with the configuration, by the tests of all packages that
// it holds for. The first of these packages gets the warnings.
func (g *generation) warn() {
	tests := make(map[string][]requirement.Requirement) // by file
	for _, p := range g.packages {
		for _, t := range p.Tests {
			if p.config != nil {
				tests[p.config.File] = append(tests[p.config.File], t.Requirement)
			}
		}
	}
	for _, p := range g.packages {
		if p.config != nil {
			var found errorList
			found.addConfig(p.config.MisspeltGroups(tests[p.config.File]))
			p.Warnings, _ = found.list(g.dir).(Errors)
			delete(tests, p.config.File)
		}
	}
}

// problem is an error's text without the position it would begin with.
func problem(e *config.Error) string {
	if e.Remedy == "" {
		return e.Problem
	}
	return e.Problem + "; " + e.Remedy
}

// findConfig walks up from dir to the root of p's module.
func findConfig(dir string, p *packages.Package) string {
	root := dir
	if p.Module != nil {
		root = filepath.Clean(p.Module.Dir)
	}
	for {
		file := filepath.Join(dir, config.FileName)
		if info, err := os.Stat(file); err == nil && !info.IsDir() {
			return file
		}
		parent := filepath.Dir(dir)
		if dir == root || dir == parent {
			return ""
		}
		dir = parent
	}
}

// planPath returns the file as a plan of the package in dir names it.
func (c *projectConfig) planPath(dir string) string {
	if c.file == "" {
		return ""
	}
	rel, err := filepath.Rel(dir, c.file)
	if err != nil {
		return ""
	}
	return filepath.ToSlash(rel)
}

// check reports the requirements that the configuration rules out wherever the
// tests run. What only this environment or this machine rules out is for the
// runtime to say.
func (c *projectConfig) check(fset *token.FileSet, tests []vet.Test, errs *errorList) {
	if c.config == nil {
		return
	}
	for i := range tests {
		t := &tests[i]
		if msg := c.excess(t); msg != "" {
			errs.add(fset.Position(t.Pos), msg)
		}
		for _, name := range needs.Programs(t.Requirement) {
			if msg := c.cannotSimulate(t, name); msg != "" {
				errs.add(fset.Position(t.Pos), msg)
			}
			if msg := c.unknownProgram(t, name); msg != "" {
				errs.add(fset.Position(t.Pos), msg)
			}
		}
	}
}

// excess says that a test needs more nodes than there may be; "" if it does not.
func (c *projectConfig) excess(t *vet.Test) string {
	const key = "cluster.max_nodes"
	source := c.config.Source(key)
	if strings.HasPrefix(source, "DIST_") {
		return "" // in this environment only
	}
	if c.config.Attach[t.Requirement.Program] != nil {
		return "" // it bounds what is started
	}
	limit := c.config.Cluster.MaxNodes
	_, least, _ := c.config.Size(t.Requirement)
	if least <= limit {
		return ""
	}
	if source == "default" {
		source = "by default; " + config.FileName + " may say more"
	}
	return fmt.Sprintf("%s needs %d nodes, but max_nodes is %d (%s)", t.Name, least, limit, source)
}

// unknownProgram says that a test names a program that nobody defined; "" if it
// does not.
func (c *projectConfig) unknownProgram(t *vet.Test, name string) string {
	if c.config.Knows(name) {
		return ""
	}
	known := slices.Concat(slices.Collect(maps.Keys(c.config.Programs)), slices.Collect(maps.Keys(c.config.Attach)))
	known = slices.DeleteFunc(known, func(name string) bool { return c.config.Source("program."+name) == preset.Source })
	slices.Sort(known)
	switch near := spelling.Nearest(name, slices.Concat(known, preset.Names())); {
	case near != "" && !slices.Contains(known, near):
		return fmt.Sprintf("%s needs the program %q, which is not defined: did you mean the preset %q?", t.Name, name, near)
	case c.file == "":
		return fmt.Sprintf("%s needs the program %q, but there is no %s to define it", t.Name, name, config.FileName)
	case len(known) == 0:
		return fmt.Sprintf("%s needs the program %q, but %s defines none: add [program.%[2]s]", t.Name, name, config.FileName)
	}
	return fmt.Sprintf("%s needs the program %q, but %s defines only %s", t.Name, name, config.FileName, strings.Join(known, ", "))
}

// cannotSimulate explains why a simulated test cannot use the named program. It returns "" if the test can.
func (c *projectConfig) cannotSimulate(t *vet.Test, name string) string {
	if r := t.Requirement; !r.Simulate && !r.SimulateOnly && !needs.Embeds(r) {
		return ""
	}
	if c.config.Attach[name] != nil {
		return fmt.Sprintf("%s: cluster %s cannot be simulated, because it is attached: use a program that is built from a Go package, or remove the word simulate", t.Name, name)
	}
	// An override applies to this environment only, so the test reports its effect when it runs.
	overridden := slices.ContainsFunc(c.config.Settings(), func(s config.Setting) bool {
		return strings.HasPrefix(s.Key, "program."+name+".") && s.Source == s.Env
	})
	if p := c.config.Programs[name]; p != nil && !overridden {
		if err := support.Program(p); err != nil {
			return fmt.Sprintf("%s: %v, or remove the word simulate", t.Name, err)
		}
	}
	return ""
}
