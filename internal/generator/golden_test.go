package generator

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/google/go-cmp/cmp"

	"github.com/distkit/dist/internal/testenv"
)

func init() { testenv.UseLazyGC() }

var record = flag.Bool("record", false, "write what was generated into testdata/golden instead of comparing")

// TestGolden generates for the cases in testdata/golden. A case is a txtar
// archive: the files of a directory of module example.com/m that has the case's
// name, and under want/ what is to come of it:
//
//   - want/<path>: the contents of a generated file;
//   - want/removed: the files to be removed, one a line;
//   - want/errors: the mistakes reported, one a line;
//   - want/plan: the requirement table.
//
// Cases share a module, and so are loaded together, unless lines of the archive's
// comment say otherwise: "tags: a,b" sets build tags, and "alone" is for what would
// make loading dearer for all.
func TestGolden(t *testing.T) {
	t.Parallel()
	names, err := filepath.Glob("testdata/golden/*.txtar")
	if err != nil {
		t.Fatal(err)
	}
	if len(names) == 0 {
		t.Fatal("no cases")
	}
	modules := make(map[string][]*goldenCase)
	for _, name := range names {
		c := readCase(t, name)
		modules[c.module] = append(modules[c.module], c)
	}
	for module, cases := range modules {
		t.Run(module, func(t *testing.T) {
			if module != "shared" && !*record {
				testenv.NeedExtended(t)
			}
			t.Parallel()
			golden(t, cases)
		})
	}
}

// A goldenCase is an archive in testdata/golden.
type goldenCase struct {
	file    string
	name    string // of the archive, and of the directory
	module  string // those with the same share a module
	tags    string
	archive *txtar.Archive // without what is wanted
	want    map[string]string
}

func readCase(t *testing.T, file string) *goldenCase {
	t.Helper()
	archive, err := txtar.ParseFile(file)
	if err != nil {
		t.Fatal(err)
	}
	c := &goldenCase{file: file, name: strings.TrimSuffix(filepath.Base(file), ".txtar"), module: "shared", archive: archive, want: make(map[string]string)}
	for line := range strings.Lines(string(archive.Comment)) {
		line = strings.TrimSpace(line)
		if tags, ok := strings.CutPrefix(line, "tags: "); ok {
			c.tags, c.module = tags, "tags "+tags
		}
		if line == "alone" {
			c.module = c.name
		}
	}
	archive.Files = slices.DeleteFunc(archive.Files, func(f txtar.File) bool {
		path, ok := strings.CutPrefix(f.Name, "want/")
		if ok {
			c.want[path] = string(f.Data)
		}
		return ok
	})
	return c
}

// golden generates for cases that share a module.
func golden(t *testing.T, cases []*goldenCase) {
	dir := testenv.StableDir(t, "golden-"+cases[0].name)
	for _, c := range cases {
		for _, f := range c.archive.Files {
			write(t, filepath.Join(dir, c.name, f.Name), f.Data)
		}
	}
	addStubModule(t, dir)
	opts := Options{Dir: dir, Env: hermeticEnv(), Tags: cases[0].tags, Lenient: true, Patterns: []string{"./..."}}
	pkgs, err := Generate(t.Context(), opts)
	got := describe(t, dir, cases[0].name, pkgs, err)
	opts.Patterns = nil
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) { c.compare(t, got[c.name]) })
		if c.want["errors"] == "" {
			opts.Patterns = append(opts.Patterns, "./"+c.name+"/...")
		}
		delete(got, c.name)
	}
	if len(got) > 0 {
		t.Errorf("there is more than of these cases: %v", got)
	}
	if *record || t.Failed() || len(opts.Patterns) == 0 {
		return
	}
	if !testenv.Extended() { // go vet first analyzes the standard library
		return
	}

	// What was generated compiles, and nothing is left to generate.
	for _, p := range pkgs {
		for i := range p.Files {
			if err := p.Files[i].Commit(); err != nil {
				t.Fatal(err)
			}
		}
	}
	vet := exec.CommandContext(t.Context(), "go", append([]string{"vet", "-tags=" + opts.Tags}, opts.Patterns...)...)
	vet.Dir, vet.Env = dir, opts.Env
	if out, err := vet.CombinedOutput(); err != nil {
		t.Errorf("what was generated does not compile: %v\n%s", err, out)
	}
	again, err := Generate(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	for path := range Overlay(again) {
		t.Errorf("%s: differs when generated again", path)
	}
}

