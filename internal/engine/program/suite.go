package program

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/trouble"
	"github.com/distkit/dist/internal/text/lazy"
)

// This file builds simulations of the tests of packages that do not import dist. Their module is built as it is, with its own go.mod,
// go.work and vendor directory. The simulator is compiled as a module of its own, and only the linker sees both.

// A Suite describes such a build.
type Suite struct {
	Patterns  []string          // of the packages, as for go test
	Tool      map[string][]byte // see Simulation
	Simulator map[string][]byte // the module of the simulator
	Machine   string            // the import path of its root package
	Debug     bool              // see Simulation
	Dir       string            // where the executables are written

	// Supports returns an error for a system or a version of Go that cannot be simulated.
	Supports func(goos, goarch, goVersion string) error
}

// A SuitePackage is a package that the patterns of a Suite match.
type SuitePackage struct {
	Path, Dir string
	HasTests  bool
	Tests     []string // the tests, fuzz tests and examples that go test passes to its TestMain
	UsesDist  bool     // its tests import dist, so they cannot have another version of the simulator

	Executable string // "" if it was not built
	GoVersion  string // that has built it
	Err        error  // why it was not, although it has tests that do not use dist: a NotSimulable, or as for [Build]

	withSites []*listed
}

// simulatorVariable names a file with the archives of the simulator. See toolexec in package toolchain.
const simulatorVariable = "DISTKIT_SIMULATOR"

// BuildSuite builds the simulated test binaries of some packages. The error is a [NotSimulable] if none could ever be built, and
// otherwise as for [Build]. What concerns only some packages is in their Err.
func BuildSuite(ctx context.Context, s Suite, o Options) ([]*SuitePackage, error) {
	b := &build{p: &config.Program{Name: "simulated.test"}, o: &o}
	var err error
	if b.gob, err = lookPath("go", o.Dir, o.env()); err != nil {
		return nil, NotSimulable("the go command is not in PATH: install Go")
	}
	if err := b.resolveFlags(ctx); err != nil {
		return nil, err
	}
	if err := checkSimulable(o.Flags); err != nil {
		return nil, err
	}
	env, err := b.environment(ctx)
	if err != nil {
		return nil, b.buildError(said(err), err)
	}
	if err := s.Supports(env.goos, env.goarch, env.version); err != nil {
		return nil, NotSimulable(err.Error())
	}
	o.Env = append(o.env(), "GOTMPDIR="+s.Dir) // so a go command that is killed leaves nothing elsewhere
	if o.Flags.Args, err = b.withOverlay(filepath.Join(s.Dir, "overlay.json")); err != nil {
		return nil, err
	}
	packages, err := b.listSuite(ctx, s.Patterns)
	if err != nil {
		return nil, err
	}
	simulable := slices.DeleteFunc(slices.Clone(packages), func(p *SuitePackage) bool { return !p.HasTests || p.UsesDist || p.Err != nil })
	if len(simulable) == 0 {
		return packages, nil
	}
	return packages, s.compile(ctx, b, env, simulable)
}

// listSuite returns the packages that some patterns match, in the order of go test.
func (b *build) listSuite(ctx context.Context, patterns []string) ([]*SuitePackage, error) {
	const fields = "-json=Dir,ImportPath,Name,Standard,DepOnly,ForTest,Match,Error,Module,Imports,GoFiles,CgoFiles"
	out, err := b.command(ctx, slices.Concat([]string{"list", "-e", "-deps", "-test", fields}, listArgs(b.o.Flags.Args), []string{"--"}, patterns)...).Output()
	if err != nil {
		return nil, b.buildError(said(err), err)
	}
	graph := make(map[string]*listed)
	var roots []*listed
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		p := new(listed)
		if err := decoder.Decode(p); err != nil {
			return nil, b.fail("list the packages", err)
		}
		graph[p.ImportPath] = p
		if p.Match != nil && p.ForTest == "" {
			roots = append(roots, p)
		}
	}
	slices.SortFunc(roots, func(a, b *listed) int { return strings.Compare(a.ImportPath, b.ImportPath) })
	var packages []*SuitePackage
	for _, root := range roots {
		if root.ImportPath == "command-line-arguments" {
			return nil, NotSimulable("files cannot be simulated by themselves: name their package, and select tests with -run")
		}
		packages = append(packages, suitePackage(root, graph))
	}
	return packages, nil
}

// suitePackage describes a package by all that its tests import.
func suitePackage(root *listed, graph map[string]*listed) *SuitePackage {
	p := &SuitePackage{Path: root.ImportPath, Dir: root.Dir}
	tests := graph[root.ImportPath+".test"]
	if tests != nil {
		p.HasTests, p.Tests = true, testsOf(tests)
	}
	if root.Error != nil {
		p.HasTests, p.Err = true, NotSimulable(root.Error.Err) // go test explains that better
	}
	seen := make(map[*listed]bool)
	var visit func(*listed)
	visit = func(pkg *listed) {
		if pkg == nil || pkg.Standard || seen[pkg] {
			return
		}
		seen[pkg] = true
		p.UsesDist = p.UsesDist || pkg.isDist()
		if err := pkg.checkCgo(); err != nil {
			p.Err = err
		}
		if pkg.getsDefaultSites() && pkg != tests {
			p.withSites = append(p.withSites, pkg)
		}
		for _, imported := range pkg.Imports {
			visit(graph[imported])
		}
	}
	visit(tests)
	return p
}

