//go:build linux

package gobuild

import (
	"bufio"
	"bytes"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gofrs/flock"
	"github.com/google/go-cmp/cmp"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

// old makes files look as if nobody had touched them for a while.
func old(t testing.TB, dir string) {
	then := time.Now().Add(-time.Hour)
	filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chtimes(path, then, then))
	})
}

const (
	goMod = "module example.com/kv\n\ngo 1.26\n"
	main  = "package main\n\nimport (\n\t_ \"embed\"\n\t\"example.com/kv/store\"\n)\n\n//go:embed words.txt\nvar words string\n\nfunc main() { println(words + store.Name) }\n"
)

func files() map[string]string {
	return map[string]string{
		"go.mod": goMod, "cmd/kv/main.go": main, "cmd/kv/words.txt": "hello ", "store/store.go": "package store\n\nconst Name = \"store\"\n",
		"store/store_test.go": "package store\n", "other/other.go": "package other\n",
	}
}

func mustBuild(t testing.TB, p *config.Program, o Options) *Executable {
	t.Helper()
	x, err := Build(t.Context(), p, o)
	if err != nil {
		t.Fatal(buildtest.Explain(err))
	}
	return x
}

func says(t testing.TB, x *Executable) string {
	t.Helper()
	out, err := exec.Command(x.Path).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return strings.TrimSpace(string(out))
}

// relative is the inputs below dir.
func relative(dir string, inputs []string) (rel []string) {
	for _, name := range inputs {
		if r, err := filepath.Rel(dir, name); err == nil {
			name = r
		}
		rel = append(rel, name)
	}
	slices.Sort(rel)
	return rel
}

func TestBuild(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	dir := buildtest.Module(t, files())
	old(t, dir)
	p := &config.Program{Name: "kv", Package: "./cmd/kv"}
	o := Options{Dir: dir}
	first := mustBuild(t, p, o)
	if got := says(t, first); got != "hello store" {
		t.Errorf("it says %q", got)
	}
	want := []string{"cmd/kv", "cmd/kv/main.go", "cmd/kv/words.txt", "go.mod", "store", "store/store.go"}
	if diff := cmp.Diff(want, relative(dir, first.Inputs)); diff != "" {
		t.Errorf("inputs (-want +got):\n%s", diff)
	}
	before, err := os.Stat(first.Path)
	if err != nil {
		t.Fatal(err)
	}

	again := mustBuild(t, p, o)
	if diff := cmp.Diff(first, again); diff != "" {
		t.Errorf("built again (-first +again):\n%s", diff)
	}
	if after, err := os.Stat(first.Path); err != nil || !os.SameFile(before, after) || !after.ModTime().Equal(before.ModTime()) {
		t.Errorf("nothing has changed, and it is another file: %v", err)
	}

	buildtest.Write(t, dir, map[string]string{
		"cmd/kv/words.txt": "good bye ", "store/more.go": "package store\n\nfunc init() { println(\"more\") }\n",
	})
	changed := mustBuild(t, p, o)
	if changed.Key == first.Key || says(t, changed) != "more\ngood bye store" {
		t.Errorf("an embedded file has changed, and one is new; the key is %s, was %s, and it says %q", changed.Key, first.Key, says(t, changed))
	}
	if !slices.Contains(relative(dir, changed.Inputs), "store/more.go") {
		t.Errorf("a new file is no input; these are: %q", changed.Inputs)
	}
	if says(t, first) != "hello store" {
		t.Error("a node that is restarted runs another program")
	}
	buildtest.Write(t, dir, files())
	os.Remove(filepath.Join(dir, "store", "more.go"))
	if back := mustBuild(t, p, o); back.Key != first.Key || back.Path != first.Path {
		t.Errorf("all is as it was, and the key is %s, was %s", back.Key, first.Key)
	}
}

