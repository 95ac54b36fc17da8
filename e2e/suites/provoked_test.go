//go:build linux && (amd64 || arm64)

package suites

// This file tests the delays on real Go, the patches, and the trials that aim at flakes which random yields miss.

import (
	"archive/zip"
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// copyOf returns a copy of the module that a test may change.
func (s shop) copyOf() shop {
	other := shop{s.t, s.t.TempDir(), s.temp}
	if err := os.CopyFS(other.dir, os.DirFS(s.dir)); err != nil {
		s.t.Fatal(err)
	}
	return other
}

// expectPatch checks that the patch of a test only inserts lines, and makes plain go test fail.
// It first runs some other commands.
func (r jsonRun) expectPatch(test, goTest, says string, first ...string) {
	r.t.Helper()
	groups := groupsOf(test, r.summary.Failures)
	if len(groups) == 0 || groups[0].Patch == "" {
		r.t.Fatalf("%s has no patch\n%s", test, r.summary.Text(""))
	}
	if diff := readFile(r.t, groups[0].Patch); regexp.MustCompile(`(?m)^-[^-]`).Match(diff) {
		r.t.Errorf("the patch removes a line:\n%s", diff)
	}
	patched := r.copyOf()
	for _, line := range first {
		patched.run(line, 0)
	}
	patched.run("git apply '"+groups[0].Patch+"'", 0)
	patched.run(goTest+" -count=3 -run=^"+test+"$", 1, says)
}

// forPatches returns the variables that keep patches out of the user's cache, and give a busy machine the time for them.
func forPatches(t *testing.T) string {
	return "DIST_EXPLORE_SHRINK=10m DIST_ARTIFACTS_DIR='" + t.TempDir() + "' "
}

func TestDelaysProvokeAFlakeOnRealGo(t *testing.T) {
	s := newModule(t, "provoked")
	r := s.runJSON(forPatches(t), "-for=1h -run=Hasty ./real", 1)
	r.expect("TestHasty", fateRealRed, `the line is missing`, `delayed for 400ms at `+s.placeOf("journal/journal.go", "store"), `confirmed on real Go`)
	r.expectPatch("TestHasty", "go test ./real", `the line is missing`)

	replay := r.replayOf("TestHasty")
	known := " -known='" + filepath.Join(t.TempDir(), "known.toml") + "'"
	s.run(replay, 1, `the line is missing`, `with 1 delay`)
	s.run(replay+known+" -accept", 0, `added 1 failure`)
	s.runJSON("", "-for=3s -run=Hasty ./real"+known, 0)
	s.run(strings.Replace(replay, "-delay=TestHasty", "-delay=TestGone", 1), 2, `TestGone, which has not run`)

	// The replay follows a line that has moved, and says so if its statement is gone.
	edited := s.copyOf()
	edit := func(file, old, new string) {
		name := filepath.Join(edited.dir, file)
		writeFile(t, name, bytes.Replace(readFile(t, name), []byte(old), []byte(new), 1))
	}
	edit("journal/journal.go", "\nfunc (j *Journal) Add", "\n// Add returns at once.\nfunc (j *Journal) Add")
	edited.run(replay, 1, `the line is missing`)
	edit("real/real_test.go", "200*time.Millisecond", "time.Minute")
	edited.run(replay, 0, `has passed with the delays of the replay, in 10 runs`)
	edit("journal/journal.go", "j.mu.Lock() // at: store", "(&j.mu).Lock()")
	edited.run(replay, 0, `the replay diverged`)
}

func TestDelaysFailNoCorrectTest(t *testing.T) {
	s := newModule(t, "provoked")
	env, _ := newMarks(t)
	r := s.runJSON(env, "-for=20s -run=Correct ./real", 0)
	for _, test := range []string{"Wait", "NameOfTheSecond", "LeakCheck", "Bubble", "Allocations"} {
		r.expect("TestCorrect"+test, fateReal)
	}
	if r.summary.Repetitions == 0 {
		t.Error("nothing was repeated")
	}
	// Neither reaches the 200 ms that the hasty test allows.
	s.runJSON("", "-for=2s -without=pause -run=Hasty ./real", 0)
	s.runJSON(s.otherGo(), "-for=2s -run=Hasty ./real", 0)
}

func TestSimulatedFailureGetsAPatch(t *testing.T) {
	s := newModule(t, "provoked")
	r := s.runJSON(forPatches(t), "-run=LostUpdate ./simulated", 1)
	r.expect("TestLostUpdate", fateRed, `an update was lost`)
	if _, said := r.fateOf("TestLostUpdate"); strings.Contains(said, "on real Go too") {
		t.Skip("the machine is so busy that go test has failed by itself")
	}
	r.expectPatch("TestLostUpdate", "go test ./simulated", `an update was lost`)
	s.runJSON("", "-real=false -run=LostUpdate ./simulated", 1).expect("TestLostUpdate", fateRed, `!confirmed`, `!patch:`)
}

func TestPatchForTheProgramOfANode(t *testing.T) {
	s := newModuleWithDist(t, "patched")
	s.run("go generate .", 0)
	r := s.runJSON(forPatches(t), "-for=10m .", 1)
	r.expect("TestStores", fateRed, `it is not stored`, `confirmed on real Go: .* main.go:`, `DIST_SIMULATE=off`)
	r.expectPatch("TestStores", "DIST_SIMULATE=off go test .", `it is not stored`)
}

// withDependency returns the variables with which a module gets its package journal from the module cache instead.
func (s shop) withDependency() (env string) {
	const module = "example.org/Journal"
	var archive bytes.Buffer
	files := zip.NewWriter(&archive)
	w, _ := files.Create(module + "@v1.0.0/journal.go")
	w.Write(readFile(s.t, filepath.Join(s.dir, "journal", "journal.go")))
	files.Close()
	proxy := s.t.TempDir()
	versions := filepath.Join(proxy, "example.org", "!journal", "@v")
	writeFile(s.t, filepath.Join(versions, "v1.0.0.zip"), archive.Bytes())
	writeFile(s.t, filepath.Join(versions, "v1.0.0.mod"), []byte("module "+module+"\n"))
	writeFile(s.t, filepath.Join(versions, "v1.0.0.info"), []byte(`{"Version": "v1.0.0"}`))
	env = "GOMODCACHE='" + s.t.TempDir() + "' "
	s.run(env+"GOPROXY='file://"+proxy+"' GONOSUMDB=example.org go get -modcacherw "+module+"@v1.0.0", 0)
	return env
}

func TestPatchForADependency(t *testing.T) {
	s := newModule(t, "provoked")
	env := s.withDependency()
	r := s.runJSON(env+forPatches(t), "./dependent -run=Dependent", 1)
	r.expect("TestDependent", fateRed, `the patch is for the dependency example.org/Journal: run go mod vendor`)
	r.expectPatch("TestDependent", env+"go test ./dependent", `the line is missing`, env+"go mod vendor")
}

func TestDelaysWithCgoAndTheRaceDetector(t *testing.T) {
	s := newModule(t, "provoked")
	if _, err := exec.LookPath("gcc"); err != nil {
		t.Skip("needs gcc")
	}
	r := s.runJSON("CGO_ENABLED=1 "+forPatches(t), "-race -for=1h ./withc", 1)
	r.expect("TestWithC", fateRealRed, `no answer`, `delayed for 400ms at withc.go:`)
	r.expectPatch("TestWithC", "CGO_ENABLED=1 go test -race ./withc", `no answer`)
}

func TestTrialsThatRandomYieldsLack(t *testing.T) {
	s := newModule(t, "provoked")
	r := s.runJSON("", "-real=false -for=1h -run='OneLongStall|Frozen|InsideHTTP' ./simulated", 1)
	r.expect("TestOneLongStall", fateRed, `timed out`, `sets a timer for 36ms, `+s.placeOf("simulated/simulated_test.go", "timer"))
	r.expect("TestFrozenProcess", fateRed, `nobody has beaten`, `(?s)is delayed for 3.*is delayed for 3`)
	r.expect("TestInsideHTTP", fateRed, `gives no reason`, `is delayed.*, (h2_bundle|pipe|server|transport).go:`)
	for _, test := range []string{"TestOneLongStall", "TestFrozenProcess", "TestInsideHTTP"} {
		s.run(r.replayOf(test), 1)
	}

	known := "-real=false -run=OneLongStall ./simulated -known='" + filepath.Join(t.TempDir(), "known.toml") + "' "
	s.runJSON("", known+"-accept", 0)
	s.runJSON("", known+"-count=1", 0).expect("TestOneLongStall", fateKnown)

	r = s.runJSON("", "-real=false -count=4 -with=oversleep -run='ExactSleeps|Polling|WaitsLong' ./simulated", 1)
	r.expect("TestExactSleeps", fateRed, `the sleeps were late`)
	r.expect("TestPolling", fatePass)
	r.expect("TestSometimesWaitsLong", fatePass)
	s.run(r.replayOf("TestExactSleeps"), 1, `the sleeps were late`)
	s.run(`"$DISTKIT" simulate -seed=3940649673949185 -run=Polling ./simulated`, 1, `it has polled \d{5}`) // a stored seed is as it was
}

func TestCausesAreNamedRightly(t *testing.T) {
	r := newModule(t, "provoked").runJSON("", "-real=false -count=100 -run='WithoutTime|OneSecond' ./simulated", 1)
	r.expect("TestOrderWithoutTime", fateRed, `the reader saw both`, `!it needs a delay`)
	r.expect("TestWithinOneSecond", fateRed, `it depends on the moment within a second: it fails if it starts at 12:00:00\.[6-9]`)
}

func TestHangAmongHeartbeatsIsToldEarly(t *testing.T) {
	s := newModule(t, "provoked")
	r := s.runJSON("", "-real=false -run=Heartbeats ./simulated", 1)
	place := s.placeOf("simulated/simulated_test.go", "reply")
	r.expect("TestHangAmongHeartbeats", fateRed, `the test hangs: it has not finished within \d+[hm]`, place)
	if !regexp.MustCompile(`(?s)probably hangs with -seed=\d+.*within 1(\.\d+)?s .*` + place).MatchString(r.stderr) {
		t.Errorf("it was not told early:\n%s", r.stderr)
	}
}

func TestPackageThatAlsoBuildsWithoutCgo(t *testing.T) {
	s := newModule(t, "provoked")
	if _, err := exec.LookPath("gcc"); err != nil {
		t.Skip("needs gcc")
	}
	r := s.runJSON("CGO_ENABLED=1", "./twin", 0)
	r.expect("TestAnswer", fatePass)
	r.expect("TestDriver", fateReal, `it fails in every trial, but not on real Go`)
	s.run(`CGO_ENABLED=1 "$DISTKIT" simulate ./twin`, 0, `TestDriver in .*\n +the simulated build has no cgo, which \S+/twin uses\n`)
}
