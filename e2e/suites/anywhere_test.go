//go:build linux && (amd64 || arm64)

package suites

// This file tests distkit simulate as a team's only test command: where nothing can be simulated, and in what it does to go test.

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// otherGo returns the variable, and a space, with which the go command claims to be of an unknown release.
func (s shop) otherGo() string {
	real, err := exec.LookPath("go")
	if err != nil {
		s.t.Fatal(err)
	}
	dir := s.t.TempDir()
	const script = "#!/bin/sh\ncase $1 in env) '%s' \"$@\" | sed '/GOVERSION/s/go1[.][0-9a-z.]*/go1.99.0/' ;; *) exec '%[1]s' \"$@\" ;; esac\n"
	writeFile(s.t, filepath.Join(dir, "go.txt"), fmt.Appendf(nil, script, real))
	// A file that this process has written may still be open in the child of a parallel test, and then cannot be executed.
	if out, err := exec.Command("install", filepath.Join(dir, "go.txt"), filepath.Join(dir, "go")).CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, out)
	}
	return fmt.Sprintf(`PATH='%s':"$PATH" `, dir)
}

func TestWithoutSimulationGoTestDecides(t *testing.T) {
	s := newModule(t, "ci")
	other := s.otherGo()
	command := other + `"$DISTKIT" simulate `
	out := s.run(command+"-v -cover -cpu=1,2 ./floor", 0, `--- PASS: TestProgram`, `nothing is simulated, so only go test has run: .*not go1.99.0`, `coverage: `, `3 only on real Go`)
	if n := strings.Count(out, "go1.99.0"); n != 1 {
		t.Errorf("the reason is given %d times:\n%s", n, out)
	}
	s.run("GITHUB_ACTIONS=true "+command+"-run=Broken ./real", 1, `--- FAIL: TestBroken`, `::error file=.*real_test.go,line=\d+,.*::real_test.go:\d+: it is broken`)
	s.run(command+"-run=Broken -known=known.toml -accept ./real", 0, `added 1 failure`)
	s.run(command+"-run=Broken -known=known.toml ./real", 0, `known failures:\n  TestBroken`)
	s.run(command+"-failfast -run='Broken|Processors' -cpu=2 -known=known.toml ./real ./floor", 0, `2 only on real Go`)
	s.run(command+"-run=Silent -known=known.toml -accept ./real", 0, `added 1 failure`)
	s.run(command+"-run=Silent -known=known.toml ./real", 0, `known failures:\n  TestSilent`)
	s.run("WORSE=1 "+command+"-run=Silent -known=known.toml ./real", 1, `a new bug`, `worse than the known failure`)
	s.run("COUNTER='"+filepath.Join(t.TempDir(), "counter")+"' "+command+"-count=3 -run=ThirdRun ./real", 1, `the third run fails`)
	s.run(command+"-json -tags=broken ./real", 2, `"build-output","Output":"[^"#]*undefined: nothing\\n"`)
	seeded := "[[failure]]\npackage = 'example.com/ci/floor'\ntest = '%s'\nsignature = 'a hang'\nflaky = true\nseed = 7\n"
	writeFile(t, filepath.Join(s.dir, "seeded.toml"), fmt.Appendf(fmt.Appendf(nil, seeded, "TestParts"), seeded, "TestGone"))
	s.run(command+"-known=seeded.toml ./floor", 0, `no longer occur.*\n  TestGone .*\n\n`)
	s.run(command+"-cpu=2,1 -run=Processors ./real", 1, `one processor is too few`)
	s.run(command+"-for=1s -run=Program ./floor", 0, `repetitions? on real Go`)
	s.run("DIST_STRICT=all "+command+"-known=known.toml -accept ./floor", 1, `DIST_STRICT=all does not allow`, `!added`)
	for _, env := range []string{"", "GODEBUG=gotestjsonbuildtext=1 "} { // as before Go 1.24
		s.run(env+command+"-tags=broken -run=Program ./floor ./real", 2, `undefined: nothing`, `real \[build failed\]`, `ok  \texample.com/ci/floor`)
	}
	writeFile(t, filepath.Join(s.dir, "go.mod"), []byte("module example.com/ci\n\ngo 1.999\n"))
	s.run(`GOTOOLCHAIN=local "$DISTKIT" simulate`, 2, `requires go >= 1.999`, `!simulation`)
}

func TestKnownFlakeOfRealGoMustPassOnce(t *testing.T) {
	s := newModule(t, "ci")
	env := s.otherGo() + "COUNTER='" + filepath.Join(t.TempDir(), "counter") + "' "
	const args = "-count=1 -known=known.toml -run=EveryThird ./real"
	s.runJSON(env, "-accept "+args, 0)
	if text := readFile(t, filepath.Join(s.dir, "known.toml")); !strings.Contains(string(text), "flaky = true") {
		t.Errorf("-accept has written\n%s", text)
	}
	s.runJSON(env, args, 0).expect("TestEveryThirdPasses", fateKnown)
	s.runJSON(env+"WORSE=1", args, 1).expect("TestEveryThirdPasses", fateRed, `in each of \d+ runs`, `no longer a flake`)
}

func TestOnePackageAtATime(t *testing.T) {
	s := newModule(t, "ci")
	command := s.otherGo() + "LOCK='" + filepath.Join(t.TempDir(), "lock") + `' "$DISTKIT" simulate -p=1 -count=1 -known=known.toml `
	writeFile(t, filepath.Join(s.dir, "known.toml"), []byte("[[failure]]\npackage = 'example.com/ci/serial/a'\ntest = 'TestKnown'\nsignature = 'a check failed: it is known'\n"))
	s.run(command+"./serial/...", 0, `known failures:\n  TestKnown`, `!in use`)
}

func TestRealTestsCleanUp(t *testing.T) {
	for sig, want := range map[syscall.Signal]string{syscall.SIGINT: "interrupt", syscall.SIGTERM: "terminated", syscall.SIGKILL: "interrupt"} {
		t.Run(strconv.Itoa(int(sig)), func(t *testing.T) {
			s, resource := newModule(t, "ci"), filepath.Join(t.TempDir(), "resource")
			cmd := s.command(s.otherGo() + "RESOURCE='" + resource + `' "$DISTKIT" simulate -count=1 ./cleans`)
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			defer cmd.Process.Kill()
			var pid int
			dist.Eventually(t, 10*time.Minute, func(t testing.TB) {
				text, err := os.ReadFile(resource)
				if pid, _ = strconv.Atoi(string(text)); pid == 0 {
					t.Error("the test has not begun:", err)
				}
			})
			cmd.Process.Signal(sig)
			cmd.Wait()
			isGone := func(t testing.TB) {
				if command, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid)); len(command) > 0 {
					t.Errorf("%q still runs", command)
				}
				if left, _ := os.ReadDir(s.temp); len(left) > 0 {
					t.Errorf("it has left %v", left)
				}
			}
			if sig == syscall.SIGKILL {
				dist.Eventually(t, time.Minute, isGone)
			}
			isGone(t)
			if got := string(readFile(t, resource)); got != want {
				t.Errorf("the cleanup has written %q, want %q", got, want)
			}
		})
	}
}

func TestCoverageOfOtherPackages(t *testing.T) {
	s := newModule(t, "ci")
	const args = " -coverpkg=./cover/... ./cover/..."
	want := regexp.MustCompile(`coverage: [1-9].* in \./cover/\.\.\.\n`).FindString(s.run("go test"+args, 0))
	s.run(s.otherGo()+`"$DISTKIT" simulate`+args, 0, `coverage: 25.0% of`, regexp.QuoteMeta(want))
}