// watchedGo returns a directory for PATH, and the file in which its go command notes what it
// is asked for.
func watchedGo(t *testing.T) (bin, asked string) {
	t.Helper()
	real, err := exec.LookPath("go")
	if err != nil {
		t.Fatal(err)
	}
	bin, asked = t.TempDir(), filepath.Join(t.TempDir(), "asked")
	buildtest.Write(t, bin, map[string]string{"go": fmt.Sprintf("#!/bin/sh\necho $1 >> %q\nexec %q \"$@\"\n", asked, real)})
	if err := os.Chmod(filepath.Join(bin, "go"), 0o755); err != nil {
		t.Fatal(err)
	}
	return bin, asked
}

// TestBuildNothing: where nothing has changed, the go command is not even asked
// to build.
func TestBuildNothing(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	bin, asked := watchedGo(t)
	dir := buildtest.Module(t, files())
	buildtest.Write(t, dir, map[string]string{
		"store/store.go": "package store\n\nconst Name = \"one\"\n", "cmd/kv/static/a/b/c.txt": "",
	})
	buildtest.Write(t, dir, map[string]string{"cmd/kv/main.go": "package main\n\nimport (\n\t\"embed\"\n\n\t\"example.com/kv/store\"\n)\n\n//go:embed static\nvar static embed.FS\n\nfunc main() {\n\tfiles, _ := static.ReadDir(\"static/a/b\")\n\tprintln(store.Name, len(files))\n}\n"})
	old(t, dir)
	env := append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"))
	expect := func(what, says string, building bool, env ...string) {
		t.Helper()
		os.Remove(asked)
		x := mustBuild(t, &config.Program{Name: "kv", Package: "./cmd/kv"}, Options{Dir: dir, Env: env})
		text, _ := os.ReadFile(asked)
		if built := slices.Contains(strings.Fields(string(text)), "build"); built != building {
			t.Errorf("%s: go build was run: %v", what, built)
		}
		out, err := exec.Command(x.Path).CombinedOutput()
		if strings.TrimSpace(string(out)) != says || err != nil {
			t.Errorf("%s: it says %q, %v; want %q", what, out, err, says)
		}
	}
	touch := func(name string, age time.Duration) {
		if err := os.Chtimes(filepath.Join(dir, name), time.Now().Add(-age), time.Now().Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	expect("first", "one 1", true, env...)
	expect("nothing", "one 1", false, env...)
	expect("variable", "one 1", true, append(env, "GOFLAGS=-ldflags=-s")...)
	buildtest.Write(t, dir, map[string]string{"store/store.go": "package store\n\nconst Name = \"two\"\n"})
	touch("store/store.go", time.Minute)
	expect("source", "two 1", true, env...)
	expect("nothing again", "two 1", false, env...)
	buildtest.Write(t, dir, map[string]string{"cmd/kv/static/a/b/d.txt": ""})
	touch("cmd/kv/static/a/b", time.Minute)
	touch("cmd/kv/static/a/b/d.txt", time.Minute)
	expect("new embedded file", "two 2", true, env...)
	expect("nothing once more", "two 2", false, env...)
	buildtest.Write(t, dir, map[string]string{"store/store.go": "package store\n\nconst Name = three\n"})
	touch("store/store.go", time.Minute)
	for range 2 {
		_, err := Build(t.Context(), &config.Program{Name: "kv", Package: "./cmd/kv"}, Options{Dir: dir, Env: env})
		buildtest.WantError(t, err, diagnostics.ProgramBuild, "undefined: three")
	}
	// Just edited: the clock of the file system may not tell it from an edit to come.
	buildtest.Write(t, dir, map[string]string{"store/store.go": "package store\n\nconst Name = \"four\"\n"})
	expect("fresh", "four 2", true, env...)
	expect("still fresh", "four 2", true, env...)
}

// TestBuildBroken: what a program that does not build is made of is known all
// the same, so that the next run of the test is not answered from the cache.
func TestBuildBroken(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	tests := []struct {
		name, pkg string
		files     map[string]string
		texts     []string
		inputs    []string
	}{
		{"type error", "./cmd/kv", map[string]string{"store/store.go": "package store\n\nconst Name = undefinedName\n"},
			[]string{"cause: store/store.go:3:14: undefined: undefinedName", "go build of ./cmd/kv failed", "# example.com/kv/store"},
			[]string{"cmd/kv/main.go", "cmd/kv/words.txt", "store/store.go", "go.mod"}},
		{"syntax error", "./cmd/kv", map[string]string{"store/store.go": "package store\n\nconst Name = \n}\n"},
			[]string{"store/store.go:4:1: syntax error"}, []string{"cmd/kv/main.go", "store/store.go", "go.mod"}},
		{"missing file", "./cmd/kv", map[string]string{"cmd/kv/main.go": strings.Replace(main, "words.txt", "word.txt", 1)},
			[]string{"pattern word.txt: no matching files found"}, []string{"cmd/kv", "cmd/kv/main.go", "go.mod"}},
		{"missing import", "./cmd/kv", map[string]string{"store/store.go": "package store\n\nimport _ \"example.com/nowhere\"\n\nconst Name = \"\"\n"},
			[]string{"no required module provides package example.com/nowhere", "go get example.com/nowhere"}, []string{"store/store.go", "go.mod"}},
		{"missing package", "./cmd/vk", nil, []string{"cmd/vk", "directory not found"}, []string{"go.mod"}},
		{"folder", "cmd/kv", nil, []string{"cause: cmd/kv is not a standard library package; did you mean ./cmd/kv?"}, []string{"go.mod"}},
		{"missing module", "example.com/server", nil, []string{"no required module provides package example.com/server", "go get example.com/server"}, []string{"go.mod"}},
		{"library", "./store", nil, []string{"./store is package store, not main"}, []string{"store/store.go", "go.mod"}},
		{"broken go.mod", "./cmd/kv", map[string]string{"go.mod": "modul x\n"}, []string{"go.mod:1: unknown directive: modul"}, nil},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			dir := buildtest.Module(t, files())
			buildtest.Write(t, dir, test.files)
			x, err := Build(t.Context(), &config.Program{Name: "kv", Package: test.pkg}, Options{Dir: dir})
			buildtest.WantError(t, err, diagnostics.ProgramBuild, test.texts...)
			if x == nil {
				t.Fatal("no inputs")
			}
			got := relative(dir, x.Inputs)
			for _, name := range test.inputs {
				if !slices.Contains(got, name) {
					t.Errorf("%s is no input; these are: %q", name, got)
				}
			}
		})
	}
}

