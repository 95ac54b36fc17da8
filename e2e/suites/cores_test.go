//go:build linux && (amd64 || arm64)

package suites

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal"
	"github.com/distkit/dist/internal/gobuild"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/simbuild"
)

// This file checks that simulated tests with nodes run ahead without any effect on their results, and that nothing runs twice.

// serialTests is how many tests of package many are called TestSerial. Every other one has a flake.
const serialTests = 20

// newCores returns the module of testdata/cores.txtar, and the start of a command in it.
func newCores(t *testing.T) (s shop, env string) {
	s = newModuleWithDist(t, "cores")
	source := "package many\n\nimport \"testing\"\n"
	for n := range serialTests {
		source += fmt.Sprintf("\n//dist:nodes=2 simulate\nfunc TestSerial%02d(t *testing.T) { play(t, %d) }\n", n, 1+n%2*(n+1)/4)
	}
	writeFile(t, filepath.Join(s.dir, "many/many_test.go"), []byte(source))
	s.run("go generate ./...", 0)
	return s, fmt.Sprintf("DIST_SEED= DIST_STRICT= DIST_ARTIFACTS_DIR='%s' ", t.TempDir())
}

var resultLine = regexp.MustCompile(`=== RUN.*|--- \w+: \w+|fingerprint \w+|the test fails with .*`)

func TestCoresChangeNoVerdict(t *testing.T) {
	s, env := newCores(t)
	resultsOn := func(cores int) []string {
		line := fmt.Sprintf("%s GOMAXPROCS=%d go test -vet=off -v -count=1 -run=Serial ./many", env, cores)
		return resultLine.FindAllString(s.run(line, 1, `--- PASS: TestSerial00`, `bad luck`), -1)
	}
	two, eight := resultsOn(2), resultsOn(8)
	if !slices.Equal(two, eight) || len(two) < 3*serialTests {
		t.Errorf("two cores give\n%s\nbut eight give\n%s", strings.Join(two, "\n"), strings.Join(eight, "\n"))
	}
	if begun := slices.DeleteFunc(eight, func(line string) bool { return !strings.HasPrefix(line, "=== RUN") }); !slices.IsSorted(begun) {
		t.Errorf("the tests are out of order: %q", begun)
	}
}

func TestCommandSimulatesNothingTwice(t *testing.T) {
	s, env := newCores(t)
	starts := t.TempDir()
	s.run(env+`STARTS='`+starts+`/' "$DISTKIT" simulate -count=1 -run='Serial00|Children' ./many`, 0, `1 test simulated in 5 trials`)
	if files, _ := filepath.Glob(starts + "/*"); len(files) != 1 || string(readFile(t, files[0])) != "has children: false" {
		t.Errorf("the real test binary has to run once, and to start no trial, but it has written %q", files)
	}
	s.run(env+`"$DISTKIT" simulate -without=pause -run='Search|Serial00' ./many`, 1, `the search has run`, `explore.Run ignores`, `!--- FAIL: TestSerial00`)
}

func TestNothingRunsAheadBesideARealTest(t *testing.T) {
	s, env := newCores(t)
	s.run(env+"go test -vet=off -v -count=3 -run='Serial00|Parallel|ZLast' ./many", 0, `--- PASS: TestZAParallel`, `--- PASS: TestZLast`)
}

func TestCommandKeepsTheModeOfTheUser(t *testing.T) {
	s, env := newCores(t)
	s.run(env+`DIST_SIMULATE=on "$DISTKIT" simulate -run=Shell ./many`, 1, `--- FAIL: TestShell`, `is a command`, `!runs on real processes`)
}

func TestKnownFailuresWithNodesCoverNothingElse(t *testing.T) {
	s, env := newCores(t)
	env += fmt.Sprintf("DIST_KNOWN='%s' ", filepath.Join(t.TempDir(), "known.toml"))
	s.run(env+`"$DISTKIT" simulate -accept -run=Limit ./many`, 1, `cannot be simulated`, `!added \d+ failure`)
	s.run(env+`CRASH=index "$DISTKIT" simulate -accept -run=Crashes ./many`, 0, `added \d+ failure`)
	for _, command := range []string{`"$DISTKIT" simulate`, "go test -vet=off -v"} {
		s.run(env+"CRASH=index "+command+" -run=Crashes ./many", 0, `known failure`)
		s.run(env+"CRASH=nil "+command+" -run=Crashes ./many", 1, `nil pointer`)
	}
}

// age makes all files of the module an hour old. Neither cache keeps a test that has read a new one.
func (s shop) age() {
	then := time.Now().Add(-time.Hour)
	err := filepath.WalkDir(s.dir, func(name string, _ fs.DirEntry, _ error) error { return os.Chtimes(name, then, then) })
	if err != nil {
		s.t.Fatal(err)
	}
}

func TestCachesKnowWhatTrialsWithNodesUse(t *testing.T) {
	s, env := newCores(t)
	env += "NOW= " // nodes get the whole environment, so that has to stay the same
	replace := func(name, old, new string) {
		name = filepath.Join(s.dir, name)
		writeFile(t, name, []byte(strings.Replace(string(readFile(t, name)), old, new, 1)))
	}
	for _, command := range []string{"go test -vet=off ./greets", `"$DISTKIT" simulate ./greets`} {
		for _, file := range []string{"greeter/main.go", "greets/want.txt"} {
			s.age()
			s.run(env+command, 0)
			s.run(env+command, 0, `\(cached\)`)
			s.run(env+"SUFFIX=! "+command, 1, `wrong greeting: hello`)
			replace(file, "hello", "howdy")
			s.run(env+command, 1, `wrong greeting`)
			replace(file, "howdy", "hello")
		}
	}
}

func TestPackageIsHandedOnWhileOthersBuild(t *testing.T) {
	const packages = 8
	s := newModule(t, "flake")
	for n := range packages {
		writeFile(t, filepath.Join(s.dir, fmt.Sprintf("more/p%d/p_test.go", n)), []byte("package p\n"))
	}
	var linked []int // when each package was handed on
	what := sim.Suite{
		Suite:    simbuild.Suite{Patterns: []string{"./more/..."}, Simulator: internal.Simulator(), Machine: internal.Machine, Dir: t.TempDir()},
		IsCached: func(*sim.Package) bool { return false },
		OnBuilt: func(p *sim.Package) {
			binaries, _ := filepath.Glob(filepath.Join(filepath.Dir(p.Executable), "*.test"))
			linked = append(linked, len(binaries))
		},
	}
	options := gobuild.Options{Dir: s.dir, Env: s.command("").Env, Flags: gobuild.Flags{Args: []string{"-p=1"}}}
	if err := sim.BuildSuite(t.Context(), what, options); err != nil || len(linked) != packages || linked[0] == packages {
		t.Errorf("so many binaries were there each time: %v; the error is %v", linked, err)
	}
}
