package flawed

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// A flaw is a mistake in a test, or a bug that a test overlooks.
type flaw string

// The flaws.
const (
	none      flaw = "none"
	noTraffic flaw = "no traffic"
	noFault   flaw = "no fault"
	noFixture flaw = "no fixture"
	blind     flaw = "a blind check"
	crash     flaw = "a crash behind an expected error"
	noFUSE    flaw = "a fault that the machine lacks"
)

// The variables that tell a subject, and its nodes, what to be.
const (
	envFlaw = "FLAW"
	envSeed = "FLAW_SEED"
)

func has(f flaw) bool { return flaw(os.Getenv(envFlaw)) == f }

func seed() uint64 {
	n, _ := strconv.ParseUint(os.Getenv(envSeed), 10, 64)
	return cmp.Or(n, 1)
}

// subject skips a test unless TestFlaws runs it, and returns the source of its details.
func subject(t testing.TB) *rand.Rand {
	if os.Getenv(envFlaw) == "" {
		t.Skip("run by TestFlaws")
	}
	return dice()
}

func dice() *rand.Rand { return rand.New(rand.NewPCG(seed(), 0)) }

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// A result is what go test has to print of a subject: one of some verdicts, and a regular expression for the reason.
type result struct{ verdicts, reason string }

func fails(reason string) result { return result{"FAIL", reason} }

var ofPartition = map[flaw]result{
	noTraffic: fails(`\[idle\]`),
	crash:     fails("nil pointer"),
}

var ofSearch = map[flaw]result{
	noTraffic: fails(`\[idle(:clients)?\]`),
	noFault:   fails(`\[faultless\]`),
	noFixture: fails(`404.*\[action:compact\]`),
	crash:     fails("nil pointer"),
}

var ofStore = map[flaw]result{
	noTraffic: fails("made no file operation"),
	blind:     fails(`\[verify\]`),
	crash:     fails("nil pointer"),
	noFUSE:    fails("fuse"),
}

var ofService = map[flaw]result{
	noTraffic: fails("nothing that dist can see"),
	noFault:   fails(`\[faultless\]`),
	blind:     fails(`\[verify:check\]`),
}

func with(common, own map[flaw]result) map[flaw]result {
	maps.Copy(own, common)
	return own
}

var subjects = map[string]map[flaw]result{
	"TestPartition":                  ofPartition,
	"TestSimulatedPartition":         ofPartition,
	"TestPartitionAfterClose":        {noTraffic: fails(`\[idle\]`)},
	"TestSearchWithOwnLoad":          {noTraffic: fails(`\[idle:ports\]`)},
	"TestSimulatedSearchWithOwnLoad": {noTraffic: fails(`\[idle:ports\]`)},
	"TestPowerFailure":               {noFUSE: fails("fuse")},
	"TestWorkload":                   {noFixture: fails("404"), blind: fails("not checked|invalid"), crash: fails("nil pointer")},
	"TestSearch":                     ofSearch,
	"TestSimulatedSearch":            ofSearch,
	"TestNamedFault":                 {noFUSE: fails(`\[fault:power-off\]`)},
	"TestOptionalFault":              {noFUSE: {"SKIP", `\[fault:power-off\]`}},
	"TestDefaultFaults":              {noFUSE: {"SKIP", `not covered: .*fault:power-off`}},
	"TestCrashes":                    ofStore,
	"TestDiskErrors":                 ofStore,
	"TestExchanges":                  with(ofService, map[flaw]result{noFixture: fails(`\[rows\]`), crash: fails("nil pointer")}),
	"TestInterleavings":              with(ofService, map[flaw]result{noFixture: fails(`\[conflict\]`)}),
}

func TestFlaws(t *testing.T) {
	if os.Getenv(envFlaw) != "" {
		t.Skip("another test runs this one")
	}
	t.Logf("%s=%d", envSeed, seed())
	for name, flaws := range subjects {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			// A busy machine may keep even a correct test from its evidence.
			out := run(t, name, none, result{"PASS|SKIP", ""})
			if strings.Contains(out, "--- SKIP") && !regexp.MustCompile(`\[(load|order(:\w+)?)\]`).MatchString(out) {
				t.Errorf("the correct test is skipped:\n%s", out)
			}
			for f, want := range flaws {
				t.Run(string(f), func(t *testing.T) { run(t, name, f, want) })
			}
		})
	}
}

// run runs a subject with default settings, and returns its output.
func run(t *testing.T, name string, f flaw, want result) string {
	t.Helper()
	command := []string{os.Args[0], "-test.v", "-test.timeout=5m", "-test.run=^" + name + "$"}
	if f == noFUSE {
		const hide = "mount --bind /dev/null /dev/fuse"
		if err := exec.Command("unshare", "-rm", "sh", "-c", hide).Run(); err != nil {
			t.Skipf("only root can take /dev/fuse away")
		}
		command = append([]string{"unshare", "-rm", "sh", "-c", hide + ` && exec "$@"`, "sh"}, command...)
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = append(os.Environ(), envFlaw+"="+string(f), "DIST_SEED=", "DIST_EXPLORE=", "DIST_EXPLORE_SHRINK=0", "DIST_ARTIFACTS_DIR="+t.TempDir())
	out, _ := cmd.CombinedOutput()
	hasVerdict := regexp.MustCompile(fmt.Sprintf(`(?m)^--- (%s): %s `, want.verdicts, name)).Match(out)
	if !hasVerdict || !regexp.MustCompile(want.reason).Match(out) || f != none && strings.Contains(string(out), "--- PASS") {
		t.Errorf("with the flaw %q, want %s and %#q:\n%s", f, want.verdicts, want.reason, out)
	}
	return string(out)
}
