//go:build linux && amd64 && race

package simulation

// This file has the tests that need go test -race. The others skip themselves then.

import (
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

func newProjectWithDetector(t *testing.T) project {
	testenv.NeedExtended(t)
	t.Parallel()
	return project{t: t, binary: searches, dir: t.TempDir()}
}

func TestDetectorFindsRaces(t *testing.T) {
	p := newProjectWithDetector(t)
	const accesses = `detector_test.go:\d+: data race with detector_test.go:\d+.*\n.* at detector_test.go:\d+, in simulation.countWithoutLock`
	p.run("TestWay", "DIST_SIMULATE=on WAY=race-on-node", 1, accesses, `, on node-1\n`, `replay: `+firstSeed+` .*-race`, `!simulator`)
	p.run("TestWay", "DIST_SIMULATE=on WAY=race-in-test", 1, accesses, `!simulator`)
	p.run("TestVary", search+"DIST_SIMULATE=on WAY=race", 1, `found a failure`, accesses, `, on node-1\n`, `!simulator`)
	p.run("TestVary", search+"DIST_SIMULATE=on WAY=race-in-trial", 1, `found a failure`, accesses, `!simulator`)
}

// These use nodes, programs, disks, and each kind of fault.
func TestDetectorBlamesNothingCorrect(t *testing.T) {
	p := newProjectWithDetector(t)
	p.run("TestWay", "DIST_SIMULATE=twice WAY=own-variables", 0, `5 trials`)
	for _, test := range []string{
		"TestSubtests", "TestNemesis", "TestParcelsDuringFaults", "TestOvertakenParcel", "TestRelayedParcels", "TestHosts", "TestLongLease", "TestRare",
	} {
		out, _ := p.command("^"+test+"$", "DIST_SIMULATE=on DIST_EXPLORE_SHRINK=0").CombinedOutput() // some fail on purpose
		wantText(t, out, `, simulated|simulated, with fingerprint`, `!(?i)data race|race detector`)
	}
}

func TestDetectorWithEmbeddedNodes(t *testing.T) {
	p := newProjectWithDetector(t)
	p.binary = embedded
	p.run(".", "DIST_SIMULATE=on", 0, `--- PASS: TestRestart`, `!(?i)data race`)
	p.run("TestFlawed", "DIST_SIMULATE=on FLAW=race", 1, `flawed_test.go:\d+: data race`, `!simulator`)
}
