package explore_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/report"
	"github.com/distkit/dist/internal/search/shard"
)

func TestNamedFaultHasToBeInjected(t *testing.T) {
	s := newSubject(t)
	const gap = `not checked: TestSubject: cut: left out: a single node has no links; [^\n]* \[fault:cut\]\n`
	s.run("lacks a fault", exitFail, `--- FAIL: TestSubject/search.*1 trial, .*`+gap+`FAIL\n`, "DIST_ARTIFACTS_KEEP=always")

	kept := must(filepath.Glob(filepath.Join(s.dir, "artifacts/*/trial.log")))
	events := must(os.Open(filepath.Join(filepath.Dir(kept[0]), "events.jsonl")))
	defer events.Close()
	var page strings.Builder
	if err := report.Write(&page, must(report.Read(events)), ""); err != nil || !strings.Contains(page.String(), "<p>not checked: TestSubject/trial-1: cut") {
		t.Errorf("the report of the trial lacks the gap: %v", err)
	}
	s.run("lacks a fault", exitPass, `^PASS\n`, "DIST_STRICT=1", `DIST_ACCEPT_GAPS=["fault:cut@TestSubject", "no such gap"]`)
}

func TestSearchHasToInjectAFault(t *testing.T) {
	s := newSubject(t)
	s.run("passes", exitFail, `--- FAIL: TestSubject/search.*not checked: TestSubject: no trial has injected a fault.*\[faultless\]\nFAIL\n`, "DIST_ACCEPT_GAPS=[]")
	s.run("passes", exitPass, `searching for.*PASS\n`, "DIST_ACCEPT_GAPS=[]", "DIST_EXPLORE=1ms", shard.EnvShard+"=1")
}

func TestOwnSkipNeverFails(t *testing.T) {
	s := newSubject(t)
	s.run("skips", exitPass, `--- SKIP: TestSubject `, "-test.v", "DIST_STRICT=all")
	s.run("skips", exitPass, `--- SKIP: TestSubject `, "-test.v", "DIST_STRICT=all", "DIST_EXPLORE=1ms")
	s.save("large.json", planOfLarge)
	s.run("skips plans", exitPass, `--- SKIP: TestSubject/large`, "-test.v", "DIST_STRICT=all")
}

func TestGapSkipsTheWholeTest(t *testing.T) {
	s := newSubject(t)
	s.save("large.json", planOfLarge)
	const gap = `not covered: TestSubject: large: not tried with \d+ combinations[^\n]*\n`
	inputs := filepath.Join(s.dir, "testlog.txt")
	s.run("many new choices", exitPass, `^`+gap+`PASS\n`, "-test.testlogfile="+inputs)
	if _, err := os.Stat(inputs); err == nil {
		t.Error("go test could cache the run, and then never try again")
	}
	s.run("many new choices", exitPass, gap+`.*--- SKIP: TestSubject .*--- SKIP: TestSubject/large .*--- PASS: TestSubject/search`, "-test.v", "DIST_STRICT=1")
	s.run("many new choices", exitFail, gap+`.*does not allow this skip.*\nFAIL\n`, "DIST_STRICT=all")
}

// The configuration might have been strict, so the gap must not pass.
func TestGapFailsIfTheConfigurationIsInvalid(t *testing.T) {
	t.Setenv("DIST_STRICT", "perhaps")
	r := &result{TB: t}
	account.Settle(r, evidence.Plan.Unmet("large", evidence.Chance, "its replay was skipped"))
	r.want(`not checked: cannot tell which gaps are allowed: .*DIST_STRICT`)
}
