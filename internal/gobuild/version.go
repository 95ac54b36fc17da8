package gobuild

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A version is the state of a package at the version that its program names: a version of a module, or a revision of the
// repository that distributed.toml is in.
type version struct {
	id     string   // changes if the version comes to mean other sources
	inputs []string // the Executable's inputs: the files that determine id

	// fetch writes the sources to an empty directory, or to sourceDir beside it. It returns the build for them, and lines that
	// describe that build in case it fails.
	fetch func(ctx context.Context, dir string) (at *Builder, how []string, err error)
}

func (b *Builder) version(ctx context.Context) (*version, error) {
	if path, _ := b.Program.Source(); strings.HasPrefix(path, ".") {
		return b.revision(ctx)
	}
	return &version{id: "replace " + strings.Join(b.Options.With, " "), fetch: b.getModule}, nil
}

// fetchEnv are variables of the go command that say where modules come from, and not what is in them. Changing them, as when
// going offline, does not cause a rebuild.
var fetchEnv = []string{"GOAUTH", "GOINSECURE", "GONOPROXY", "GONOSUMDB", "GOPRIVATE", "GOPROXY", "GOSUMDB", "GOVCS"}

// runVersion is like run, for a package that names a version. Its sources exist only while they are being built.
func (b *Builder) runVersion(ctx context.Context) (*Executable, error) {
	v, err := b.version(ctx)
	x := &Executable{Inputs: v.inputs}
	if err != nil {
		return x, err
	}
	dir, unlock, err := b.Lock(ctx)
	if err != nil {
		return x, err
	}
	defer unlock()
	pinned := b.in(dir, "", "off", "")
	env, err := pinned.Environment(ctx, fetchEnv...)
	if err != nil {
		return x, b.BuildError(Stderr(err), err)
	}
	// Only the overlay's files in the standard library apply to the build of a version.
	maps.DeleteFunc(b.Overlay, func(seen, _ string) bool { return !within(env.root, seen) })
	made := Sources{Env: env.Text + v.id + pinned.FlagState()}
	pinned.expire(dir)
	if readSources(dir).Env == made.Env {
		if path, key, ok := b.Kept(dir); ok {
			x.Path, x.Key = path, key
			return x, nil
		}
	}

	removeSources(dir) // left over from builds that were killed
	defer removeSources(dir)
	// The commands of a build that was killed may still be running, so each build writes to its own directory.
	temp, err := os.MkdirTemp(dir, sourceDir+"-*")
	if err != nil {
		return x, b.Fail("create a directory for the sources of program "+b.Program.Name, err)
	}
	at, how, err := v.fetch(ctx, temp)
	if err != nil {
		return x, err
	}
	output := filepath.Join(temp, "output")
	if _, err := at.compile(ctx, env, output); err != nil {
		if e, ok := errors.AsType[*engine.Error](err); ok && e.Code == diagnostics.ProgramBuild {
			e.Path, e.Dir, e.Details = b.Program.Package, b.Options.Dir, append(how, e.Details...)
		}
		return x, err
	}
	if err = forget(dir); err == nil {
		err = os.Rename(output, outputOf(dir))
	}
	if err == nil {
		x.Path, x.Key, err = b.keep(dir)
	}
	if err != nil {
		return x, b.Fail("keep the executable of program "+b.Program.Name, err)
	}
	made.write(dir)
	return x, nil
}

const sourceDir = "tree" // in the directory of a build; entries with this prefix exist only during the build

func removeSources(dir string) {
	paths, _ := filepath.Glob(filepath.Join(glob(dir), sourceDir+"*"))
	for _, path := range paths {
		os.RemoveAll(path)
	}
}

// in returns the build of a package in another directory, where neither the module nor the workspace of the tests applies. work
// is the go.work that does apply, or "off", and mod is the value for -mod.
//
// Such a build never has coverage: the lines of another version would be attributed to the current files with the same names.
func (b *Builder) in(dir, path, work, mod string) *Builder {
	p, o := *b.Program, *b.Options
	p.Package, o.Dir = path, dir
	o.Env = append(b.Options.Environ(), "GOWORK="+work)
	o.Flags.Args = append(goflags.Without(o.Flags.Args, "a", "buildvcs"), "-mod="+mod, "-modfile=", "-cover=false")
	return &Builder{Program: &p, Options: &o, Go: b.Go, Overlay: b.Overlay}
}

