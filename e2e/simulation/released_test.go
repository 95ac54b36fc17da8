//go:build linux && (amd64 || arm64)

package simulation

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv/e2e"
)

// The tests of earlier releases, by the version of their plans.
var (
	releasedV4 = e2e.Tests("testdata/released/c6e1504b/search")
	releasedV5 = e2e.Tests("testdata/released/799609a9/search")
	releasedV6 = e2e.Tests("testdata/released/6a951742/search")
)

// releasedStorms has plans of version 5 too, from the first release with storms and InProcess.
var releasedStorms = e2e.Tests("testdata/released/cbb45583/search")

// releasedEmbedded has the plans of the first release with embedded nodes and moves.
var releasedEmbedded = e2e.Tests("testdata/released/fffb06d7/search")

const noShrink = "DIST_EXPLORE_SHRINK=0 "

// newReleasedProject returns a project with copies of a release's plans, because a replay may rewrite a plan to shrink it.
func newReleasedProject(t *testing.T, release *e2e.Binary) project {
	p := newProject(t, release)
	plans := os.DirFS(filepath.Join(release.Dir(), "testdata"))
	if err := os.CopyFS(filepath.Join(p.dir, "testdata"), plans); err != nil {
		t.Fatal(err)
	}
	return p
}

// The simulated plans of c6e1504b keep their meaning. Their fingerprints may change between releases.
func TestReleasedPlans(t *testing.T) {
	t.Parallel()
	passesOnceFixed := func(p project, plan string) {
		p.t.Helper()
		for _, env := range []string{"FIXED=1", "FIXED=1 DIST_STRICT=1"} {
			p.run(plan, env, 0, `--- PASS: `+plan, `hits: .*kill`)
		}
	}
	t.Run("origin", func(t *testing.T) {
		const plan = "TestOrigin/d91c1999"
		p := newReleasedProject(t, releasedV4)
		p.run(plan, noShrink, 1, `the saved plan fails`, `the value is lost`, `simulated`)
		passesOnceFixed(p, plan)
	})
	t.Run("known", func(t *testing.T) {
		const plan = "TestKnown/fecf7842"
		p := newReleasedProject(t, releasedV4)
		for _, env := range []string{"", "DIST_STRICT=1"} {
			p.run(plan, env, 0, `--- SKIP: `+plan, `a restart trips over the lock file`)
		}
		passesOnceFixed(p, plan)
		// The mark does not cover another panic in the same function.
		p.run(plan, noShrink+"OTHER=1", 1, `--- FAIL: `+plan, `the index is corrupt`)
	})
}

// The plans of 799609a9 have version 5, which adds steps on messages, and variations.
func TestReleasedPlansOfVersion5(t *testing.T) {
	t.Parallel()
	const fixed = "FIXED=1 DIST_STRICT=1"
	t.Run("message", func(t *testing.T) {
		const plan = "TestLateMessage/9ffd4d41"
		p := newReleasedProject(t, releasedV5)
		p.run(plan, noShrink, 1, `--- FAIL: `+plan, `an old version was installed`)
		p.run(plan, fixed, 0, `--- PASS: `+plan, `hits: late-message [1-9]`)
	})
	t.Run("origin", func(t *testing.T) {
		const plan = "TestLateMessage/bfff57b8"
		newReleasedProject(t, releasedV5).run(plan, noShrink, 1, `--- FAIL: `+plan, `an old version was installed`)
	})
	t.Run("yields", func(t *testing.T) {
		const plan = "TestYield/dc9bfe65"
		p := newReleasedProject(t, releasedV5)
		// A replay adapts the plan only if its own site does not bring the failure back.
		p.run(plan, noShrink, 1, `--- FAIL: `+plan, `a deposit is lost`, `search_test.go:116`, `!adapted:`)
		p.run(plan, fixed, 0, `--- PASS: `+plan)
	})
	t.Run("known", func(t *testing.T) {
		const plan = "TestKnown/9aece158"
		p := newReleasedProject(t, releasedV5)
		p.run(plan, "DIST_STRICT=1", 0, `--- SKIP: `+plan, `a retry installs its version again`)
		p.run(plan, fixed, 0, `--- PASS: `+plan, `hits: lost-message [1-9]`)
		// The mark does not cover another check of the same test.
		p.run(plan, noShrink+"OTHER=1", 1, `--- FAIL: `+plan, `the index is corrupt`)
	})
}

// Each replay command that Interleavings printed in 799609a9 runs its own order, and no other. The
// sweep is not simulated; it is here because it shares a binary with the searches.
func TestReleasedOrders(t *testing.T) {
	p := newProject(t, releasedV5)
	printed, err := os.ReadFile(filepath.Join(releasedV5.Dir(), "../orders.txt"))
	if err != nil {
		t.Fatal(err)
	}
	replays := regexp.MustCompile(`(.+)\nreplay: (DIST_EXCHANGE=\S+) go test -v -run '(.+)'`).FindAllStringSubmatch(string(printed), -1)
	if len(replays) != 4 {
		t.Fatalf("orders.txt has %d replay commands, want 4", len(replays))
	}
	for _, replay := range replays {
		failure, env, pattern := replay[1], replay[2], replay[3] // the failure names the order that the database saw
		out := p.run(pattern, env, 1, regexp.QuoteMeta(failure))
		if strings.Contains(strings.ReplaceAll(out, failure, ""), "the seat is sold twice") {
			t.Errorf("%s has run other orders too:\n%s", env, out)
		}
	}
	p.run(replays[0][3], replays[0][2]+" FIXED=1", 0, `--- PASS: TestOrders`)
}