// compare checks what was generated for a case, or records it.
func (c *goldenCase) compare(t *testing.T, got map[string]string) {
	if *record {
		for _, path := range slices.Sorted(maps.Keys(got)) {
			c.archive.Files = append(c.archive.Files, txtar.File{Name: "want/" + path, Data: []byte(got[path])})
		}
		if err := os.WriteFile(c.file, txtar.Format(c.archive), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	for path, text := range got {
		if diff := cmp.Diff(c.want[path], text); diff != "" {
			t.Errorf("%s (-want +got):\n%s", path, diff)
		}
	}
	for path := range c.want {
		if _, ok := got[path]; !ok {
			t.Errorf("%s: wanted, but not generated", path)
		}
	}
}

// describe returns what Generate found out in the terms of the want files, by case.
// Mistakes without a position are the first's.
func describe(t *testing.T, dir, first string, pkgs []*Package, err error) map[string]map[string]string {
	got := make(map[string]map[string]string)
	// add appends text about a file to what is wanted of its case.
	add := func(file, path, text string) {
		name, rest, _ := strings.Cut(filepath.ToSlash(file), "/")
		if got[name] == nil {
			got[name] = make(map[string]string)
		}
		if path == "" {
			path = rest
		}
		got[name][path] += text
	}
	for _, p := range pkgs {
		for _, f := range p.Files {
			rel := relative(dir, f.Path)
			if f.New == nil {
				add(rel, "removed", filepath.ToSlash(rel)+"\n")
			} else {
				add(rel, "", string(f.New))
			}
		}
		for _, test := range p.Tests {
			add(test.Pos.Filename, "plan", filepath.ToSlash(fmt.Sprintf("%v: %s %s nodes=%d: %s\n", test.Pos, test.Package, test.Name, test.Requirement.Nodes, test.Why)))
		}
	}
	if err != nil {
		mistakes := Errors(nil)
		if !errors.As(err, &mistakes) {
			t.Fatal(err)
		}
		for _, m := range mistakes {
			file := m.Pos.Filename
			if file == "" {
				file = first
			}
			add(file, "errors", filepath.ToSlash(m.Error())+"\n")
		}
	}
	return got
}

// addStubModule makes the module in dir require the stub in testdata/dist, in a
// directory that wildcards pass over.
func addStubModule(t *testing.T, dir string) {
	t.Helper()
	stub := filepath.Join(dir, ".dist")
	if err := os.CopyFS(stub, os.DirFS("testdata/dist")); err != nil {
		t.Fatal(err)
	}
	types, err := os.ReadFile("../../requirement/requirement.go")
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(stub, "requirement", "requirement.go"), types)
	gomod := filepath.Join(dir, "go.mod")
	if _, err := os.Stat(gomod); err != nil {
		write(t, gomod, []byte("module example.com/m\n\ngo 1.26.0\n\n"+
			"require github.com/distkit/dist v0.0.0\n\nreplace github.com/distkit/dist => ./.dist\n"))
	}
}

// hermeticEnv is the environment without what could reach the network or the
// flags of whoever runs these tests.
func hermeticEnv() []string {
	return append(os.Environ(), "GOFLAGS=-mod=mod", "GOPROXY=off", "GOWORK=off")
}

func write(t *testing.T, path string, data []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, data, 0o666); err != nil {
		t.Fatal(err)
	}
}