// getModule creates a module that requires only the program's module, and has that module's replace and exclude directives. So
// the program has the dependencies that its authors build it with. go install refuses modules with such directives.
func (b *Builder) getModule(ctx context.Context, dir string) (*Builder, []string, error) {
	path, v := b.Program.Source()
	// go get raises the version of Go to what the modules require, and no further: that version decides the defaults of GODEBUG.
	gomod, args := "module program\n\ngo 1.17\n", []string{"get", "-modfile=", "--", b.Program.Package}
	replaced := make(map[string]string)
	for _, with := range b.Options.With {
		if old, by, replaces := strings.Cut(with, "="); replaces {
			gomod += "replace " + old + " => " + strings.Replace(by, "@", " ", 1) + "\n"
			replaced[old] = by
		} else {
			args = append(args, with)
		}
	}
	write := func(gomod string) error {
		if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte(gomod), 0o600); err != nil {
			return b.Fail("write the go.mod of program "+b.Program.Name, err)
		}
		return nil
	}
	if err := write(gomod); err != nil { // otherwise a go.mod above dir would apply
		return nil, nil, err
	}
	at := b.in(dir, path, "off", "readonly")
	own, err := at.findModule(ctx, v, replaced)
	if err != nil {
		out, _ := at.Command(ctx, args...).CombinedOutput() // go get gives the best explanation of what is wrong with a path
		return nil, nil, b.absent(slices.Concat(Lines(out), Stderr(err), at.versions(ctx, v)), err)
	}
	if err := write(gomod + own.directives()); err != nil {
		return nil, nil, err
	}
	// Try offline first. If the module cache has everything, there is no need to ask which other modules could provide the
	// package's path, which takes seconds and needs a network.
	offline := at.Command(ctx, args...)
	offline.Env = append(offline.Env, "GOPROXY=off")
	if offline.Run() != nil {
		if out, err := at.Command(ctx, args...).CombinedOutput(); err != nil {
			// Without a network any module fails, whatever its directives are.
			text := strings.Join(Lines(out), "\n")
			unreachable := strings.Contains(text, "GOPROXY=off") || strings.Contains(text, "dial tcp")
			mentioned := func(path string) bool { return !unreachable && strings.Contains(text, path) }
			return nil, nil, b.absent(append(Lines(out), own.explain(mentioned)...), err)
		}
	}
	how := []string{"built in an empty module, with the dependencies that " + v + " requires; your replace directives do not apply"}
	return at, append(how, own.explain(func(string) bool { return true })...), nil
}

// versions returns a line that lists at most ten versions of the module that a package is in, preferring versions that resemble
// the requested one. It returns nil if the versions cannot be listed quickly.
func (b *Builder) versions(ctx context.Context, like string) []string {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	args := []string{"list", "-mod=readonly", "-modfile=", "-m", "-e", "-versions", "-f={{if .Versions}}{{.Path}} {{join .Versions \" \"}}{{end}}", "--"}
	out, _ := b.Command(ctx, append(args, prefixes(b.Program.Package)...)...).Output()
	first, _, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	words := strings.Fields(first)
	if len(words) == 0 {
		return nil
	}
	module, all := words[0], words[1:]
	minor := like[:strings.LastIndexByte(like, '.')+1]
	if alike := slices.DeleteFunc(slices.Clone(all), func(v string) bool { return !strings.HasPrefix(v, minor) }); len(alike) > 0 {
		all = alike
	}
	return []string{"versions of " + module + ": " + strings.Join(all[max(0, len(all)-10):], " ")}
}

// absent is like BuildError, for a version that has nothing to build.
func (b *Builder) absent(said []string, err error) error {
	err = b.BuildError(said, err)
	if e, ok := errors.AsType[*engine.Error](err); ok && e.Code == diagnostics.ProgramBuild {
		e.Code = diagnostics.ProgramVersion
	}
	return err
}
