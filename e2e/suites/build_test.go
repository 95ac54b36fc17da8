//go:build linux && (amd64 || arm64)

package suites

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/distkit/dist/internal"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/simbuild"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// newModule returns a copy of a module in testdata. Unlike that of newShop, the test may edit it.
func newModule(t *testing.T, name string) shop {
	testenv.NeedExtended(t)
	t.Parallel()
	archive, err := txtar.ParseFile("testdata/" + name + ".txtar")
	if err != nil {
		t.Fatal(err)
	}
	s := shop{t: t, dir: testenv.StableDir(t, t.Name()), temp: t.TempDir()}
	for _, f := range archive.Files {
		writeFile(t, filepath.Join(s.dir, f.Name), f.Data)
	}
	return s
}

func writeFile(t *testing.T, name string, data []byte) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o777), os.WriteFile(name, data, 0o666)); err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func goEnv(t *testing.T, name string) string {
	t.Helper()
	out, err := exec.Command("go", "env", name).Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

// simulateFlake finds the flake of testdata/flake.txtar, which real Go never shows.
const simulateFlake = `"$DISTKIT" simulate -real=false -count=4 `

func TestDamagedToolsAreRepaired(t *testing.T) {
	s := newModule(t, "flake")
	cache := testenv.StableDir(t, "a damaged cache")
	line := "XDG_CACHE_HOME='" + cache + "' GOCACHE='" + goEnv(t, "GOCACHE") + "' " + simulateFlake
	s.run(line, 1, `sold twice`)

	empty := func([]byte) []byte { return nil }
	halve := func(data []byte) []byte { return data[:len(data)/2] }
	zero := func(data []byte) []byte { clear(data[len(data)/8:]); return data }
	rename := func(data []byte) []byte { return bytes.ReplaceAll(data, []byte("package "), []byte("pickage ")) }
	dropLine := func(data []byte) []byte { return data[:bytes.LastIndex(data, []byte("packagefile"))] }
	for _, damages := range []map[string]func([]byte) []byte{
		{"link-*/*/link": empty, "simulate-*/*/simulate": halve, "simulate-*/output": halve, "simulator-*/importcfg-*": dropLine},
		{"link-*/*/link": zero, "link-*/output": zero, "toolexec-*/*/toolexec": zero, "toolexec-*/toolexec/*.go": rename},
		{"simulator-*/internal/sim/job/*.go": rename, "toolexec-*/hook/*.go": rename, "*/importcfg-*": empty},
	} {
		for pattern, damage := range damages {
			names, _ := filepath.Glob(filepath.Join(cache, "dist", "build", pattern))
			if names == nil {
				t.Fatalf("the cache has no %s", pattern)
			}
			for _, name := range names {
				writeFile(t, name, damage(readFile(t, name)))
			}
		}
		s.run(line, 1, `sold twice`)
	}
}

// damagedGoCache returns a cache with the entries of the user's, in which one archive has lost most of its contents. It consists
// of links, since a cold cache would compile the standard library twice.
func damagedGoCache(t *testing.T, archive string) string {
	shared, private := goEnv(t, "GOCACHE"), t.TempDir()
	own := filepath.Join(private, filepath.Base(filepath.Dir(archive)))
	data := readFile(t, archive)
	clear(data[1000:]) // the go command reads the build ID
	writeFile(t, filepath.Join(own, filepath.Base(archive)), data)
	for from, to := range map[string]string{shared: private, filepath.Dir(archive): own} {
		entries, err := os.ReadDir(from)
		if err != nil {
			t.Fatal(err)
		}
		for _, e := range entries {
			if err := os.Symlink(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil && !os.IsExist(err) {
				t.Fatal(err)
			}
		}
	}
	return private
}

// simulatedArchives runs a command that builds a simulation, and returns the archives
// that it has linked, by their packages.
func simulatedArchives(s shop, line string, status int) map[string]string {
	dir := s.t.TempDir()
	const script = `for arg; do
	if [ "$previous" = -importcfg ] && grep -q sim/machine= "$arg"; then cp "$arg" "$0.importcfg"; fi
	previous=$arg
done
exec "$@"`
	spy := filepath.Join(dir, "spy")
	writeFile(s.t, spy, []byte(script))
	s.run(line+` -toolexec='sh `+spy+`'`, status)
	archives := make(map[string]string)
	for line := range strings.Lines(string(readFile(s.t, spy+".importcfg"))) {
		pkg, archive, _ := strings.Cut(strings.TrimPrefix(strings.TrimSpace(line), "packagefile "), "=")
		archives[pkg] = archive
	}
	return archives
}

func TestDamagedGoCacheIsNotALimit(t *testing.T) {
	s := newModule(t, "flake")
	s.run(simulateFlake, 1, `sold twice`) // so that all archives are in the cache
	archives := simulatedArchives(s, simulateFlake, 1)
	// The simulator's own, one that only the tests import, and one with sites, without which the build would succeed.
	for _, pkg := range []string{"github.com/distkit/dist/internal/sim/kernel", "testing", "example.com/flake/stock"} {
		s.run("GOCACHE='"+damagedGoCache(t, archives[pkg])+"' "+simulateFlake, 2,
			filepath.Base(archives[pkg])+` is damaged: .*go clean -cache`)
	}
}

func TestNextRunRemovesTheDirectoryOfAKilledOne(t *testing.T) {
	s := newModule(t, "flake")
	// The go command starts this script, and distkit has started the go command.
	killer := filepath.Join(t.TempDir(), "killer")
	writeFile(t, killer, []byte(`if mkdir "$0.once" 2>/dev/null; then kill -9 "$DISTKIT_PID"; fi; exit 1`))
	cmd := s.command(`DISTKIT_PID=$$ ` + simulateFlake + `-toolexec='sh ` + killer + `'`)
	if out, _ := cmd.CombinedOutput(); cmd.ProcessState.Exited() {
		t.Fatalf("it was not killed: %v\n%s", cmd.ProcessState, out)
	}
	if left, _ := os.ReadDir(s.temp); len(left) == 0 {
		t.Fatal("it has left nothing to remove")
	}
	s.run(simulateFlake, 1, `sold twice`) // which checks that nothing is left
}

// buildSuite calls sim.BuildSuite as distkit simulate does, and returns the packages by the last elements of their paths.
func (s shop) buildSuite(suite simbuild.Suite, env []string, flags ...string) map[string]*sim.Package {
	s.t.Helper()
	suite.Simulator, suite.Machine, suite.Dir = internal.Simulator(), internal.Machine, s.t.TempDir()
	if suite.Patterns == nil {
		suite.Patterns = []string{"./..."}
	}
	options := gobuild.Options{Dir: s.dir, Env: append(s.command("").Env, env...), Flags: gobuild.Flags{Args: flags}}
	packages := make(map[string]*sim.Package)
	isCached := func(p *sim.Package) bool {
		packages[path.Base(p.Path)] = p
		return suite.IsCached != nil && suite.IsCached(p.SuitePackage)
	}
	if err := sim.BuildSuite(s.t.Context(), sim.Suite{Suite: suite, IsCached: isCached, OnBuilt: func(*sim.Package) {}}, options); err != nil {
		s.t.Fatal(err)
	}
	return packages
}

func (s shop) appendTo(name, text string) {
	name = filepath.Join(s.dir, name)
	old, _ := os.ReadFile(name)
	writeFile(s.t, name, append(old, text...))
}

func allCached(*simbuild.SuitePackage) bool { return true }

// keys returns the keys of all packages, and checks that nothing is built for them.
func (s shop) keys(suite simbuild.Suite, env []string, flags ...string) map[string]string {
	s.t.Helper()
	suite.IsCached = allCached
	keys := make(map[string]string)
	for name, p := range s.buildSuite(suite, env, flags...) {
		if keys[name] = p.Key; p.Executable != "" {
			s.t.Errorf("%s is cached, but has the executable %q", name, p.Executable)
		}
	}
	return keys
}

// changedKeys returns the names of the packages whose keys differ.
func changedKeys(before, after map[string]string) string {
	return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(after)), func(name string) bool { return before[name] == after[name] }), " ")
}

