package simbuild

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"time"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/text/lazy"
)

// This file builds simulations of the tests of any module, for distkit simulate. The module is built as it is, with its own go.mod,
// go.work and vendor directory. For tests that do not import dist, the simulator is compiled as a module of its own, and only the
// linker sees both.

// A Suite describes such a build.
type Suite struct {
	Patterns  []string          // of the packages, as for go test
	Tool      map[string][]byte // see Simulation
	Simulator map[string][]byte // the module of the simulator
	Machine   string            // the import path of its root package
	Import    string            // see Simulation; for the tests that import dist
	Debug     bool              // see Simulation
	Dir       string            // where the executables are written

	// Supports returns an error for a system or a version of Go that cannot be simulated.
	Supports func(goos, goarch, goVersion string) error

	// IsCached is called once for each package, in their order, when they have been listed, even if none can be simulated. A package
	// for which it returns true is not built.
	IsCached func(*SuitePackage) bool
	// OnBuilt is called as soon as a package has its Executable, while others are still being built. Only its Key may change after
	// that. The calls do not overlap.
	OnBuilt func(*SuitePackage)
}

// A SuitePackage is a package that the patterns of a Suite match.
type SuitePackage struct {
	Path, Dir string
	HasTests  bool
	Tests     []string // the tests, fuzz tests and examples that go test passes to its TestMain
	HasMain   bool     // that is the package's own
	UsesDist  bool     // its tests import dist, so they are built with the simulator of that module
	GoVersion string   // that builds it
	GOARCH    string

	// Key is a hash of all that decides Executable. It is "" if that cannot be known without building, or if a source
	// has changed during the build.
	Key string

	Executable string // "" if it was not built
	Err        error  // why it was not, although it has tests and is not cached: a NotSimulable, or as for [Build]

	// CgoPackage is a package of the tests that uses cgo, which the simulated build switches off; "" if there is none.
	CgoPackage string

	needsCgo error // its Err if it does not build without cgo; nil if it uses none

	root *gobuild.Package
	// All that the package and its tests are built from, apart from the standard library. simulated is nil unless the simulated
	// build may have packages or files that the real one lacks.
	real, simulated []*gobuild.Package
}

// simulatorVariable names a file with the archives of the simulator. See toolexec in package toolchain.
const simulatorVariable = "DISTKIT_SIMULATOR"

// A suiteBuild is one call of BuildSuite.
type suiteBuild struct {
	Suite
	user    *gobuild.Builder // with the flags and the environment of a real build
	env     *gobuild.GoEnv
	sources *sourceReader
	imports goflags.Overlay // the user's overlay, and the files that add Import; nil if no package needs those
}

// BuildSuite builds the simulated test binaries of some packages. The error is that of Supports, or a [NotSimulable] if none could
// ever be built, and otherwise as for [Build]. What concerns only some packages is in their Err.
func BuildSuite(ctx context.Context, suite Suite, o gobuild.Options) ([]*SuitePackage, error) {
	b := &gobuild.Builder{Program: &config.Program{Name: "simulated.test"}, Options: &o}
	var err error
	if b.Go, err = gobuild.LookPath("go", o.Dir, o.Environ()); err != nil {
		return nil, NotSimulable("the go command is not in PATH: install Go")
	}
	if err := b.ResolveFlags(ctx); err != nil {
		return nil, err
	}
	o.Env = append(o.Environ(), "GOTMPDIR="+suite.Dir) // so a go command that is killed leaves nothing elsewhere
	if o.Flags.Args, err = b.WithOverlay(filepath.Join(suite.Dir, "overlay.json")); err != nil {
		return nil, err
	}
	s := &suiteBuild{Suite: suite, user: b}
	packages, err := s.list(ctx)
	if err != nil {
		return nil, err
	}
	limit := s.prepare(ctx, packages)
	stale := filter(packages, func(p *SuitePackage) bool { return !s.IsCached(p) })
	if limit != nil {
		return nil, limit
	}
	if err := s.compile(ctx, filter(stale, func(p *SuitePackage) bool { return p.HasTests && p.Err == nil })); err != nil {
		return nil, err
	}
	s.clearOutdatedKeys(stale)
	return packages, nil
}

// prepare finds out what the simulated builds of some packages consist of, and sets their keys.
func (s *suiteBuild) prepare(ctx context.Context, packages []*SuitePackage) error {
	if err := s.Supports(s.env.GOOS, s.env.GOARCH, s.env.Version); err != nil {
		return err
	}
	if err := checkSimulable(s.user.Options.Flags); err != nil {
		return err
	}
	s.sources = newSourceReader(s.user.Overlay)
	if err := s.addImports(packages); err != nil {
		return err
	}
	if err := s.listSimulated(ctx, filter(packages, s.mayHaveMoreSources)); err != nil {
		return err
	}
	s.setKeys(packages)
	return nil
}

func filter(packages []*SuitePackage, keep func(*SuitePackage) bool) []*SuitePackage {
	return slices.DeleteFunc(slices.Clone(packages), func(p *SuitePackage) bool { return !keep(p) })
}

// forSimulation returns a copy of the user's build that may add imports.
func (s *suiteBuild) forSimulation() *gobuild.Builder {
	b := s.user.Fork()
	if goflags.Value(b.Options.Flags.Args, "mod") == "mod" { // only what go test needs may change go.mod
		b.Options.Flags.Args = append(goflags.Without(b.Options.Flags.Args, "mod"), "-mod=readonly")
	}
	return b
}

