package gobuild

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/sys/goflags"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/buildtest"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestEveryFlag fails if a release of Go adds a build flag, until a maintainer has decided what it means for programs.
func TestEveryFlag(t *testing.T) {
	buildtest.OwnCache(t)
	root := buildtest.Module(t, map[string]string{"go.mod": goMod, "sub/x.mod": goMod, "sub/o.json": `{"Replace": {"a.go": "b.go"}}`})
	sub := filepath.Join(root, "sub")
	irrelevant := strings.Fields("C json modcacherw n p v work x coverprofile") // the last one arrives as the cover mode
	// From a value that is given in sub to the one that means the same in root.
	honoured := map[string][2]string{
		"asmflags": {".=-S", "./sub=-S"}, "gccgoflags": {"all=-O2", "all=-O2"}, "gcflags": {"../...=-N -l", "./...=-N -l"}, "ldflags": {"-X a.b=./c", "-X a.b=./c"},
		"coverpkg": {"./...,a.com/b", "./sub/...,a.com/b"}, "covermode": {"count", "count"},
		"buildmode": {"pie", "pie"}, "compiler": {"gccgo", "gccgo"}, "installsuffix": {"x", "x"}, "mod": {"vendor", "vendor"}, "tags": {"a,b", "a,b"},
		"modfile": {"x.mod", sub + "/x.mod"}, "pgo": {"cpu.out", sub + "/cpu.out"}, "pkgdir": {"../pkg", root + "/pkg"},
		"overlay": {"o.json", sub + "/b.go"}, "toolexec": {"./tool -v", "'" + sub + "/tool' -v"},
	}
	for name := range strings.FieldsSeq("a asan buildvcs cover linkshared msan race trimpath") {
		honoured[name] = [2]string{"true", "true"}
	}
	resolve := func(variable string, args ...string) (b *Builder, key string) {
		b = &Builder{Program: &config.Program{Name: "kv", Package: "."}, Options: &Options{
			Dir: root, Env: []string{"GOFLAGS=-v " + variable}, Flags: Flags{Args: goflags.OfCommandLine(args), Dir: sub},
		}}
		err := b.ResolveFlags(t.Context())
		if err == nil {
			key, err = b.dir()
		}
		if err != nil {
			t.Fatal(buildtest.Explain(err))
		}
		return b, key + b.FlagState()
	}
	_, plain := resolve("")
	if b, _ := resolve("-tags=variable", "-tags=line"); !slices.Equal(b.Options.Flags.Args, []string{"-tags=line"}) {
		t.Errorf("the command line does not override GOFLAGS: %q", b.Options.Flags.Args)
	}

	for topic, pattern := range map[string]string{"build": `(?m)^\t-(\w+)`, "testflag": `(?m)^\t-(cover\w*)`} {
		help, err := exec.Command("go", "help", topic).Output()
		listed := regexp.MustCompile(pattern).FindAllStringSubmatch(string(help), -1)
		if err != nil || len(listed) < 4 {
			t.Fatalf("go help %s lists %q: %v", topic, listed, err)
		}
		for _, match := range listed {
			name := match[1]
			values, isHonoured := honoured[name]
			if !isHonoured && !slices.Contains(irrelevant, name) {
				t.Errorf("go help %s lists -%s, which is neither honoured nor irrelevant", topic, name)
			}
			given := "-" + name + "=" + values[0]
			b, key := resolve("", given)
			got := goflags.Value(b.Options.Flags.Args, name) + b.Overlay[sub+"/a.go"]
			if got != values[1] || (key != plain) != isHonoured {
				t.Errorf("%s becomes %q, want %q; changes the key: %v", given, got, values[1], key != plain)
			}
			if _, inVariable := resolve(goflags.Join([]string{given})); inVariable != key {
				t.Errorf("%s has another key in GOFLAGS than on the command line", given)
			}
		}
	}
}