// TestBuildWhere has what a program is made of where not all is in its own module.
func TestBuildWhere(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	lib := map[string]string{"lib/go.mod": "module example.com/lib\n\ngo 1.26\n", "lib/lib.go": "package lib\n\nconst Name = \"lib\"\n"}
	server := "package main\n\nimport \"example.com/lib\"\n\nfunc main() { println(lib.Name) }\n"
	require := "\nrequire example.com/lib v0.0.0\n"
	tests := []struct {
		name, dir, pkg string
		files          map[string]string
		inputs         []string
	}{
		{"replaced module", "kv", "./server", map[string]string{"kv/go.mod": goMod + require + "\nreplace example.com/lib => ../lib\n", "kv/server/main.go": server},
			[]string{"kv/go.mod", "kv/server", "kv/server/main.go", "lib", "lib/go.mod", "lib/lib.go"}},
		{"workspace", "kv", "./server", map[string]string{"go.work": "go 1.26\n\nuse ./kv\nuse ./lib\n", "kv/go.mod": goMod, "kv/server/main.go": server},
			[]string{"go.work", "kv/go.mod", "kv/server", "kv/server/main.go", "lib", "lib/go.mod", "lib/lib.go"}},
		{"vendored", "kv", "./server", map[string]string{"kv/go.mod": goMod + require, "kv/server/main.go": server,
			"kv/vendor/modules.txt": "# example.com/lib v0.0.0\n## explicit; go 1.26\nexample.com/lib\n", "kv/vendor/example.com/lib/lib.go": "package lib\n\nconst Name = \"lib\"\n"},
			[]string{"kv/go.mod", "kv/server", "kv/server/main.go", "kv/vendor/modules.txt"}},
		{"other module's command", "kv", "example.com/lib/cmd/lib", map[string]string{"kv/go.mod": goMod + require + "\nreplace example.com/lib => ../lib\n", "kv/kv.go": "package kv\n",
			"lib/cmd/lib/main.go": server},
			[]string{"kv/go.mod", "lib", "lib/cmd/lib", "lib/cmd/lib/main.go", "lib/go.mod", "lib/lib.go"}},
		{"root of the module", "kv", ".", map[string]string{"kv/go.mod": goMod, "kv/main.go": "package main\n\nfunc main() { println(\"lib\") }\n"},
			[]string{"kv", "kv/go.mod", "kv/main.go"}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			dir := buildtest.Module(t, lib)
			buildtest.Write(t, dir, test.files)
			b := &Builder{Program: &config.Program{Name: "lib", Package: test.pkg}, Options: &Options{Dir: filepath.Join(dir, test.dir)}, Go: "go"}
			env, err := b.Environment(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			made, err := b.List(t.Context(), env)
			if err != nil {
				t.Fatal(err)
			}
			if made.Name != "main" {
				t.Errorf("it is package %q", made.Name)
			}
			if diff := cmp.Diff(test.inputs, relative(dir, made.Inputs)); diff != "" {
				t.Errorf("inputs (-want +got):\n%s", diff)
			}
			if test.name != "workspace" {
				return // one is enough to show that it is built where it is listed
			}
			x := mustBuild(t, b.Program, *b.Options)
			if got := says(t, x); got != "lib" || !slices.Equal(x.Inputs, made.Inputs) {
				t.Errorf("it says %q, and its inputs are %q", got, x.Inputs)
			}
		})
	}
}

