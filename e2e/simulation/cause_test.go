//go:build linux && (amd64 || arm64)

package simulation

import (
	"fmt"
	"os"
	"regexp"
	"testing"
)

// lostDeposit matches the table for depositTwice: one goroutine is delayed between its two critical sections, and the other has one.
const lostDeposit = `(?s)node-1: func at vary_test.go:\d+ +node-1: func at vary_test.go:\d+ #2.*\n +\d+ +is delayed.*\n +\d+ +locks mu, vary_test.go`

func TestShrunkTrialOfNodesIsReplayed(t *testing.T) {
	p := newProject(t, searches)
	replay := regexp.MustCompile(`replay: (DIST_SEED=\d+ (?:DIST_WITH=\S+ )?DIST_SEED_SHRUNK=\S+ DIST_SEED_FROM=\S+) go test`)
	found := p.run("TestWay", search+"WAY=yield DIST_EXPLORE_SHRINK=5m", 1, lostDeposit, replay.String())
	command := replay.FindStringSubmatch(found)[1]
	p.run("TestWay", "WAY=yield "+command, 1, lostDeposit, regexp.QuoteMeta(command), fingerprint.FindString(found), `it needs a goroutine that yields`)
	p.run("TestWay", "WAY=yield DIST_SEED=1 DIST_SEED_SHRUNK=0", 0)
	p.run("TestWay", "WAY=yield DIST_SEED_SHRUNK=0", 1, `DIST_SEED_SHRUNK needs the DIST_SEED`)
	p.run("TestWay", "WAY=yield DIST_SEED=1 DIST_SEED_SHRUNK=0,x", 1, `DIST_SEED_SHRUNK=0,x is not valid: .*copy the command again`)
}

// The second run of DIST_SIMULATE=twice records, and has to have the fingerprint of the first.
func TestRecordingChangesNoTrial(t *testing.T) {
	p := newProject(t, searches)
	file := regexp.MustCompile(`events: (.*)`)
	out := p.run("TestWay", "WAY=events-fail DIST_SEED=1 DIST_EXPLORE_SHRINK=1m", 1, file.String())
	events, err := os.ReadFile(file.FindStringSubmatch(out)[1])
	if err != nil {
		t.Fatal(err)
	}
	wantText(t, events, `\tlocks mu, events_test.go:\d+\n`, `unlocks mu`, `read-locks rw`, `read-unlocks rw`, `waits to (read-)?lock rw`,
		`waits for arrived`, `signals arrived`, `is woken by arrived`, `uses seen`, `loads counter`, `updates counter`,
		`sends on turns`, `receives from turns`, `waits in a select`, `closes turns`, `finds nothing in turns`, `cancels a context`,
		`adds to wg`, `is done with wg`, `has waited for wg`, `starts a goroutine, events_test.go`, `sleeps for 1ms`, `sets a timer for 1h`, `is woken by a timer`,
		`receives from fakeTicks`, `writes to a connection`, `reads from a connection`, `closes a connection`, `the test\tfails`, `!the record is truncated`)

	different, ofPass := make(map[string]bool), regexp.MustCompile(`fingerprint \w+`)
	for seed := 1; seed <= 100; seed++ {
		out := p.run("TestWay", fmt.Sprint("WAY=events DIST_SIMULATE=twice DIST_SEED=", seed), 0, ofPass.String())
		different[ofPass.FindString(out)] = true
	}
	if len(different) < 50 {
		t.Errorf("100 seeds have only %d fingerprints", len(different))
	}
}