// tableRow matches a row in the tables of the main file that go test generates.
var tableRow = lazy.Regexp(`(?m)^\s*\{"((?:Test|Fuzz|Example)[^"]*)", _x?test\.`)

// testsOf reads the names of tests from their main package. go list writes no file for tests that it cannot parse.
func testsOf(main *listed) (names []string) {
	for _, name := range main.GoFiles {
		source, _ := os.ReadFile(name)
		for _, row := range tableRow().FindAllSubmatch(source, -1) {
			names = append(names, string(row[1]))
		}
	}
	return names
}

// compile sets the Executable or the Err of each package.
func (s Suite) compile(ctx context.Context, b *build, env *goEnv, packages []*SuitePackage) error {
	if !b.isOpaque() && len(b.overlay) == 0 {
		b.toolchain = env.text
	}
	flags := &b.o.Flags
	flags.Args = withDebugInfo(goflags.Without(flags.Args, "buildmode"), s.Debug)
	if err := b.editToolchain(ctx, env, s.Tool); err != nil {
		return err
	}
	archives, err := b.compileModule(ctx, env, "simulator", s.Simulator, s.Machine)
	if err != nil {
		return err
	}
	importcfg := filepath.Join(s.Dir, "simulator.importcfg")
	if err := os.WriteFile(importcfg, archives, 0o600); err != nil {
		return b.fail("list the archives of the simulator", err)
	}
	flags.Env = append(flags.Env, simulatorVariable+"="+importcfg)

	selected := make(instrumentation)
	for _, p := range packages {
		p.GoVersion = env.version
		for _, pkg := range p.withSites {
			if selected[pkg.path()] == nil {
				selected[pkg.path()] = []*listed{pkg}
				b.p.Instrument = append(b.p.Instrument, pkg.path())
			}
		}
	}
	sites, err := b.instrument(ctx, env, selected, s.Dir)
	if err != nil {
		return err
	}
	if err := s.link(ctx, b, packages, sites); err != nil {
		return err
	}
	// The user has not asked for sites, so they must not be in the way.
	return s.link(ctx, b, slices.DeleteFunc(packages, func(p *SuitePackage) bool { return p.Err == nil }), nil)
}

// link builds the test binaries of some packages, with some more flags. It returns an error, and not only sets an Err, if the
// machine is at fault: another try with fewer flags might succeed, and the simulation would silently be weaker.
func (s Suite) link(ctx context.Context, b *build, packages []*SuitePackage, flags []string) error {
	flags = slices.Concat(b.o.Flags.Args, b.coverFlags(), flags)
	for len(packages) > 0 {
		var batch map[string]*SuitePackage
		batch, packages = distinctBinaries(packages)
		dir, err := os.MkdirTemp(s.Dir, "bin-")
		if err != nil {
			return b.fail("create a directory for the test binaries", err)
		}
		args := slices.Concat([]string{"test", "-c", "-vet=off", "-o", dir + string(filepath.Separator)}, flags)
		for _, p := range batch {
			args = append(args, p.Path)
		}
		out, err := b.command(ctx, args...).CombinedOutput()
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || !exit.Exited() || trouble.Remedy(string(out)) != "") {
			return b.buildError(lines(out), err)
		}
		var failed []string
		for name, p := range batch {
			if p.Executable, p.Err = existing(dir, name), nil; p.Executable == "" {
				p.Err = b.compileError(lines(out), errors.Join(err, fmt.Errorf("go test -c has not written %s", name)))
				failed = append(failed, p.Path)
			}
		}
		if failed != nil {
			if err := b.checkGoCache(ctx, slices.Concat([]string{"-test"}, flags, failed)...); err != nil {
				return err
			}
		}
	}
	return nil
}

// distinctBinaries returns as many packages as one go test -c can build, by the names of their binaries, and the others.
func distinctBinaries(packages []*SuitePackage) (batch map[string]*SuitePackage, others []*SuitePackage) {
	batch = make(map[string]*SuitePackage)
	for _, p := range packages {
		if name := binaryName(p.Path); batch[name] == nil {
			batch[name] = p
		} else {
			others = append(others, p)
		}
	}
	return batch, others
}

// binaryName returns the name that go test -c gives the binary of a package: "kv.test" for "example.com/kv/v2".
func binaryName(pkg string) string {
	dir, name := path.Split(pkg)
	if dir != "" && majorVersion().MatchString(name) {
		name = path.Base(dir)
	}
	return name + ".test"
}

var majorVersion = lazy.Regexp(`^v([2-9]|[1-9][0-9]+)$`)