func TestKeyChangesWithItsSources(t *testing.T) {
	s := newModule(t, "keys")
	check := func(edits [][2]string) {
		before := s.keys(simbuild.Suite{}, nil)
		for _, edit := range edits {
			file, want := edit[0], edit[1]
			s.appendTo(file, "\n")
			after := s.keys(simbuild.Suite{}, nil)
			if got := changedKeys(before, after); got != want || slices.Contains(slices.Collect(maps.Values(after)), "") {
				t.Errorf("an edit of %s changes the keys of %q, want %q: %v", file, got, want, after)
			}
			before = after
		}
	}
	check([][2]string{
		{"README.md", ""},
		{"app/app_test.go", "app"},
		{"app/external_test.go", "app"},
		{"app/golden.txt", "app"},
		{"app/app_windows.go", "app"}, // vet reads it
		{"lib/lib_test.go", "lib"},
		{"lib/lib.go", "app lib"},
		{"lib/page.html", "app lib"},
		{"lib/lib.s", "app lib"},
		{"lib/lib.h", "app lib"},
		{"untested/untested.go", "untested"},
		{"purego/purego.go", "app purego"}, // only the simulated build imports it
		{"replaced/replaced.go", "app lib"},
		{"replaced/go.mod", "app lib"},
		{"go.mod", "app lib purego untested"},
	})
	s.run("go mod vendor", 0)
	check([][2]string{{"vendor/example.com/replaced/replaced.go", "app lib"}, {"replaced/replaced.go", ""}})
}

