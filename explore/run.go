package explore

import (
	"fmt"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/distkit/dist/internal/search/campaign/gotest"
)

// Run searches for a trial in which body fails, shrinks it to the faults that matter, and saves it
// as a regression test. It is to faults what go test -fuzz is to inputs.
//
// body is one trial. It gets a new cluster from [dist.Require], may vary its configuration with [Choose],
// and usually starts a workload, calls [T.Faults], and checks the result. Trials run concurrently, so
// they must not share state.
//
// Run first replays the plans in testdata/dist/TestName, each as a subtest named after its file. If they pass, the
// subtest "search" runs one trial with a fixed seed. With DIST_EXPLORE=5m in the environment it runs trials for
// that long instead. It stops early at the first failure, at Ctrl-C, or shortly before -timeout. DIST_SEED sets the
// seed, and DIST_EXPLORE_PARALLEL the number of concurrent trials. With DIST_EXPLORE_FAILURES=10, the search
// continues until it has found ten different failures. To search on many machines, see docs/reference/shards.md.
//
// The plan of a failure is saved immediately. A search then shrinks it for at most DIST_EXPLORE_SHRINK (by default
// 90 seconds, or up to 5 minutes for slow trials and for failures that depend on timing; with 0 the plan is neither
// saved nor shrunk). Unless that variable is set, a plain go test does not shrink: it only checks whether the
// failure repeats, and whether it needs faults.
//
// With the word simulate in the test's directive, or with DIST_SIMULATE=on, the trials run in a deterministic simulation, and
// a saved plan repeats its failure exactly. The whole test function, including the code around Run, then runs again for each
// trial. See docs/simulation.md.
//
// To accept a failure for now, add "known": "why" to its plan. The plan is then expected to fail, and the
// search continues past that failure.
//
// A pass needs evidence: some fault must have affected the system, for example by blocking a message, and so must each fault
// and action that the test names. Run adds trials until it has that. If the evidence is still missing, the test fails with
// "not checked", or is skipped with "not covered" where chance or the machine is the cause; see docs/reference/verdicts.md.
// Run also fails the test if a saved plan is invalid or no longer fits body, or if a trial was stuck when -timeout was about
// to expire. It skips the test if every trial is skipped.
//
// Call Run once per test or subtest. docs/tutorial.md has a complete example.
func Run(t testing.TB, body func(t *T)) {
	t.Helper()
	if _, nested := t.(*T); nested {
		t.Fatalf("explore.Run: called inside a trial: call it from the test")
	}
	if body == nil {
		t.Fatalf("explore.Run: the function is nil")
	}
	_, file, line, _ := runtime.Caller(1)
	gotest.Search(t, fmt.Sprintf("%s:%d", filepath.Base(file), line), asTrial(t, body))
}
