package program

import (
	"bytes"
	"context"
	"encoding/json"
	"maps"
	"os"
	"slices"
	"sync"

	"github.com/distkit/dist/internal/text/lazy"
)

// This file lists the packages of a Suite. If all results are cached, that is all the work of a run, so it usually takes one go list.

// A packageGraph is the output of go list -deps -test, by import path.
type packageGraph map[string]*listed

// list sets env and sources, and returns the packages that the patterns match, in the order of go test.
func (s *suiteBuild) list(ctx context.Context) ([]*SuitePackage, error) {
	var envErr error
	var wg sync.WaitGroup
	wg.Go(func() { s.env, envErr = s.user.environment(ctx, "GOTMPDIR") })
	graph, err := s.user.listGraph(ctx, s.Patterns)
	wg.Wait()
	if envErr != nil {
		return nil, s.user.buildError(said(envErr), envErr)
	}
	if err := s.Supports(s.env.goos, s.env.goarch, s.env.version); err != nil {
		return nil, NotSimulable(err.Error())
	}
	if err != nil {
		return nil, err
	}
	s.sources = newSourceReader(s.user.overlay)
	var packages []*SuitePackage
	for _, path := range slices.Sorted(maps.Keys(graph)) {
		if root := graph[path]; root.Match != nil && root.ForTest == "" {
			if path == "command-line-arguments" {
				return nil, NotSimulable("files cannot be simulated by themselves: name their package, and select tests with -run")
			}
			packages = append(packages, graph.suitePackage(root, s.env.version, s.user.o.Flags))
		}
	}
	if err := s.addImports(packages); err != nil {
		return nil, err
	}
	return packages, s.listSimulated(ctx, filter(packages, s.mayHaveMoreSources))
}

func (b *build) listGraph(ctx context.Context, patterns []string) (packageGraph, error) {
	const fields = listFields + ",ForTest,Match,IgnoredGoFiles,IgnoredOtherFiles"
	out, err := b.command(ctx, slices.Concat([]string{"list", "-e", "-deps", "-test", fields}, listArgs(b.o.Flags.Args), []string{"--"}, patterns)...).Output()
	if err != nil {
		return nil, b.buildError(said(err), err)
	}
	graph := make(packageGraph)
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		p := new(listed)
		if err := decoder.Decode(p); err != nil {
			return nil, b.fail("list the packages", err)
		}
		graph[p.ImportPath] = p
	}
	return graph, nil
}

// suitePackage describes a package by all that its tests import.
func (g packageGraph) suitePackage(root *listed, goVersion string, f Flags) *SuitePackage {
	p := &SuitePackage{Path: root.ImportPath, Dir: root.Dir, GoVersion: goVersion, root: root, real: g.closure(root.ImportPath)}
	if root.Error != nil {
		p.HasTests, p.Err = true, NotSimulable(root.Error.Err) // go test explains that better
	}
	main := g[p.Path+".test"]
	if main == nil {
		return p
	}
	p.HasTests, p.Tests = true, testsOf(main)
	for _, pkg := range p.real {
		p.UsesDist = p.UsesDist || pkg.isDist()
		if err := pkg.checkCgo(f); err != nil {
			p.Err = err
		}
	}
	return p
}

// closure returns a package and all that it and its tests import, apart from the standard library. It leaves out the main package
// that the go command generates from them, unless that has an error.
func (g packageGraph) closure(path string) (all []*listed) {
	main := g[path+".test"]
	seen := make(map[*listed]bool)
	var visit func(*listed)
	visit = func(pkg *listed) {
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
	return p.HasTests && p.Err == nil && (p.UsesDist || s.sources.mayGain(p))
}

// listSimulated lists some packages again, as the simulated build sees them.
func (s *suiteBuild) listSimulated(ctx context.Context, packages []*SuitePackage) error {
	if len(packages) == 0 {
		return nil
	}
	b := s.forSimulation()
	b.selectSimulatedFiles()
	if err := s.useImports(b); err != nil {
		return err
	}
	graph, err := b.listGraph(ctx, pathsOf(packages))
	if err != nil {
		return err
	}
	for _, p := range packages {
		if p.simulated = graph.closure(p.Path); p.UsesDist {
			p.Err = s.checkImport(p)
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