func TestKeyChangesWithItsFlags(t *testing.T) {
	s := newModule(t, "keys")
	const all = "app lib purego untested"
	plain := s.keys(simbuild.Suite{}, nil)
	dir := t.TempDir()
	overlay, actual := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "actual.go")
	writeFile(t, overlay, fmt.Appendf(nil, `{"Replace": {"lib/added.go": %q}}`, actual))
	writeFile(t, actual, []byte("package lib\n"))
	overlaid := s.keys(simbuild.Suite{}, nil, "-overlay="+overlay)
	if got := changedKeys(overlaid, s.keys(simbuild.Suite{}, nil, "-overlay="+overlay)); got != "" || overlaid["lib"] == "" {
		t.Errorf("with the same overlay, the keys of %q change: %v", got, overlaid)
	}
	writeFile(t, actual, []byte("package lib // edited\n"))
	if got := changedKeys(overlaid, s.keys(simbuild.Suite{}, nil, "-overlay="+overlay)); !strings.Contains(got, "app lib") {
		t.Errorf("an edit of the overlay changes the keys of %q", got)
	}
	for name, test := range map[string]struct {
		keys map[string]string
		want string
	}{
		"-p":        {s.keys(simbuild.Suite{}, nil, "-p=1"), ""},
		"a pattern": {s.keys(simbuild.Suite{Patterns: []string{"./app"}}, nil), ""},
		"a secret":  {s.keys(simbuild.Suite{}, []string{"SECRET=1"}), ""},
		"-debug":    {s.keys(simbuild.Suite{Debug: true}, nil), all},
		"-cover":    {s.keys(simbuild.Suite{}, nil, "-cover"), all},
		"GOFLAGS":   {s.keys(simbuild.Suite{}, []string{"GOFLAGS=-trimpath"}), all},
		"go env":    {s.keys(simbuild.Suite{}, []string{"CGO_CFLAGS=-O0"}), all},
	} {
		if got := changedKeys(plain, test.keys); got != test.want {
			t.Errorf("%s changes the keys of %q, want %q", name, got, test.want)
		}
	}
	for _, flag := range []string{"-a", "-toolexec=env", "-coverpkg=./..."} {
		if key := s.keys(simbuild.Suite{}, nil, flag)["app"]; key != "" {
			t.Errorf("with %s the key is %s", flag, key)
		}
	}
}

func TestEditDuringTheBuildLeavesNoKey(t *testing.T) {
	s := newModule(t, "keys")
	isCached := func(p *simbuild.SuitePackage) bool {
		s.appendTo("untested/untested.go", "\n")
		return p.HasTests
	}
	packages := s.buildSuite(simbuild.Suite{IsCached: isCached}, nil)
	if edited, other := packages["untested"].Key, packages["purego"].Key; edited != "" || other == "" {
		t.Errorf("the edited package has the key %q, and another has %q", edited, other)
	}
}

func TestRejectionsAgreeWithGoTest(t *testing.T) {
	s := newModule(t, "rejected")
	patterns := []string{"./...", "./missing"}
	want := map[string][]string{
		"fine":         nil,
		"importsunvet": nil,
		"copieslock":   nil,
		"unvetted":     {`unvetted.go:\d+:.*Sprintf format %d`},
		"bothvet":      {`internal_test.go:\d+:.*Logf format %d`, `external_test.go:\d+:.*Logf format %d`},
		"uncompiled":   {`uncompiled.go:\d+:.*undefined: nothing`},
		"importsbad":   {`uncompiled.go:\d+:.*undefined: nothing`},
		"signature":    {`wrong signature for TestX`},
		"noimport":     {`example.com/rejected/nowhere`},
		"missing":      {`directory not found`},
		"cgotag":       nil,
		"cgolink":      nil,
	}
	if goEnv(t, "CGO_ENABLED") == "1" {
		want["cgotag"], want["cgolink"] = []string{`cgo_test.go:\d+:.*undefined: nothing`}, []string{`relocation target .*nowhere`}
	}
	for _, vet := range []string{"", "off", "all", ""} { // no run may change what Go's cache tells a later one
		args := " -vet=" + vet + " " + strings.Join(patterns, " ")
		ofGoTest := s.run("go test"+args, 1)
		for _, real := range []string{"-real=true", "-real=false"} {
			out := s.run(`"$DISTKIT" simulate `+real+args, 2)
			for name, details := range want {
				rejection := regexp.MustCompile(`/` + name + ` \[(build|setup) failed\]`)
				// Then go test has only what does not build for simulation, unless the user asks for vet. It never links.
				isLeftOut := !slices.Contains([]string{"signature", "noimport", "missing"}, name) && vet != "all"
				if real == "-real=false" && (isLeftOut || name == "cgolink") {
					continue
				}
				isRejected := rejection.MatchString(out)
				if wrong := e2e.Wrong(out, details...); isRejected != rejection.MatchString(ofGoTest) || vet == "" && (wrong != nil || isRejected != (details != nil)) {
					t.Errorf("%s -vet=%s: %s: %v\n%s\nbut go test prints\n%s", real, vet, name, wrong, out, ofGoTest)
				}
			}
		}
	}
}