// TestBuildAsTests has builds with other flags beside each other.
func TestBuildAsTests(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	dir := buildtest.Module(t, map[string]string{
		"go.mod":  goMod,
		"main.go": "package main\n\nvar word = \"plain\"\n\nfunc main() { println(word) }\n",
		"race.go": "//go:build race\n\npackage main\n\nfunc init() { word = \"race\" }\n",
		"tag.go":  "//go:build integration\n\npackage main\n\nfunc init() { word = \"tag\" }\n",
	})
	p := &config.Program{Name: "kv", Package: "."}
	settings := func(x *Executable) map[string]string {
		info, err := buildinfo.ReadFile(x.Path)
		if err != nil {
			t.Fatal(err)
		}
		m := map[string]string{}
		for _, s := range info.Settings {
			m[s.Key] = s.Value
		}
		return m
	}
	paths := map[string]bool{}
	for _, test := range []struct {
		flags    Flags
		says     string
		settings map[string]string
	}{
		{flagsOf([]debug.BuildSetting{{Key: "-race", Value: "true"}}, ""), "race", map[string]string{"-race": "true"}},
		{flagsOf([]debug.BuildSetting{{Key: "CGO_ENABLED", Value: "0"}, {Key: "-tags", Value: "integration"}, {Key: "-ldflags", Value: "-s -w"}}, "atomic"), "tag",
			map[string]string{"CGO_ENABLED": "0", "-ldflags": "-s -w", "-cover": "true"}},
	} {
		x := mustBuild(t, p, Options{Dir: dir, Flags: test.flags})
		cmd := exec.Command(x.Path)
		cmd.Env = append(os.Environ(), "GOCOVERDIR="+t.TempDir())
		if out, err := cmd.CombinedOutput(); err != nil || strings.TrimSpace(string(out)) != test.says {
			t.Errorf("built with %v it says %q, %v; want %q", test.flags, out, err, test.says)
		}
		got := settings(x)
		for key, value := range test.settings {
			if got[key] != value {
				t.Errorf("built with %v its %s is %q", test.flags, key, got[key])
			}
		}
		paths[x.Path] = true
	}
	for path := range paths {
		if _, err := os.Stat(path); err != nil || len(paths) != 2 {
			t.Errorf("of 2 builds there are %v: %v", paths, err)
		}
	}
}