// The plans of cbb45583 have storms, later messages of a stream, crash points, and yields that pause.
func TestReleasedPlansWithStorms(t *testing.T) {
	t.Parallel()
	// A replay adapts a plan only if its own point or site does not bring the failure back.
	const asSaved = `!adapted:`
	const simulated = "DIST_SIMULATE=on " // on real processes, the storms would take minutes and prove nothing
	for _, c := range []struct {
		name, plan string
		failure    []string
		fixed      string // what the replay prints once the bug is fixed
	}{
		{"whole storm", "TestStorm/62e75381", []string{`the settings are empty`}, `hits: delay [1-9].*kill [1-9]`},
		{"shrunk storm", "TestStorm/71830ed4", []string{`the settings are empty`}, `hits: delay [1-9].*kill [1-9]`},
		{"stream", "TestStream/259f9653", []string{`gone back to an older version`, `later message of GET /watch`, asSaved}, `hits: late-message [1-9]`},
		{"crash point", "TestCrashPoint/85dbf18e", []string{`the books do not balance`, asSaved}, `hits: kill-at [1-9]`},
		{"counted operation", "TestCrashPoint/aac84e7e", []string{`the books do not balance`, asSaved}, `hits: kill-at [1-9]`},
		{"pause", "TestPause/b64ce485", []string{`the label is stale`, asSaved}, `replayed testdata`},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newReleasedProject(t, releasedStorms)
			p.run(c.plan, simulated+noShrink, 1, append(c.failure, `--- FAIL: `+c.plan, `the saved plan fails`)...)
			p.run(c.plan, simulated+"FIXED=1 DIST_STRICT=1", 0, `--- PASS: `+c.plan, c.fixed)
		})
	}
}

// Each replay command that InProcess printed in cbb45583 runs its own order, or breaks its own
// exchange, and no other. Like the sweep above, these share a binary with the searches.
func TestReleasedInProcess(t *testing.T) {
	p := newProject(t, releasedStorms)
	printed, err := os.ReadFile(filepath.Join(releasedStorms.Dir(), "../sweeps.txt"))
	if err != nil {
		t.Fatal(err)
	}
	const symptom = "the seat is sold twice" // followed by the calls that the database saw
	replays := regexp.MustCompile(`(`+symptom+`.+\n)(?s:.*?)replay: (DIST_EXCHANGE=\S+) go test -v -run '(.+)'`).FindAllStringSubmatch(string(printed), -1)
	if len(replays) != 14 {
		t.Fatalf("sweeps.txt has %d replay commands, want 14", len(replays))
	}
	for _, replay := range replays {
		failure, env, pattern := replay[1], replay[2], replay[3]
		out := p.run(pattern, env, 1, regexp.QuoteMeta(failure))
		if strings.Contains(strings.ReplaceAll(out, failure, ""), symptom) {
			t.Errorf("%s %s has other failures too:\n%s", env, pattern, out)
		}
		p.run(pattern, env+" FIXED=1", 0, `--- PASS: `+strings.Trim(pattern, "^$"))
	}
}

// The plans of 6a951742 have version 6: their crash point names code, and stays armed throughout the step before it.
func TestReleasedPlansOfVersion6(t *testing.T) {
	t.Parallel()
	const simulated = "DIST_SIMULATE=on " // real processes ignore the code that a crash point names
	const fixed, hit = simulated + "FIXED=1 DIST_STRICT=1", `hits: .*kill-at [1-9]`
	t.Run("rare code", func(t *testing.T) {
		const plan = "TestRareCode/832f1d8c"
		p := newReleasedProject(t, releasedV6)
		// A replay adapts the plan only if its own point does not bring the failure back.
		p.run(plan, simulated+noShrink, 1, `--- FAIL: `+plan, `the saved plan fails`, `the job is lost`, `!adapted:`)
		p.run(plan, fixed, 0, `--- PASS: `+plan, hit)
	})
	t.Run("known", func(t *testing.T) {
		const plan = "TestKnown/832f1d8c"
		p := newReleasedProject(t, releasedV6)
		p.run(plan, simulated+"DIST_STRICT=1", 0, `--- SKIP: `+plan, `a crash in requeue loses the job`)
		p.run(plan, fixed, 0, `--- PASS: `+plan, hit)
		// The mark does not cover another check of the same function.
		p.run(plan, simulated+noShrink+"OTHER=1", 1, `--- FAIL: `+plan, `the index is corrupt`)
	})
}

// The plans of fffb06d7 have faults of embedded nodes, and a move.
func TestReleasedPlansWithEmbeddedNodes(t *testing.T) {
	t.Parallel()
	const simulated = "DIST_SIMULATE=on "
	const fixed = simulated + "FIXED=1 DIST_STRICT=all" // so a step that hits nothing fails the replay
	for _, c := range []struct{ name, plan, failure string }{
		{"embedded", "TestEmbedded/f91c69d8", `the value is lost`},
		{"move", "TestMove/8932a969", `a node advertises its old address`}, // a kill would not cause this
	} {
		t.Run(c.name, func(t *testing.T) {
			p := newReleasedProject(t, releasedEmbedded)
			p.run(c.plan, simulated+noShrink, 1, `--- FAIL: `+c.plan, c.failure)
			p.run(c.plan, fixed, 0, `--- PASS: `+c.plan)
		})
	}
	t.Run("known", func(t *testing.T) {
		const plan = "TestKnown/f91c69d8"
		p := newReleasedProject(t, releasedEmbedded)
		p.run(plan, simulated+"DIST_STRICT=1", 0, `--- SKIP: `+plan, `put does not sync`)
		p.run(plan, fixed, 0, `--- PASS: `+plan)
		// The mark does not cover another check of the same function.
		p.run(plan, simulated+noShrink+"OTHER=1", 1, `--- FAIL: `+plan, `the index is corrupt`)
	})
}