// newDistModule returns a module that requires this checkout of dist.
func newDistModule(t *testing.T) shop { return newModuleWithDist(t, "withdist") }

// newModuleWithDist is newModule for an archive without go.mod, whose module requires this checkout.
func newModuleWithDist(t *testing.T, name string) shop {
	s := newModule(t, name)
	repository, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	gomod, gosum, err := testenv.Module("example.com/"+name, repository)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(s.dir, "go.mod"), gomod)
	writeFile(t, filepath.Join(s.dir, "go.sum"), gosum)
	return s
}

// checkSimulated checks that a trial can list the tests of a package that imports dist.
func (s shop) checkSimulated(p *sim.Package) {
	s.t.Helper()
	if !p.UsesDist || p.Err != nil || p.Key == "" {
		s.t.Fatalf("got %+v", *p.SuitePackage)
	}
	names, _, err := p.List(s.t.Context(), sim.Test{Config: &config.Config{}, Launch: sim.Launch{Dir: p.Dir}})
	if err != nil || !slices.Contains(names, "TestPlain") {
		s.t.Errorf("%s lists %q: %v", p.Path, names, err)
	}
}

func TestPackagesThatImportDistAreBuilt(t *testing.T) {
	s := newDistModule(t)
	s.run("go generate ./bootstrap", 0)
	before := s.files()
	packages := s.buildSuite(simbuild.Suite{}, []string{"GOFLAGS=-mod=mod"})
	for _, name := range []string{"bootstrap", "onlydist", "explores", "indirect"} {
		s.checkSimulated(packages[name])
	}
	if p := packages["without"]; p.UsesDist || p.Executable == "" {
		t.Errorf("got %+v", *p.SuitePackage)
	}
	if after := s.files(); !slices.Equal(after, before) {
		t.Errorf("the module has changed from %q to %q", before, after)
	}
}

func TestFlakesBesideDistAreFound(t *testing.T) {
	s := newDistModule(t)
	s.run("go generate ./bootstrap", 0)
	var want []string
	for _, name := range []string{"bootstrap", "onlydist", "explores", "indirect", "without"} {
		want = append(want, `FAIL\texample.com/withdist/`+name+`\t`)
	}
	s.run(simulateFlake+"-run=Plain ./...", 1, append(want, `sold twice`)...)
}

// With DIST_SIMULATE=all, a test that cannot be simulated would run on real processes, and pass.
func TestDamagedGoCacheFailsASimulatedTest(t *testing.T) {
	s := newDistModule(t)
	s.appendTo("bootstrap/explore_test.go", "package bootstrap\n\nimport _ \"github.com/distkit/dist/explore\"\n")
	s.run("go generate ./bootstrap", 0)
	line := "DIST_SIMULATE=all XDG_CACHE_HOME='" + testenv.StableDir(t, "a cache of dist") + "' go test ./bootstrap -count=1 -run=Nodes"
	archive := simulatedArchives(s, "GOCACHE='"+goEnv(t, "GOCACHE")+"' "+line, 0)["testing"]
	s.run("GOCACHE='"+damagedGoCache(t, archive)+"' "+line, 1, filepath.Base(archive)+` is damaged: .*go clean -cache`)
}

func TestVendoredDist(t *testing.T) {
	s := newDistModule(t)
	only := simbuild.Suite{Patterns: []string{"./onlydist"}}
	checkRefused := func(want string) {
		t.Helper()
		p := s.buildSuite(only, nil)["onlydist"]
		if text := fmt.Sprint(p.Err); !errors.As(p.Err, new(sim.Unavailable)) || !p.UsesDist || e2e.Wrong(text, want, `go tool distkit simulate`, `!\n`) != nil {
			t.Errorf("got the error %q, want %q", text, want)
		}
	}
	s.run("go mod vendor", 0)
	s.checkSimulated(s.buildSuite(only, nil)["onlydist"])

	const vendored = "vendor/github.com/distkit/dist/"
	if err := os.RemoveAll(filepath.Join(s.dir, vendored, "explore")); err != nil {
		t.Fatal(err)
	}
	checkRefused(`lacks its simulator: import .*/explore in a test`)
	s.appendTo(vendored+"internal/sim/machine/machine.go", "\n")
	checkRefused(`another version of dist`)
}
