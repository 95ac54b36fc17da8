package gobuild

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/distkit/dist/internal/config"
)

// This file builds the modules that dist carries as source, with the toolchain of the user's build.

// inModule returns a build in the cache's directory for a module, and locks that. The caller writes the files.
func (b *Builder) inModule(ctx context.Context, env *GoEnv, name string, module map[string][]byte) (tools *Builder, unlock func(), err error) {
	tools = &Builder{
		Program: &config.Program{Name: name, Package: ModuleKey(module) + env.Version},
		Go:      filepath.Join(env.root, "bin", "go"),
		Options: &Options{Env: append(b.Options.Environ(), "GOROOT="+env.root, "GOTOOLCHAIN=local", "GOWORK=off", "GOOS=", "GOARCH="), Root: b.Options.Root},
	}
	tools.Options.Dir, unlock, err = tools.Lock(ctx)
	return tools, unlock, err
}

// writeModule writes the files that are missing or damaged. It leaves the others alone, since another build may be reading them.
func (b *Builder) writeModule(dir string, module map[string][]byte) error {
	for name, text := range module {
		name = filepath.Join(dir, name)
		if written, err := os.ReadFile(name); err == nil && bytes.Equal(written, text) {
			continue
		}
		os.RemoveAll(name) // its mode may be what is damaged
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, text, 0o600)); err != nil {
			return b.Fail("build the tools for program "+b.Program.Name, err)
		}
	}
	return nil
}

// CompileModule writes the files of a module to the cache, and returns the archives of one of its packages. The lock keeps several
// first builds from all compiling the standard library.
func (b *Builder) CompileModule(ctx context.Context, env *GoEnv, name string, module map[string][]byte, pkg string) ([]byte, error) {
	tools, unlock, err := b.inModule(ctx, env, name, module)
	if err != nil {
		return nil, err
	}
	defer unlock()
	now := time.Now()
	os.Chtimes(tools.Options.Dir, now, now) // so that it is not evicted
	if err := b.writeModule(tools.Options.Dir, module); err != nil {
		return nil, err
	}
	tools.Options.Env = append(tools.Options.Env, "GOARCH="+env.GOARCH) // unlike a tool, the package is linked into the user's binary
	return b.archives(ctx, tools, pkg)
}

// BuildTool writes the files of a module to the cache, and runs go build there with args, once for each toolchain.
func (b *Builder) BuildTool(ctx context.Context, env *GoEnv, tool string, module map[string][]byte, args ...string) (tools *Builder, path string, err error) {
	tools, unlock, err := b.inModule(ctx, env, tool, module)
	if err != nil {
		return nil, "", err
	}
	defer unlock()
	dir := tools.Options.Dir
	if err := b.writeModule(dir, module); err != nil { // even for a kept tool, since the caller may compile another package there
		return nil, "", err
	}
	if path, key, ok := tools.Kept(dir); ok && isIntact(path, key) {
		return tools, path, nil
	}
	os.Remove(outputOf(dir)) // the go command reads only its build ID, and would keep a damaged file
	if out, err := tools.Command(ctx, append([]string{"build", "-ldflags=-s", "-o", outputOf(dir)}, args...)...).CombinedOutput(); err != nil {
		return nil, "", cmp.Or(tools.CheckGoCache(ctx, args...), b.BuildError(Lines(out), err))
	}
	if path, _, err = tools.keep(dir); err != nil {
		return nil, "", b.Fail("build the tools for program "+b.Program.Name, err)
	}
	return tools, path, nil
}

// archives compiles a package of such a module with the flags of this build, so that both have the same standard library. It returns
// the lines of an importcfg for the package, which comes last, and for its dependencies.
func (b *Builder) archives(ctx context.Context, module *Builder, pkg string) ([]byte, error) {
	module.Options.Flags = b.in("", "", "off", "readonly").Options.Flags
	saved := filepath.Join(module.Options.Dir, fmt.Sprintf("importcfg-%.8x", sha256.Sum256(fmt.Append(nil, b.Toolchain, pkg, module.Options.Flags.Args))))
	if archives := readImportcfg(saved); archives != nil { // which spares a fifth of a small build
		return archives, nil
	}
	args := append(slices.Clip(module.Options.Flags.Args), pkg)
	archives, err := module.listArchives(ctx, args...).Output()
	if err != nil {
		return nil, cmp.Or(module.CheckGoCache(ctx, args...), b.BuildError(Stderr(err), err))
	}
	if hasOnlyTypes(archives) {
		return nil, b.BuildError(nil, ErrNoArchives)
	}
	if b.Toolchain == "" {
		return archives, nil
	}
	if err := b.checkArchives(archives); err != nil { // or the checksum would vouch for the damage
		return nil, err
	}
	saveImportcfg(saved, archives)
	return archives, nil
}

// ErrNoArchives is in the error of a build that needs dist's own packages, if the go command does not say where it has compiled them.
var ErrNoArchives = errors.New("go list -export names no archives in this release of Go: set GOTOOLCHAIN, or upgrade github.com/distkit/dist")

// hasOnlyTypes reports whether no file of an importcfg is an archive. If only some are not, those are damaged.
func hasOnlyTypes(importcfg []byte) bool {
	const magic = "!<arch>\n"
	for name := range archivesIn(importcfg) {
		f, err := os.Open(name)
		if err != nil {
			return false
		}
		start := make([]byte, len(magic))
		io.ReadFull(f, start) // a shorter file is no archive either
		f.Close()
		if string(start) == magic {
			return false
		}
	}
	return true
}
