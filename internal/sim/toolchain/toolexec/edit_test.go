//go:build linux && (amd64 || arm64)

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/build"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sim/support"
	"github.com/distkit/dist/internal/testenv"
)

// TestEditsApply is the first check of a new release of Go.
func TestEditsApply(t *testing.T) {
	if err := support.Platform(runtime.GOOS, runtime.GOARCH, runtime.Version()); err != nil {
		t.Skip(err)
	}
	t.Run("amd64", func(t *testing.T) { applyEdits(t, target{goarch: "amd64"}) })
	t.Run("arm64", func(t *testing.T) { applyEdits(t, target{goarch: "arm64"}) })
	t.Run("race", func(t *testing.T) {
		applyEdits(t, target{goarch: "amd64", isRace: true})
		f, err := readFile(filepath.Join(build.Default.GOROOT, "src/runtime", raceFile))
		if err == nil {
			err = apply(raceAssembly, "runtime", []*file{f})
		}
		if err != nil {
			t.Error(err)
		}
	})
}

// No other tool reads the added files, or the edits.
func TestEditedPackagesPassVet(t *testing.T) {
	testenv.NeedExtended(t)
	if err := support.Platform(runtime.GOOS, runtime.GOARCH, runtime.Version()); err != nil {
		t.Skip(err)
	}
	// The go command refuses to overlay the module cache, where a downloaded toolchain is.
	dir := t.TempDir()
	goroot := filepath.Join(dir, "go")
	if err := os.Symlink(build.Default.GOROOT, goroot); err != nil {
		t.Fatal(err)
	}
	write := func(name string, text []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	replaced, packages := make(map[string]string), make(map[string]bool)
	for i, f := range applyEdits(t, target{goarch: runtime.GOARCH}) {
		if name, isStandard := strings.CutPrefix(f.path, build.Default.GOROOT+"/src/"); isStandard && f.changed {
			replaced[filepath.Join(goroot, "src", name)] = write(fmt.Sprint(i, "_", filepath.Base(name)), []byte(f.text))
			packages[filepath.Dir(name)] = true
		}
	}
	for pkg := range packages {
		tests, _ := filepath.Glob(filepath.Join(goroot, "src", pkg, "*_test.go")) // Go's own
		for _, path := range tests {
			replaced[path] = ""
		}
	}
	overlay, _ := json.Marshal(map[string]any{"Replace": replaced})
	// Go vets its own runtime without unsafeptr too. An edit that returns on entry leaves the original unreachable.
	vet := exec.Command(filepath.Join(goroot, "bin", "go"), "vet", "-trimpath", "-unsafeptr=false", "-unreachable=false", "-overlay="+write("overlay.json", overlay))
	vet.Args = append(vet.Args, slices.Sorted(maps.Keys(packages))...)
	vet.Dir, vet.Env = dir, append(vet.Environ(), "CGO_ENABLED=0", "GOROOT="+goroot, "GOTOOLCHAIN=local", "GOWORK=off")
	if out, err := vet.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// applyEdits returns the files of all edited packages.
func applyEdits(t *testing.T, to target) (all []*file) {
	list := exec.Command("go", append([]string{"list", `-f={{.ImportPath}}{{range .GoFiles}}{{"\t"}}{{$.Dir}}/{{.}}{{end}}`}, editedPackages()...)...)
	list.Env = append(list.Environ(), "CGO_ENABLED=0", "GOARCH="+to.goarch)
	if to.isRace {
		list.Args = slices.Insert(list.Args, 2, "-tags=race") // -race would need a C compiler
	}
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		var files []*file
		for _, name := range fields[1:] {
			f, err := readFile(name)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, f)
		}
		if files, err = editPackage(fields[0], to, files); err != nil {
			t.Error(err)
		}
		for _, f := range files {
			if _, err := parser.ParseFile(token.NewFileSet(), f.path, f.text, parser.SkipObjectResolution); err != nil {
				t.Error(err)
			}
		}
		all = append(all, files...)
	}
	return all
}

func TestCheckListsEveryMisfit(t *testing.T) {
	goroot := t.TempDir()
	dir := filepath.Join(goroot, "src", "math", "rand")
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "rand.go"), []byte("package rand\n"), 0o600)); err != nil {
		t.Fatal(err)
	}
	want := []string{"cannot be simulated, because its package runtime is missing"}
	for _, e := range edits["math/rand"] {
		want = append(want, fmt.Sprintf("cannot be simulated, because its package math/rand has %q 0 times", e.anchor))
	}
	err := check(goroot, target{goarch: "amd64"})
	for _, text := range want {
		if !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("%q is not in:\n%v", text, err)
		}
	}
}

func TestEditsKeepLines(t *testing.T) {
	for pkg, list := range edits {
		for _, e := range list {
			if strings.Count(e.anchor, "\n") != strings.Count(e.replacement, "\n") {
				t.Errorf("%s: the edit of %q moves the lines that follow", pkg, e.anchor)
			}
		}
	}
}

func TestAnchorMustBeUnique(t *testing.T) {
	anchor := edits["math/rand"][0].anchor
	for _, text := range []string{"", anchor + anchor} {
		if _, err := editPackage("math/rand", target{goarch: "amd64"}, []*file{{text: text}}); err == nil || !strings.Contains(err.Error(), anchor) {
			t.Errorf("%q: %v", text, err)
		}
	}
}