func TestOverlay(t *testing.T) {
	const variable = "TEST_OVERLAY_MODULE"
	p := &config.Program{Name: "kv", Package: "./cmd/kv"}
	if dir := os.Getenv(variable); dir != "" {
		fmt.Println(says(t, mustBuild(t, p, Options{Dir: dir, Flags: TestFlags("")})))
		return
	}
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	dir := buildtest.Module(t, files())
	replace := func(name string) {
		buildtest.Write(t, dir, map[string]string{"other/mutant": "package store\n\nconst Name = `" + name + "`\n"})
	}
	replace("first")
	buildtest.Write(t, dir, map[string]string{
		"other/overlay": `{"Replace": {"../store/store.go": "mutant"}}`,
		"goenv":         "GOFLAGS=-ldflags=-w -overlay=overlay\n",
	})
	old(t, dir)

	o := Options{Dir: dir, Env: append(os.Environ(), "GOFLAGS=", "GOENV="+dir+"/goenv"), Flags: Flags{Dir: dir + "/other"}}
	for _, name := range []string{"first", "again"} {
		replace(name)
		if x := mustBuild(t, p, o); says(t, x) != "hello "+name || !slices.Contains(x.Inputs, inputs.Unknown) {
			t.Errorf("with the overlay %q it says %q, and has the inputs %q", name, says(t, x), x.Inputs)
		}
	}
	if got := says(t, mustBuild(t, p, Options{Dir: dir})); got != "hello store" {
		t.Errorf("without the overlay it says %q", got)
	}
	o.Flags.Args = []string{"-cover"}
	_, err := Build(t.Context(), p, o)
	buildtest.WantError(t, err, diagnostics.ProgramBuild, "with -cover the go command compiles the original")

	overlay := filepath.Join(dir, "absolute")
	if err := (goflags.Overlay{dir + "/store/store.go": dir + "/other/mutant"}).Write(overlay); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second time, go test runs the file of -o
		cmd := exec.Command("go", "-C", "..", "test", "-o", dir+"/test", "-count=1", "-v", "-vet=off", "./gobuild", "-run", "^TestOverlay$", "-overlay", overlay)
		cmd.Env = append(cmd.Environ(), variable+"="+dir)
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), "hello again") {
			t.Errorf("go test -overlay: %v\n%s", err, out)
		}
	}
}

// A tool tells the go command that it has changed by its answer to -V=full, so dist has to let it ask.
func TestToolexecRunsOnceInEachProcess(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	dir, mark := buildtest.Module(t, files()), filepath.Join(t.TempDir(), "ran")
	old(t, dir)
	o := Options{Dir: dir, Flags: Flags{Args: []string{"-toolexec=" + goflags.Join([]string{"sh", "-c", `: >"$0"; exec "$@"`, mark})}}}
	for i, isNewProcess := range []bool{true, false, true} {
		if isNewProcess {
			expired.Clear()
		}
		mustBuild(t, &config.Program{Name: "kv", Package: "./cmd/kv"}, o)
		if ran := os.Remove(mark) == nil; ran != isNewProcess {
			t.Errorf("build %d: the tool has run: %v", i, ran)
		}
	}
}

func TestCoverpkg(t *testing.T) {
	testenv.NeedExtended(t)
	buildtest.OwnCache(t)
	dir, counters := buildtest.Module(t, map[string]string{
		"go.mod":  goMod,
		"main.go": "package main\n\nimport (\n\"example.com/kv/in\"\n\"example.com/kv/out\"\n)\n\nfunc main() { in.F(); out.F() }\n",
		"in/a.go": "package in\n\nfunc F() { print() }\n", "out/a.go": "package out\n\nfunc F() { print() }\n",
	}), t.TempDir()
	t.Setenv("GOCOVERDIR", counters)
	says(t, mustBuild(t, &config.Program{Name: "kv", Package: "."}, Options{Dir: dir, Flags: Flags{Args: []string{"-coverpkg=."}, Dir: dir + "/in"}}))
	if got := fmt.Sprint(contents(t, counters)); !strings.Contains(got, "example.com/kv/in") || strings.Contains(got, "example.com/kv/out") {
		t.Errorf("the coverage data is %q", got)
	}
}

func TestHasTakesLastFlag(t *testing.T) {
	f := Flags{Args: []string{"-race", "-cover=false", "-race=false", "-cover"}}
	if f.Has("-race") || !f.Has("-cover") {
		t.Errorf("%v: -race is %v, and -cover %v", f.Args, f.Has("-race"), f.Has("-cover"))
	}
}

func TestJSONInTheSettingsOfGo(t *testing.T) {
	root := buildtest.Module(t, map[string]string{"go.mod": goMod, "go.env": "GOFLAGS=-json -tags=a\n"})
	env := append(os.Environ(), "GOFLAGS=", "GOENV="+filepath.Join(root, "go.env"))
	b := &Builder{Go: "go", Program: &config.Program{Name: "kv", Package: "."}, Options: &Options{Dir: root, Env: env}}
	if err := b.ResolveFlags(t.Context()); err != nil {
		t.Fatal(buildtest.Explain(err))
	}
	if got := b.Options.Flags.Args; !slices.Equal(got, []string{"-tags=a"}) {
		t.Errorf("got the flags %q", got)
	}
}
