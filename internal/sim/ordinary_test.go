package sim

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/sim/job"
)

func TestVerdictOnOrdinaryRun(t *testing.T) {
	const begun, passed = "^=== RUN   TestX\n", "^--- PASS: TestX (0.00s)\n"
	const inTestMain = "goroutine 1 [select]:\np.TestMain()\n\t/p/p_test.go:7 +0x1\n"
	for _, test := range []struct {
		output, exit string
		hang         *job.Hang
		want         judge.Verdict
		text         string
	}{
		{output: begun + passed, want: judge.Passed},
		{output: begun + "no newline" + passed, want: judge.Passed},
		{output: begun + "^--- SKIP: TestX (0.00s)\n", want: judge.Skipped},
		{output: begun + passed + "testing: warning: no tests to run\n^PASS\n", want: judge.Skipped},
		{output: begun + passed, exit: "exit status 1", want: judge.Failed, text: "outside the test"},
		{output: begun + passed, hang: &job.Hang{Test: inTestMain}, want: judge.Failed, text: "in p.TestMain"},
		{output: begun + "--- PASS: TestX (0.00s)\n", want: judge.Failed, text: "exit status 0 during TestX"},
		{output: begun + "^--- FAIL: TestX (0.00s)\n", want: judge.Failed, text: "TestX failed"}, // TestMain has dropped the status
		{output: begun + "    a.go:7: lost\n^=== FAILING TestX\n^--- FAIL: TestX (0.00s)\n", want: judge.Failed, text: "a.go:7: lost"},
		{output: begun + "panic: boom\n\ngoroutine 7 [running]:\nkv.put()\n\t/src/kv.go:9 +0x1\n", exit: "exit status 2", want: judge.Failed, text: "kv.go:9: panic: boom"},
		{output: begun + "^=== RUN   TestX/a\n^--- PASS: TestX/a (0s)\n^=== RUN   TestX/a/b\n", exit: "exit status 2", want: judge.Failed, text: "during TestX/a/b"},
	} {
		output := strings.ReplaceAll(test.output, "^", "\x16")
		r, err := (&Simulator{test: Test{ID: scope.ID{Top: "TestX"}}}).resultOf(job.OrdinaryRun{Output: []byte(output), Exit: test.exit, Hang: test.hang})
		if j := judge.Trial(r, nil); err != nil || j.Verdict != test.want || !strings.Contains(j.Failure.Text, test.text) {
			t.Errorf("%+v: %v, %q, %v", test, j.Verdict, j.Failure.Text, err)
		}
	}
	if _, err := (&Simulator{test: Test{ID: scope.ID{Top: "TestX"}}}).resultOf(job.OrdinaryRun{Output: []byte("\x16PASS\n")}); err == nil {
		t.Error("a test that has never begun has a verdict")
	}
}
