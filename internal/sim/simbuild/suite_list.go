package simbuild

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/text/lazy"
)

// This file lists the packages of a Suite. If all results are cached, that is all the work of a run, so it usually takes one go list.

// A packageGraph is the output of go list -deps -test, by import path.
type packageGraph map[string]*gobuild.Package

// list sets env, and returns the packages that the patterns match, in the order of go test.
func (s *suiteBuild) list(ctx context.Context) ([]*SuitePackage, error) {
	var envErr error
	var wg sync.WaitGroup
	wg.Go(func() { s.env, envErr = s.user.Environment(ctx, "GOTMPDIR") })
	graph, err := listGraph(ctx, s.user, s.Patterns)
	wg.Wait()
	if envErr != nil {
		return nil, s.user.BuildError(gobuild.Stderr(envErr), envErr)
	}
	if err != nil {
		return nil, err
	}
	var packages []*SuitePackage
	for _, path := range slices.Sorted(maps.Keys(graph)) {
		if root := graph[path]; root.Match != nil && root.ForTest == "" {
			if path == "command-line-arguments" {
				return nil, NotSimulable("files cannot be simulated by themselves: name their package, and select tests with -run")
			}
			packages = append(packages, graph.suitePackage(root, s.env, s.user.Options.Flags))
		}
	}
	return packages, nil
}

func listGraph(ctx context.Context, b *gobuild.Builder, patterns []string) (packageGraph, error) {
	const fields = gobuild.ListFields + ",ForTest,Match,IgnoredGoFiles,IgnoredOtherFiles"
	out, err := b.Command(ctx, slices.Concat([]string{"list", "-e", "-deps", "-test", fields}, gobuild.ListArgs(b.Options.Flags.Args), []string{"--"}, patterns)...).Output()
	if err != nil {
		return nil, b.BuildError(gobuild.Stderr(err), err)
	}
	graph := make(packageGraph)
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		p := new(gobuild.Package)
		if err := decoder.Decode(p); err != nil {
			return nil, b.Fail("list the packages", err)
		}
		graph[p.ImportPath] = p
	}
	return graph, nil
}

// suitePackage describes a package by all that its tests import.
func (g packageGraph) suitePackage(root *gobuild.Package, env *gobuild.GoEnv, f gobuild.Flags) *SuitePackage {
	p := &SuitePackage{Path: root.ImportPath, Dir: root.Dir, GoVersion: env.Version, GOARCH: env.GOARCH, root: root, real: g.closure(root.ImportPath)}
	if root.Error != nil {
		p.HasTests, p.Err = true, NotSimulable(root.Error.Err) // go test explains that better
	}
	main := g[p.Path+".test"]
	if main == nil {
		return p
	}
	p.HasTests = true
	p.Tests, p.HasMain = testsOf(main)
	var withCgo error
	for _, pkg := range p.real {
		p.UsesDist = p.UsesDist || pkg.IsDist()
		if err := checkCgo(pkg, f); err != nil {
			withCgo, p.needsCgo = err, NotSimulable("package "+pkg.Path()+" uses cgo, and the tests do not build without that")
			p.CgoPackage = pkg.Path()
		}
	}
	// The tests may build without cgo too. If they then fail every trial, as with a stub for a database driver, real Go has the last
	// word. It would not have that for a test with the word simulate.
	if withCgo != nil && (p.UsesDist || f.Has("-race")) {
		p.Err = withCgo
	}
	return p
}

// closure returns a package and all that it and its tests import, apart from the standard library. It leaves out the main package
// that the go command generates from them, unless that has an error.
func (g packageGraph) closure(path string) (all []*gobuild.Package) {
	main := g[path+".test"]
	seen := make(map[*gobuild.Package]bool)
	var visit func(*gobuild.Package)
	visit = func(pkg *gobuild.Package) {
		if pkg == nil || seen[pkg] || pkg.Standard && pkg.Error == nil {
			return
		}
		seen[pkg] = true
		if pkg != main || pkg.Error != nil {
			all = append(all, pkg)
		}
		for _, imported := range pkg.Imports {
			visit(g[imported])
		}
	}
	visit(g[path])
	visit(main)
	return all
}

// mayHaveMoreSources reports whether the simulated build of a package may compile a file that the real one does not.
func (s *suiteBuild) mayHaveMoreSources(p *SuitePackage) bool {
	return p.HasTests && p.Err == nil && (p.UsesDist || p.needsCgo != nil || s.sources.mayGain(p))
}

// listSimulated lists some packages again, as the simulated build sees them.
func (s *suiteBuild) listSimulated(ctx context.Context, packages []*SuitePackage) error {
	if len(packages) == 0 {
		return nil
	}
	b := s.forSimulation()
	selectSimulatedFiles(b)
	if err := s.useImports(b); err != nil {
		return err
	}
	graph, err := listGraph(ctx, b, pathsOf(packages))
	if err != nil {
		return err
	}
	for _, p := range packages {
		if p.simulated = graph.closure(p.Path); p.UsesDist {
			p.Err = s.checkImport(p)
		} else if slices.ContainsFunc(p.simulated, func(pkg *gobuild.Package) bool { return pkg.Error != nil }) {
			p.Err = p.needsCgo
		}
	}
	return nil
}

func pathsOf(packages []*SuitePackage) (paths []string) {
	for _, p := range packages {
		paths = append(paths, p.Path)
	}
	return paths
}

// tableRow matches a row in the tables of the main file that go test generates.
var tableRow = lazy.Regexp(`(?m)^\s*\{"((?:Test|Fuzz|Example)[^"]*)", _x?test\.`)

// testsOf reads the names of tests from their main package, and whether it calls a TestMain. go list writes no file for tests that it cannot parse.
func testsOf(main *gobuild.Package) (names []string, hasMain bool) {
	for _, name := range main.GoFiles {
		source, _ := os.ReadFile(name)
		hasMain = hasMain || bytes.Contains(source, []byte("test.TestMain(m)"))
		for _, row := range tableRow().FindAllSubmatch(source, -1) {
			names = append(names, string(row[1]))
		}
	}
	return names, hasMain
}
