package gobuild

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/text/spelling"
	"github.com/distkit/dist/runtime/diagnostics"
)

// InstrumentKey changes with the code that instruments programs.
var InstrumentKey = sync.OnceValue(func() string { return ModuleKey(preempt.Module()) })

// ModuleKey returns a hash of the files of a module that dist carries as source.
func ModuleKey(files map[string][]byte) string {
	return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%s", files)))
}

// IsTestBinary reports whether the build is for its package's test binary. The name of a program has no dot.
func (b *Builder) IsTestBinary() bool { return strings.HasSuffix(b.Program.Name, ".test") }

// An Instrumentation is the packages of a program that get sites, by the pattern that selects them.
type Instrumentation map[string][]*Package

// SelectPackages applies the patterns of instrument to the packages that a program is linked from.
func (b *Builder) SelectPackages(packages []Package) (Instrumentation, error) {
	base := b.Options.Dir
	for _, p := range packages {
		if !p.DepOnly && p.Module != nil && p.Module.Version != "" { // a released program has no directory relative to distributed.toml
			base = p.Module.Dir
		}
	}
	selected := make(Instrumentation)
	for _, pattern := range b.Program.Instrument {
		for i := range packages {
			p := &packages[i]
			if !p.IsDist() && !p.vendoredBelow(pattern) && preempt.Matches(pattern, base, p.Path(), p.Dir) {
				selected[pattern] = append(selected[pattern], p)
			}
		}
		if selected[pattern] == nil {
			return nil, b.instrumentError(fmt.Sprintf("%q matches no package that is linked into the program, apart from dist and the standard library%s", pattern, suggest(pattern, base, packages)))
		}
	}
	return selected, nil
}

// suggest returns a clause with the pattern that a misspelled pattern probably means, or "".
func suggest(pattern, base string, packages []Package) string {
	stem, recursive := strings.CutSuffix(pattern, "/...")
	var candidates []string
	for _, p := range packages {
		rel, err := filepath.Rel(base, p.Dir)
		if err != nil || p.IsDist() {
			continue
		}
		for _, name := range []string{"./" + filepath.ToSlash(rel), p.Path(), p.Dir} {
			candidates = append(candidates, name)
			for i, r := range name {
				if recursive && r == '/' && i > 1 {
					candidates = append(candidates, name[:i])
				}
			}
		}
	}
	meant := spelling.Nearest(stem, candidates)
	if slices.Contains(candidates, "./"+stem) {
		meant = "./" + stem
	}
	if meant == "" || meant == stem {
		return ""
	}
	return fmt.Sprintf("; did you mean %q?", meant+pattern[len(stem):])
}

// Path returns the import path, without the name of a test binary that the package is compiled for.
func (p *Package) Path() string {
	path, _, _ := strings.Cut(p.ImportPath, " [")
	return path
}

// vendoredBelow reports whether a pattern of directories would reach the package only through a vendor
// directory, which "./..." leaves out.
func (p *Package) vendoredBelow(pattern string) bool {
	return (goflags.IsRelative(pattern) || filepath.IsAbs(pattern)) && p.Module != nil && !p.Module.Main && p.IsVendored()
}

// IsDist reports whether a package is part of dist's library, and not of a server that dist tests itself with.
func (p *Package) IsDist() bool {
	const dist = "github.com/distkit/dist"
	below := strings.TrimPrefix(p.Path(), dist)
	return p.Module != nil && p.Module.Path == dist && !strings.HasPrefix(below, "/bench/") && !strings.Contains(below, "/testdata/")
}

func (b *Builder) instrumentError(problem string) error {
	return &engine.Error{Failure: diagnostics.Failure{
		Phase: diagnostics.PhasePrepare, Code: diagnostics.ProgramInstrument, Op: "instrument program " + b.Program.Name,
		Name: b.Program.Name, Path: b.Program.Package, Dir: b.Options.Dir, Err: blame.BuildError{Err: errors.New("the pattern " + problem)},
	}}
}

