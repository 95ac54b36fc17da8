package simbuild

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sys/goflags"
)

// This file prepares the packages of a Suite whose tests import dist. A binary has only one package of each path, so they cannot
// have the archives of the carried simulator. They import their own dist's instead, which has to match the edits of this toolchain.

const ownVersion = "run the project's own version, go tool distkit simulate"

// addImports sets imports, and the Err of each package with another version of dist.
func (s *suiteBuild) addImports(packages []*SuitePackage) error {
	isSame := make(map[string]bool) // by the directory of dist's module
	for i, p := range packages {
		if !p.UsesDist || p.Err != nil {
			continue
		}
		dist := p.real[slices.IndexFunc(p.real, (*gobuild.Package).IsDist)]
		dir := moduleDir(dist)
		if _, isKnown := isSame[dir]; !isKnown {
			isSame[dir] = s.hasSimulator(dir, dist.Module.Dir == "")
		}
		switch {
		case !isSame[dir]:
			p.Err = NotSimulable("the package imports another version of dist: " + ownVersion)
			continue
		case !p.root.IsLocal(): // the go command allows no overlay there
			p.Err = NotSimulable("the package imports dist, and is a dependency: in its own module, " + ownVersion)
			continue
		case s.imports == nil:
			s.imports = make(goflags.Overlay)
			maps.Copy(s.imports, s.user.Overlay)
		}
		added := &gobuild.Additions{Builder: s.user, Dir: filepath.Join(s.Dir, "imports", strconv.Itoa(i)), Overlay: s.imports}
		if err := added.AddImports(p.root, s.Import); err != nil {
			return err
		}
	}
	return nil
}

// moduleDir returns the root of a package's module. The go command does not report that of a vendored module.
func moduleDir(p *gobuild.Package) string {
	if p.Module.Dir != "" {
		return p.Module.Dir
	}
	return strings.TrimSuffix(p.Dir, filepath.FromSlash(strings.TrimPrefix(p.Path(), p.Module.Path)))
}

// hasSimulator reports whether a copy of dist has the sources of the carried simulator. A vendored one has only the packages that are
// imported, and checkImport reports if those are too few.
func (s *suiteBuild) hasSimulator(dir string, isVendored bool) bool {
	for name, want := range s.Simulator {
		text, err := os.ReadFile(s.user.Overlay.Actual(filepath.Join(dir, name)))
		if name == "go.mod" || isVendored && os.IsNotExist(err) {
			continue
		}
		if err != nil || !bytes.Equal(text, want) {
			return false
		}
	}
	return true
}

// useImports has a build add Import to the tests that import dist.
func (s *suiteBuild) useImports(b *gobuild.Builder) (err error) {
	if s.imports == nil {
		return nil
	}
	b.Overlay, b.Options.Flags.Args = s.imports, goflags.Without(b.Options.Flags.Args, "overlay")
	b.Options.Flags.Args, err = b.WithOverlay(filepath.Join(s.Dir, "imports.json"))
	return err
}

// checkImport returns an error unless Import has brought the simulator into the simulated build of a package.
func (s *suiteBuild) checkImport(p *SuitePackage) error {
	if hasError(p.real) { // which the build reports
		return nil
	}
	if hasError(p.simulated) || !slices.ContainsFunc(p.simulated, func(pkg *gobuild.Package) bool { return pkg.Path() == s.Machine }) {
		return NotSimulable("the package imports dist, but the module lacks its simulator: import " + s.Import +
			" in a test and run go mod vendor or go mod tidy, or " + ownVersion)
	}
	return nil
}

func hasError(packages []*gobuild.Package) bool {
	return slices.ContainsFunc(packages, func(p *gobuild.Package) bool { return p.Error != nil })
}
