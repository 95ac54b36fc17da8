//go:build linux && (amd64 || arm64)

package suites

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/text/transcript"
)

// Each package costs about a CPU second to link, once for go test and once for the simulation. So the default is just
// enough to cover every kind.
var (
	generatorSeed     = flag.Uint64("seed", 1, "the seed of the generated packages")
	generatedPackages = flag.Int("packages", coveringPackages, "the number of generated packages")
)

// generatedFlags apply to go test and to distkit simulate alike. Packages that hang wait for the whole timeout. Two
// parallel tests have to overlap even on a machine with one core.
const generatedFlags = " -timeout=10s -parallel=4 "

// The command is never greener than go test, and never red for a correct package. The generator says what each package
// is, and go test has to agree first, so that a mistake in the generator is not blamed on the command.
func TestGeneratedPackages(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	packages := generatePackages(*generatorSeed, *generatedPackages)
	s := shop{t: t, dir: testenv.StableDir(t, "generated packages"), temp: t.TempDir()}
	writeGeneratedModule(t, s.dir, packages)

	oracle := runForVerdicts(s, "go test -json -count=1"+generatedFlags+"./...")
	for _, p := range packages {
		want := "pass"
		if p.expectation() == alwaysFails {
			want = "fail"
		}
		if oracle.verdicts[p.path()] != want {
			t.Errorf("the generator is wrong: %s", oracle.explain(p))
		}
	}
	if t.Failed() {
		t.Fatalf("go test has printed:\n%s", oracle.rest)
	}

	got := runForVerdicts(s, `"$DISTKIT" simulate -json -count=1`+generatedFlags+"./...")
	var correct []string
	for _, p := range packages {
		verdict := got.verdicts[p.path()]
		switch p.expectation() {
		case alwaysFails:
			if verdict != "fail" {
				t.Errorf("greener than go test: %s", got.explain(p))
			}
		case isCorrect:
			correct = append(correct, "./"+p.name)
			if verdict != "pass" && verdict != "skip" {
				t.Errorf("red for nothing: %s", got.explain(p))
			}
		}
	}
	if got.status == 0 && oracle.status != 0 {
		t.Errorf("-seed=%d: the command exits with 0, and go test with %d", *generatorSeed, oracle.status)
	}
	if t.Failed() {
		t.Logf("the command has exited with %d, and printed:\n%s", got.status, got.rest)
	}

	// A verdict is not an exit status: a test without a verdict makes the command exit with 2.
	if len(correct) > 0 {
		t.Logf("running the %d correct packages of -seed=%d", len(correct), *generatorSeed)
		s.run(`"$DISTKIT" simulate`+generatedFlags+strings.Join(correct, " "), 0)
	}
}

// A kind counts as covered only where it decides the verdict: a second flaw in the package would hide the first, and
// any flaw would hide a false alarm.
func TestGeneratorCoversEveryKind(t *testing.T) {
	covered := make(map[string]bool)
	expectations := make(map[expectation]bool)
	for _, p := range generatePackages(*generatorSeed, coveringPackages) {
		expectations[p.expectation()] = true
		flaws := slices.DeleteFunc(slices.Clone(p.tests), func(k testKind) bool { return k.flaw == noFlaw })
		switch {
		case len(flaws) == 0:
			covered["TestMain "+p.main.name] = true
			for _, k := range p.tests {
				if p.main.effect == reportsStatus {
					covered[k.name] = true
				}
			}
		case len(flaws) == 1 && p.main.isPlain:
			covered[flaws[0].name] = true
		}
	}
	for _, k := range slices.Concat(correctKinds, flawedKinds) {
		if !covered[k.name] {
			t.Errorf("no package depends on the test %q", k.name)
		}
	}
	for _, k := range mainKinds {
		if !covered["TestMain "+k.name] {
			t.Errorf("no package depends on the TestMain %q", k.name)
		}
	}
	for _, e := range []expectation{isCorrect, alwaysFails, isSwallowed} {
		if !expectations[e] {
			t.Errorf("no package %s", e)
		}
	}
}

func writeGeneratedModule(t *testing.T, dir string, packages []generatedPackage) {
	files := map[string]string{"go.mod": "module " + generatedModule + "\n\ngo 1.25\n"}
	for _, p := range packages {
		files[filepath.Join(p.name, "p_test.go")] = p.source
	}
	for name, text := range files {
		name = filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o777), os.WriteFile(name, []byte(text), 0o444)); err != nil {
			t.Fatal(err)
		}
	}
}

// A verdictRun is the result of a command that prints the events of go test -json.
type verdictRun struct {
	status   int
	verdicts map[string]string // the last action of each package, by import path
	outputs  map[string]string // by import path
	rest     string            // the standard error, and the errors of builds
}

func runForVerdicts(s shop, line string) verdictRun {
	s.t.Helper()
	cmd := s.command(line)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if cmd.ProcessState == nil {
		s.t.Fatalf("%s: %v", line, err)
	}
	r := verdictRun{status: cmd.ProcessState.ExitCode(), verdicts: make(map[string]string), outputs: make(map[string]string)}
	for text := range bytes.Lines(stdout) {
		var e transcript.Event
		if err := json.Unmarshal(text, &e); err != nil {
			s.t.Fatalf("%s has printed %q: %v\n%s", line, text, err, &stderr)
		}
		r.outputs[e.Package] += e.Output
		if e.Test == "" && e.Action != "output" {
			r.verdicts[e.Package] = e.Action
		}
	}
	r.rest = r.outputs[""] + stderr.String()
	if r.status != 0 && len(r.verdicts) == 0 {
		s.t.Fatalf("%s: %v\n%s", line, err, r.rest)
	}
	return r
}

// explain returns all that it takes to understand and reproduce a wrong verdict.
func (r verdictRun) explain(p generatedPackage) string {
	return fmt.Sprintf("%v %s, but ends with %q (-seed=%d -packages=%d)\n\n%s\n%s",
		p, p.expectation(), r.verdicts[p.path()], *generatorSeed, *generatedPackages, p.source, r.outputs[p.path()])
}