func TestTestFlags(t *testing.T) {
	testenv.NeedExtended(t)
	got := flagsOf([]debug.BuildSetting{
		{Key: "-buildmode", Value: "exe"}, {Key: "-compiler", Value: "gc"}, {Key: "-race", Value: "true"}, {Key: "-tags", Value: "a,b"}, {Key: "-trimpath", Value: "true"},
		{Key: "-gcflags", Value: "all=-N -l"}, {Key: "-cover", Value: "true"}, {Key: "DefaultGODEBUG", Value: "x=1"}, {Key: "CGO_ENABLED", Value: "1"}, {Key: "CGO_CFLAGS", Value: ""},
		{Key: "GOARCH", Value: "arm64"}, {Key: "GOOS", Value: "linux"}, {Key: "GOARM64", Value: "v8.0"}, {Key: "vcs.revision", Value: "1"},
	}, "set")
	want := Flags{
		Args: []string{"-race=true", "-tags=a,b", "-trimpath=true", "-gcflags=all=-N -l", "-cover", "-covermode=set"},
		Env:  []string{"CGO_ENABLED=1", "CGO_CFLAGS=", "GOARCH=arm64", "GOOS=linux", "GOARM64=v8.0"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	own := TestFlags(testing.CoverMode())
	if !slices.ContainsFunc(own.Env, func(kv string) bool { return strings.HasPrefix(kv, "GOARCH=") }) {
		t.Errorf("the flags of this test binary have no GOARCH: %v", own)
	}
	if _, err := Build(t.Context(), &config.Program{Name: "kv", Package: "."}, Options{Dir: buildtest.Module(t, map[string]string{"go.mod": goMod, "main.go": "package main\n\nfunc main() {}\n"}), Flags: own}); err != nil {
		t.Errorf("go build does not take them: %s", buildtest.Explain(err))
	}
}

// TestBuildTogether has processes that all want the same build, and one that is
// killed while it builds.
func TestBuildTogether(t *testing.T) {
	testenv.NeedExtended(t)
	builds := buildtest.OwnCache(t)
	dir := buildtest.Module(t, files())
	child := func() *exec.Cmd {
		cmd := exec.Command(os.Args[0], dir)
		cmd.Env = append(os.Environ(), envBuilder+"=1")
		cmd.Stderr = os.Stderr
		return cmd
	}
	doomed := child()
	if err := doomed.Start(); err != nil {
		t.Fatal(err)
	}
	for begin := time.Now(); ; time.Sleep(time.Millisecond) {
		if locks, _ := filepath.Glob(filepath.Join(glob(builds), "*", "lock")); len(locks) > 0 {
			break
		}
		if time.Since(begin) > time.Minute {
			t.Fatal("it does not begin")
		}
	}
	doomed.Process.Kill()
	doomed.Wait()
	var wg sync.WaitGroup
	outs := make([]string, 3)
	for i := range outs {
		wg.Go(func() {
			out, err := child().Output()
			if err != nil {
				t.Error(err)
			}
			outs[i] = string(out)
		})
	}
	wg.Wait()
	for _, out := range outs {
		if out != outs[0] || !strings.Contains(out, "hello store") {
			t.Errorf("one says %q, another %q", outs[0], out)
		}
	}
}

// envBuilder makes the test binary run playBuild instead of the tests.
const envBuilder = "GOBUILD_TEST_BUILDER"

func TestMain(m *testing.M) {
	if os.Getenv(envBuilder) != "" {
		playBuild(os.Args[1])
		return
	}
	m.Run()
}

// playBuild is a process that builds and runs a program.
func playBuild(dir string) {
	x, err := Build(context.Background(), &config.Program{Name: "kv", Package: "./cmd/kv"}, Options{Dir: dir})
	if err != nil {
		fmt.Println(buildtest.Explain(err))
		os.Exit(1)
	}
	out, err := exec.Command(x.Path).CombinedOutput()
	fmt.Println(x.Key, x.Path, string(bytes.TrimSpace(out)), err)
}

func TestBuildWithoutCache(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	t.Setenv("XDG_CACHE_HOME", "/dev/null/cache")
	root := t.TempDir()
	x := mustBuild(t, &config.Program{Name: "kv", Package: "./cmd/kv"}, Options{Dir: buildtest.Module(t, files()), Root: func() (string, error) { return root, nil }})
	if !strings.HasPrefix(x.Path, root+"/") || says(t, x) != "hello store" {
		t.Errorf("built as %s; the root is %s", x.Path, root)
	}
}

// A go command that the system does not start says nothing of the program.
func TestBuildNotStarted(t *testing.T) {
	buildtest.OwnCache(t)
	bin := t.TempDir()
	if err := os.WriteFile(filepath.Join(bin, "go"), []byte("\x7f"), 0o755); err != nil {
		t.Fatal(err)
	}
	dir := buildtest.Module(t, files())
	_, err := Build(t.Context(), &config.Program{Name: "kv", Package: "./kv"}, Options{Dir: dir, Env: append(os.Environ(), "PATH="+bin)})
	buildtest.WantError(t, err, diagnostics.ExecFormat, "start the go command")
}

func TestLongBuildShowsProgress(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	p := &config.Program{Name: "kv", Package: "./cmd/kv"}
	o := Options{Dir: buildtest.Module(t, files())}
	x := mustBuild(t, p, o)
	defer lockBuild(t, filepath.Dir(filepath.Dir(x.Path)))() // as if another process were building it

	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	defer func(stderr *os.File) { os.Stderr = stderr }(os.Stderr)
	os.Stderr = w
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	first := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(r).ReadString('\n')
		first <- line
		cancel()
	}()
	Build(ctx, p, o)
	w.Close()
	if line := <-first; !strings.HasPrefix(line, "dist: building program kv: elapsed: ") {
		t.Errorf("standard error has %q", line)
	}
}

func TestBuildCancelled(t *testing.T) {
	buildtest.OwnCache(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Build(ctx, &config.Program{Name: "kv", Package: "./cmd/kv"}, Options{Dir: buildtest.Module(t, files())}); !errors.Is(err, context.Canceled) {
		t.Errorf("error %v; want context.Canceled", err)
	}
}

func TestPrune(t *testing.T) {
	all := t.TempDir()
	now := time.Now()
	key := func(c string) string { return strings.Repeat(c, 32) }
	for name, age := range map[string]time.Duration{
		"stale-1/" + key("a"): keepBuilds + time.Hour, "busy-1/" + key("a"): keepBuilds + time.Hour,
		"kv-1/" + key("a"): time.Minute, "kv-1/" + key("b"): keepOutputs + time.Hour, "kv-1/" + key("c"): time.Hour, "kv-1/no-output": keepBuilds,
		"idle-1/" + key("a"): keepOutputs + time.Hour,
	} {
		dir := filepath.Join(all, name)
		if err := writable(filepath.Dir(dir)); err != nil {
			t.Fatal(err)
		}
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		os.Chtimes(dir, now.Add(-age), now.Add(-age))
	}
	for name, age := range map[string]time.Duration{"stale-1": keepBuilds + time.Hour, "busy-1": keepBuilds + time.Hour, "kv-1": time.Minute, "idle-1": keepOutputs + time.Hour} {
		os.Chtimes(filepath.Join(all, name), now.Add(-age), now.Add(-age))
	}
	unlock := lockBuild(t, filepath.Join(all, "busy-1"))
	defer unlock()
	prune(all, now)
	var left []string
	for _, dir := range []string{"*", "*/*"} {
		names, _ := filepath.Glob(filepath.Join(all, dir))
		left = append(left, relative(all, names)...)
	}
	left = slices.DeleteFunc(left, func(name string) bool { return strings.HasSuffix(name, "/lock") })
	want := []string{"busy-1", "idle-1", "kv-1", "busy-1/" + key("a"), "idle-1/" + key("a"), "kv-1/" + key("a"), "kv-1/" + key("c"), "kv-1/no-output"}
	if diff := cmp.Diff(want, left); diff != "" {
		t.Errorf("what is left (-want +got):\n%s", diff)
	}
}

func TestCommand(t *testing.T) {
	dir := buildtest.Module(t, map[string]string{"bin/kv": "#!/bin/sh\necho one\n", "text": "no program"})
	kv := filepath.Join(dir, "bin", "kv")
	if err := os.Chmod(kv, 0o755); err != nil {
		t.Fatal(err)
	}
	env := []string{"PATH=/nowhere:relative:" + dir + ":" + filepath.Dir(kv)}
	for _, name := range []string{kv, "./bin/kv", "kv"} {
		x := mustBuild(t, &config.Program{Name: "kv", Command: []string{name}}, Options{Dir: dir, Env: env})
		if x.Path != kv || !slices.Equal(x.Inputs, []string{kv}) || says(t, x) != "one" {
			t.Errorf("%s is %+v", name, x)
		}
		buildtest.Write(t, dir, map[string]string{"bin/kv": "#!/bin/sh\necho " + name + "\n"})
		if other := mustBuild(t, &config.Program{Name: "kv", Command: []string{name}}, Options{Dir: dir, Env: env}); other.Key == x.Key {
			t.Error("it has changed, and its key has not")
		}
		buildtest.Write(t, dir, map[string]string{"bin/kv": "#!/bin/sh\necho one\n"})
	}
	for name, want := range map[string]struct {
		code diagnostics.Code
		text string
	}{
		"vk": {diagnostics.ExecNotFound, "vk"}, "./vk": {diagnostics.ExecNotFound, filepath.Join(dir, "vk")},
		"./text": {diagnostics.ExecPermission, "permission denied"}, "text": {diagnostics.ExecPermission, filepath.Join(dir, "text")},
		"./bin": {diagnostics.ExecPermission, "bin"}, "kv@v1.2.3": {diagnostics.ExecNotFound, "a command has no version: `package` takes one"},
	} {
		_, err := Build(t.Context(), &config.Program{Name: "kv", Command: []string{name}}, Options{Dir: dir, Env: env})
		buildtest.WantError(t, err, want.code, want.text)
	}
}

func lockBuild(t testing.TB, dir string) (unlock func()) {
	lock := flock.New(filepath.Join(dir, "lock"))
	if ok, err := lock.TryLock(); !ok || err != nil {
		t.Fatal(ok, err)
	}
	return func() { lock.Close() }
}

// TestTestCache has Go's test cache answer as long as the program is the same,
// and not any longer, although somebody else has built it.
func TestTestCache(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	dir, list := buildtest.Module(t, files()), filepath.Join(t.TempDir(), "inputs")
	buildtest.Write(t, dir, map[string]string{
		"go.mod":  strings.Replace(goMod, "1.26", "1.26.0", 1),
		"go.work": fmt.Sprintf("go 1.26.0\n\nuse %q\nuse .\nuse ../beside\nuse ../touch\n", root),
		// The go command knows of no file there.
		"../beside/go.mod": "module example.com/beside\n\ngo 1.26\n", "../beside/beside.go": "package beside\n",
		// Only a module below dist's path may import its internal packages.
		"../touch/go.mod":   "module github.com/distkit/dist/touch\n\ngo 1.26\n",
		"../touch/touch.go": "package touch\n\nimport \"github.com/distkit/dist/internal/sys/inputs\"\n\nvar All = inputs.Touch\n",
		"store/beside.go":   "package store\n\nimport _ \"example.com/beside\"\n",
		"kv_test.go": fmt.Sprintf(`package kv

import (
	"os"
	"strings"
	"testing"

	"github.com/distkit/dist/touch"
)

func Test(t *testing.T) {
	inputs, err := os.ReadFile(%q)
	if err != nil {
		t.Fatal(err)
	}
	touch.All(strings.Split(string(inputs), "\n")...)
}
`, list),
	})
	clock := time.Now().Add(-24 * time.Hour)
	touch := func(path string, at time.Time) {
		if err := os.Chtimes(path, at, at); err != nil {
			t.Error(err)
		}
	}
	filepath.WalkDir(filepath.Dir(dir), func(path string, _ fs.DirEntry, err error) error {
		touch(path, clock)
		return err
	})
	build := func() {
		x := mustBuild(t, &config.Program{Name: "kv", Package: "./cmd/kv"}, Options{Dir: dir})
		if err := os.WriteFile(list, []byte(strings.Join(x.Inputs, "\n")), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cached := func() bool {
		cmd := exec.Command("go", "test", "-vet=off", ".")
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return strings.Contains(string(out), "(cached)")
	}
	build()
	if cached() {
		t.Error("the cache answers at first")
	}
	for name, file := range map[string]struct{ path, text string }{
		"a source":       {"store/store.go", "package store\n\nconst Name = \"changed\"\n"},
		"a new file":     {"store/new.go", "package store\n\nfunc init() { println(\"changed\") }\n"},
		"another module": {"../beside/beside.go", "package beside\n\nfunc init() { println(\"changed\") }\n"},
	} {
		buildtest.Write(t, dir, map[string]string{file.path: file.text})
		// Later than it was, but not so lately that the go command distrusts it.
		clock = clock.Add(time.Minute)
		touch(filepath.Join(dir, file.path), clock)
		if name == "a new file" {
			touch(filepath.Dir(filepath.Join(dir, file.path)), clock)
		}
		if cached() {
			t.Errorf("%s has changed, and the cache answers", name)
		}
	}
	build() // which leaves all as it is that the test has looked at
	buildtest.Write(t, dir, map[string]string{"other/other.go": "package other\n\nconst Changed = 1\n"})
	if !cached() {
		t.Error("the test ran, and only a package has changed that the program does not have")
	}
}

// BenchmarkBuild is a build that has nothing to do.
func BenchmarkBuild(b *testing.B) {
	buildtest.OwnCache(b)
	dir := buildtest.Module(b, files())
	old(b, dir)
	p, o := &config.Program{Name: "kv", Package: "./cmd/kv"}, Options{Dir: dir}
	mustBuild(b, p, o)
	for b.Loop() {
		mustBuild(b, p, o)
	}
}

// A program that is like another has the same package, and only another name.
func TestProgramsShareABuild(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	dir := buildtest.Module(t, files())
	old(t, dir)
	var built []os.FileInfo
	for _, name := range []string{"primary", "replica"} {
		x := mustBuild(t, &config.Program{Name: name, Package: "./cmd/kv"}, Options{Dir: dir})
		info, err := os.Stat(x.Path)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(info.Name(), name) || says(t, x) != "hello store" {
			t.Errorf("%s runs %s, which says %q", name, x.Path, says(t, x))
		}
		built = append(built, info)
	}
	if !os.SameFile(built[0], built[1]) {
		t.Error("each program has a file of its own")
	}
}