// checkSites returns an error if a pattern has added no site to an executable.
func (b *Builder) checkSites(selected Instrumentation, executable string) error {
	sites, err := preempt.ReadSites(executable)
	if err != nil {
		return b.Fail("instrument program "+b.Program.Name, err)
	}
	has := make(map[string]bool)
	for _, s := range sites {
		has[s.Package] = true
	}
	for _, pattern := range b.Program.Instrument {
		if !slices.ContainsFunc(selected[pattern], func(p *Package) bool { return has[p.Path()] || p.Name == "main" && has["main"] }) {
			return b.instrumentError(fmt.Sprintf("%q matches no code with locks, atomics, channels or go statements that the program uses", pattern))
		}
	}
	return nil
}

// Instrument returns the flags with which the go command adds sites to the selected packages. The files that the flags name are
// in dir, or in the cache. roots are the arguments with which go list names what is built.
func (b *Builder) Instrument(ctx context.Context, env *GoEnv, selected Instrumentation, dir string, roots []string) (flags []string, err error) {
	if goflags.Value(b.Options.Flags.Args, "compiler") == "gccgo" || goflags.IsOn(b.Options.Flags.Args, "linkshared") {
		return nil, b.Refuse("instrument works with neither -compiler=gccgo nor -linkshared: remove the flag or the setting")
	}
	tools, toolexec, err := b.BuildTool(ctx, env, "toolexec", preempt.Module(), "./toolexec")
	if err != nil {
		return nil, err
	}
	archives, err := b.archives(ctx, tools, "./hook")
	if err != nil {
		return nil, err
	}
	importcfg := filepath.Join(dir, "importcfg")
	types, err := b.listTypes(ctx, env, roots)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(os.WriteFile(importcfg, archives, 0o600), os.WriteFile(importcfg+".types", types, 0o600)); err != nil {
		return nil, b.Fail("instrument program "+b.Program.Name, err)
	}
	if !filepath.IsAbs(goflags.Value(b.Options.Flags.Args, "pgo")) {
		flags = append(flags, "-pgo=off") // default.pgo would apply to the program's standard library, but not to the hook's
	}
	own := goflags.Split(goflags.Value(b.Options.Flags.Args, "toolexec"))
	flags = append(flags, "-toolexec="+goflags.Join(append([]string{toolexec, importcfg, strconv.Itoa(len(own))}, own...)))
	// The name of an archive in the build cache is a hash of its contents.
	marker := "-dist-instrument=" + InstrumentKey() + filepath.Base(strings.TrimSpace(string(archives)))
	for _, pattern := range b.Program.Instrument {
		for _, p := range selected[pattern] {
			// Of several -gcflags, only the last that matches counts.
			own := goflags.ForPackage(b.Options.Flags.Args, "gcflags", func(pattern string) bool { return b.Matches(pattern, p) })
			flags = append(flags, "-gcflags="+p.Path()+"="+own+" "+marker)
		}
	}
	return flags, nil
}

// listTypes returns the files with the types of some packages and their dependencies, in the form of an importcfg. It returns nil
// before Go 1.28, where go/importer can read the types from the compiler's own archives.
func (b *Builder) listTypes(ctx context.Context, env *GoEnv, roots []string) ([]byte, error) {
	var minor int
	if _, err := fmt.Sscanf(env.Version, "go1.%d", &minor); err == nil && minor < 28 {
		return nil, nil
	}
	args := slices.Concat([]string{"list", "-e", "-export", "-deps", importcfgFormat}, ListArgs(b.Options.Flags.Args), roots)
	types, err := b.Command(ctx, args...).Output()
	// In spite of -e it fails for a package with errors, but lists the others. The build itself reports those errors.
	exit, ok := errors.AsType[*exec.ExitError](err)
	isInCode := ok && exit.Exited() && len(types) > 0 && !slices.ContainsFunc(Stderr(err), machineLacks().MatchString) &&
		infra.Remedy(string(exit.Stderr)) == ""
	if err != nil && !isInCode {
		return nil, b.BuildError(Stderr(err), err)
	}
	return types, b.checkArchives(types) // a damaged file would silently cost sites
}
