//go:build linux && (amd64 || arm64)

package suites

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/testenv"
)

const released = "../../testdata/released/"

// newReleasedShop returns a copy of a module that an earlier release has simulated.
func newReleasedShop(t *testing.T, name string) shop {
	testenv.NeedExtended(t)
	t.Parallel()
	archive, err := txtar.ParseFile(released + name)
	if err != nil {
		t.Fatal(err)
	}
	files, err := txtar.FS(archive)
	if err != nil {
		t.Fatal(err)
	}
	s := shop{t: t, dir: testenv.StableDir(t, t.Name()), temp: t.TempDir()}
	if err := os.CopyFS(s.dir, files); err != nil {
		t.Fatal(err)
	}
	return s
}

// Each command that distkit simulate printed in cbb45583 still shows its failure. A command has only a seed, so this
// fails if a change makes a seed draw other variations or another schedule.
func TestReleasedCommands(t *testing.T) {
	s := newReleasedShop(t, "cbb45583/flaky.txtar")
	printed, err := os.ReadFile(released + "cbb45583/simulate.txt")
	if err != nil {
		t.Fatal(err)
	}
	// The test's own messages have to stay as they are. Those of dist may be reworded.
	failures := map[string]string{
		"TestYield":       `flaky_test.go:30: a deposit is lost`,
		"TestDeadlock":    `lock.*flaky_test.go:40`,
		"TestSelect":      `flaky_test.go:61: all jobs have run after the cancellation`,
		"TestMapOrder":    `flaky_test.go:72: the last resort comes first`,
		"TestPanic":       `panic: the backoff is zero`,
		"TestShortRead":   `flaky_test.go:104: the greeting is cut off`,
		"TestSlowMachine": `flaky_test.go:122: the flush has not ended`,
		"TestLeak":        `leaked.*flaky_test.go:130`,
		"TestMidnight":    `flaky_test.go:142: a second ago was yesterday, at 2027-01-05 00:00:00`, // the date of the command
		"TestFlags":       `flags_test.go:16: no ticket on the shelf "top left" \(short: true\)`,
	}
	commands := regexp.MustCompile(`(?m)^(?:replay|see): +distkit (simulate .* -run '\^(\w+)\$'.*)`).FindAllStringSubmatch(string(printed), -1)
	if len(commands) != len(failures) {
		t.Fatalf("simulate.txt has %d commands, want %d", len(commands), len(failures))
	}
	for _, command := range commands {
		args, test := command[1], command[2]
		t.Run(test, func(t *testing.T) {
			failure, ok := failures[test]
			if !ok || !regexp.MustCompile(failure).Match(printed) {
				t.Fatalf("the release has not printed %q", failure)
			}
			if test == "TestShortRead" { // the upgrade step in CHANGELOG.md
				args += " -strict"
			}
			s := s
			s.t = t
			s.run(`"$DISTKIT" `+args, 1, `--- FAIL: `+test, failure)
		})
	}
}

// The file that distkit simulate -accept wrote in 6a951742 still covers a failure, one that was only a warning, and one on real Go.
func TestReleasedKnownFailures(t *testing.T) {
	s := newReleasedShop(t, "6a951742/known.txtar")
	writeFile(t, filepath.Join(s.dir, "known.toml"), readFile(t, released+"6a951742/known.toml"))
	// With this many seeds, the test does not depend on what the seeds in the file draw.
	const flags = "-count=20"

	r := s.runJSON("", flags, 1)
	r.expect("TestDeposits", fateRed, `a deposit is lost`)
	r.expect("TestFlush", fateRed, `the flush has not ended`)
	r.expect("TestTool", fateRealRed, `the tool has failed`)

	r = s.runJSON("", flags+" -known=known.toml", 0)
	r.expect("TestDeposits", fateKnown, `known: .*a deposit is lost`)
	r.expect("TestFlush", fateKnown, `known: .*the flush has not ended`)
	r.expect("TestTool", fateKnown+", real Go", `known: .*the tool has failed`)
}

// The file that distkit simulate -accept wrote in fffb06d7 still covers its failures, and no others. That release read the failures of
// tests with nodes from their logs, so their entries have no seed, name a file instead of a function, and never say flaky.
func TestReleasedKnownFailuresWithNodes(t *testing.T) {
	s := newReleasedShop(t, "fffb06d7/known.txtar")
	repository, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	gomod, gosum, err := testenv.Module("example.com/known", repository)
	if err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(s.dir, "go.mod"), gomod)
	writeFile(t, filepath.Join(s.dir, "go.sum"), gosum)
	writeFile(t, filepath.Join(s.dir, "known.toml"), readFile(t, released+"fffb06d7/known.toml"))
	env := "DIST_ARTIFACTS_DIR='" + t.TempDir() + "'"
	const flags = "-count=20 -known=known.toml ./..."

	// These look only at the verdict and at the test's own message, and not at where the test has run.
	expectKnown := func(r jsonRun, test, message string) {
		t.Helper()
		hasMessage := func(g *suite.Group) bool { return strings.Contains(g.Text, message) }
		if r.actions[test] != "pass" || !slices.ContainsFunc(groupsOf(test, r.summary.Known), hasMessage) {
			fate, said := r.fateOf(test)
			t.Errorf("%s: got %q, want a pass with the known failure %q\n%s", test, fate, message, said)
		}
	}
	expectFailure := func(r jsonRun, test, message string) {
		t.Helper()
		if fate, said := r.fateOf(test); r.actions[test] != "fail" || !strings.Contains(said, message) {
			t.Errorf("%s: got %q, want a failure with %q\n%s", test, fate, message, said)
		}
	}
	withNodes := map[string]string{
		"TestProcessFlaky":   "the backoff is zero",
		"TestProcessAlways":  "a node has voted twice in one term",
		"TestEmbeddedFlaky":  "the vote is split",
		"TestEmbeddedAlways": "the value is lost",
	}

	r := s.runJSON(env, flags, 0)
	expectKnown(r, "TestDeposits", "a deposit is lost")
	expectKnown(r, "TestPrices", "has no price")
	expectKnown(r, "TestTool", "the tool has failed")
	for test, message := range withNodes {
		expectKnown(r, test, message)
	}

	r = s.runJSON(env+" OTHER=1", "-known=known.toml ./...", 1)
	expectFailure(r, "TestPrices", "the apple has no price")
	for test := range withNodes {
		expectFailure(r, test, "the index is corrupt")
	}
}
