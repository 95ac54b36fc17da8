package gobuild

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/goflags"
)

// This file adds files to a build without writing to the user's module.

// An Additions collects the files that an overlay adds to a build.
type Additions struct {
	Builder *Builder
	Dir     string // where the contents of the files are written
	Overlay goflags.Overlay
}

// ImportsFile is the name of the file that [Additions.AddImports] adds.
const ImportsFile = "distsim_test.go"

// AddImports has the tests of a package import some others.
func (a *Additions) AddImports(tests *Package, paths ...string) error {
	text := fmt.Appendf(nil, "package %s_test\n", tests.Name)
	for _, path := range paths {
		text = fmt.Appendf(text, "import _ %q\n", path)
	}
	return a.AddFile(filepath.Join(tests.Dir, ImportsFile), text)
}

// AddFile has the go command read text as the named file.
func (a *Additions) AddFile(name string, text []byte) error {
	dir := filepath.Join(a.Dir, "overlay", filepath.Base(filepath.Dir(name)))
	a.Overlay[name] = filepath.Join(dir, filepath.Base(name))
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(a.Overlay[name], text, 0o600)); err != nil {
		return a.Builder.Fail("write the sources of the simulation", err)
	}
	return nil
}

// BuildWithImport is like [Build], for the tests of a package with one more import.
func BuildWithImport(ctx context.Context, pkg, imported string, o Options) (*Executable, error) {
	prepare := func(ctx context.Context, b *Builder, _ *GoEnv, dir string) ([]string, error) {
		added := &Additions{Builder: b, Dir: dir, Overlay: make(goflags.Overlay)}
		maps.Copy(added.Overlay, b.Overlay)
		out, err := b.Command(ctx, slices.Concat([]string{"list", "-find", "-json=Name,Dir"}, b.Options.Flags.Args, []string{pkg})...).Output()
		tests := new(Package)
		if err := cmp.Or(err, json.Unmarshal(out, tests)); err != nil {
			return nil, b.BuildError(Stderr(err), err)
		}
		b.Overlay = added.Overlay
		return nil, added.AddImports(tests, imported)
	}
	b := &Builder{Program: &config.Program{Name: path.Base(pkg) + ".test", Package: pkg}, Options: &o}
	b.Variant = &Variant{Key: []string{imported}, Prepare: prepare}
	return b.FromSource(ctx)
}