// compile sets the Executable or the Err of each package.
func (s *suiteBuild) compile(ctx context.Context, packages []*SuitePackage) error {
	if len(packages) == 0 {
		return nil
	}
	b := s.forSimulation()
	if !b.IsOpaque() && len(b.Overlay) == 0 {
		b.Toolchain = s.env.Text
	}
	b.Options.Flags.Args = withDebugInfo(goflags.Without(b.Options.Flags.Args, "buildmode"), s.Debug)
	if err := editToolchain(ctx, b, s.env, s.Tool); err != nil {
		return err
	}
	withDist := filter(packages, func(p *SuitePackage) bool { return p.UsesDist })
	others := filter(packages, func(p *SuitePackage) bool { return !p.UsesDist })
	importcfg := filepath.Join(s.Dir, "simulator.importcfg")
	if len(others) > 0 {
		archives, err := b.CompileModule(ctx, s.env, "simulator", s.Simulator, s.Machine)
		if err != nil {
			return err
		}
		if err := os.WriteFile(importcfg, archives, 0o600); err != nil {
			return b.Fail("list the archives of the simulator", err)
		}
	}
	selected := defaultSites(packages)
	b.Program.Instrument = slices.Sorted(maps.Keys(selected))
	roots := []string{"-test", "--"}
	for _, p := range packages {
		roots = append(roots, p.Path)
	}
	sites, err := b.Instrument(ctx, s.env, selected, s.Dir, roots)
	if err != nil {
		return err
	}

	alone := b.Fork()
	alone.Options.Flags.Env = append(alone.Options.Flags.Env, simulatorVariable+"="+importcfg)
	if err := s.linkPreferring(ctx, alone, others, sites); err != nil || len(withDist) == 0 {
		return err
	}
	if err := s.useImports(b); err != nil {
		return err
	}
	return s.linkPreferring(ctx, b, withDist, sites)
}

// defaultSites selects the packages of the main module that some tests are built from.
func defaultSites(packages []*SuitePackage) gobuild.Instrumentation {
	selected := make(gobuild.Instrumentation)
	for _, p := range packages {
		for _, pkg := range slices.Concat(p.real, p.simulated) {
			if getsDefaultSites(pkg) && selected[pkg.Path()] == nil {
				selected[pkg.Path()] = []*gobuild.Package{pkg}
			}
		}
	}
	return selected
}

// linkPreferring builds test binaries with sites if it can. The user has not asked for those, so they must not be in the way.
func (s Suite) linkPreferring(ctx context.Context, b *gobuild.Builder, packages []*SuitePackage, sites []string) error {
	if err := s.link(ctx, b, packages, sites); err != nil {
		return err
	}
	return s.link(ctx, b, filter(packages, func(p *SuitePackage) bool { return p.Err != nil && p.needsCgo == nil }), nil)
}

// link builds the test binaries of some packages, with some more flags. It returns an error, and not only sets an Err, if the
// machine is at fault: another try with fewer flags might succeed, and the simulation would silently be weaker.
func (s Suite) link(ctx context.Context, b *gobuild.Builder, packages []*SuitePackage, flags []string) error {
	flags = slices.Concat(b.Options.Flags.Args, b.CoverFlags(), flags)
	for len(packages) > 0 {
		var batch map[string]*SuitePackage
		batch, packages = distinctBinaries(packages)
		dir, err := os.MkdirTemp(s.Dir, "bin-")
		if err == nil {
			err = os.Chmod(dir, 0o700) // into a directory with the setgid bit, the go command would copy instead of renaming
		}
		if err != nil {
			return b.Fail("create a directory for the test binaries", err)
		}
		args := slices.Concat([]string{"test", "-c", "-vet=off", "-o", dir + string(filepath.Separator)}, flags)
		for _, p := range batch {
			args = append(args, p.Path)
		}
		out, err := s.runLinker(b.Command(ctx, args...), dir, batch)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || !exit.Exited() || infra.Remedy(string(out)) != "") {
			return b.BuildError(gobuild.Lines(out), err)
		}
		var failed []string
		for name, p := range batch {
			if p.Err = p.needsCgo; p.Err != nil {
				continue
			}
			p.Err = b.CompileError(gobuild.Lines(out), errors.Join(err, fmt.Errorf("go test -c has not written %s", name)))
			failed = append(failed, p.Path)
		}
		if failed != nil {
			if err := b.CheckGoCache(ctx, slices.Concat([]string{"-test"}, flags, failed)...); err != nil {
				return err
			}
		}
	}
	return nil
}

// runLinker runs a go test -c, and returns its output. That renames each binary into a directory when it is complete, and tells
// nobody. So runLinker watches the directory, passes each package on that has its binary, and removes it from the batch.
func (s Suite) runLinker(cmd *exec.Cmd, dir string, batch map[string]*SuitePackage) (out []byte, err error) {
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		out, err = cmd.CombinedOutput()
	}()
	for isRunning := true; isRunning; {
		select {
		case <-ended:
			isRunning = false
		case <-time.After(50 * time.Millisecond):
		}
		written, _ := os.ReadDir(dir) // an error shows as a missing binary
		for _, file := range written {
			if p := batch[file.Name()]; p != nil {
				delete(batch, file.Name())
				p.Executable, p.Err = filepath.Join(dir, file.Name()), nil
				s.OnBuilt(p)
			}
		}
	}
	return out, err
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
