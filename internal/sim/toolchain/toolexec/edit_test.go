//go:build linux && (amd64 || arm64)

package main

import (
	"go/build"
	"go/parser"
	"go/token"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/sim/support"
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

func applyEdits(t *testing.T, to target) {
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
