//go:build linux && (amd64 || arm64)

package suites

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"golang.org/x/tools/txtar"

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
