package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/build"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// An api is what one version of the repository offers to importers.
type api struct {
	dirs   []string                  // of importable packages, relative to the root
	merged map[string]*types.Package // by GOOS; see merge
}

// A loader type-checks declarations from source. It compiles nothing, so it is as
// fast with an empty build cache as with a full one.
type loader struct {
	systems []string
	fset    *token.FileSet
	files   map[string]*ast.File // versions share most of their dependencies
}

func newLoader(systems []string) *loader {
	return &loader{systems, token.NewFileSet(), make(map[string]*ast.File)}
}

// load returns the API of the workspace at root.
func (l *loader) load(root string) (*api, error) {
	root, err := filepath.Abs(root)
	if err == nil {
		root, err = filepath.EvalSymlinks(root)
	}
	if err != nil {
		return nil, err
	}
	a := &api{merged: make(map[string]*types.Package)}
	for _, goos := range l.systems {
		dirs, err := importableDirs(root, goos)
		if err == nil {
			a.merged[goos], err = l.loadMerged(root, goos, dirs)
		}
		if err != nil {
			return nil, fmt.Errorf("load packages for %s: %w", goos, err)
		}
		a.dirs = append(a.dirs, dirs...)
	}
	return a, nil
}

// importableDirs walks the tree instead of asking the go command, which would
// overlook a module that go.work does not list.
func importableDirs(root, goos string) (dirs []string, err error) {
	context := build.Default
	context.GOOS = goos
	err = fs.WalkDir(os.DirFS(root), ".", func(dir string, d fs.DirEntry, err error) error {
		if err != nil || !d.IsDir() {
			return err
		}
		if name := d.Name(); dir != "." && (name == "internal" || name == "testdata" || name[0] == '.' || name[0] == '_') {
			return fs.SkipDir
		}
		pkg, err := context.ImportDir(filepath.Join(root, dir), 0)
		if _, empty := errors.AsType[*build.NoGoError](err); empty {
			return nil
		}
		if err == nil && !pkg.IsCommand() && len(pkg.GoFiles)+len(pkg.CgoFiles) > 0 {
			dirs = append(dirs, dir)
		}
		return err
	})
	return dirs, err
}

func (l *loader) loadMerged(root, goos string, dirs []string) (*types.Package, error) {
	var patterns []string
	for _, dir := range dirs {
		patterns = append(patterns, "./"+dir)
	}
	roots, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps | packages.NeedModule,
		Dir:  root,
		Env:  append(os.Environ(), "GOOS="+goos, "CGO_ENABLED=0", "GOFLAGS=", "GOWORK="+filepath.Join(root, "go.work")),
	}, patterns...)
	if err != nil {
		return nil, err
	}
	for p := range packages.Postorder(roots) {
		if err := l.typeCheck(p); err != nil {
			return nil, err
		}
	}
	if len(roots) != len(dirs) {
		return nil, fmt.Errorf("go list found %d of %d packages: is every module in go.work?", len(roots), len(dirs))
	}
	merged := types.NewPackage("", "merged")
	for p := range packages.Postorder(roots) {
		switch {
		case p.Module != nil && p.Module.Main:
			merge(merged, p.Types, qualifier(p), slices.Contains(roots, p))
		case p.PkgPath == "iter": // apidiff ignores the type arguments of other packages' types
			merge(merged, p.Types, p.PkgPath, false)
		}
	}
	return merged, nil
}

const mainModule = "github.com/distkit/dist"

// qualifier is the short form of a package's import path.
func qualifier(p *packages.Package) string {
	if p.PkgPath == mainModule {
		return p.Name
	}
	return strings.TrimPrefix(p.PkgPath, mainModule+"/")
}

// typeCheck sets p.Types. The imports of p must be type-checked already.
func (l *loader) typeCheck(p *packages.Package) (err error) {
	if len(p.Errors) > 0 {
		return fmt.Errorf("%w; every module must build and be listed in go.work", p.Errors[0])
	}
	if p.PkgPath == "unsafe" {
		p.Types = types.Unsafe
		return nil
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		if l.files[name] == nil {
			if l.files[name], err = parser.ParseFile(l.fset, name, nil, parser.SkipObjectResolution); err != nil {
				return err
			}
		}
		files = append(files, l.files[name])
	}
	config := types.Config{IgnoreFuncBodies: true, Importer: imports(p.Imports)}
	p.Types, err = config.Check(p.PkgPath, l.fset, files, nil)
	return err
}

type imports map[string]*packages.Package

func (m imports) Import(path string) (*types.Package, error) {
	if m[path] == nil {
		return nil, fmt.Errorf("go list did not find %s", path)
	}
	return m[path].Types, nil
}
