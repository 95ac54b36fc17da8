package sim

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim/job"
)

func TestFailuresInTheOutputOfATrial(t *testing.T) {
	const begun, passed = "^=== RUN   TestX\n", "^--- PASS: TestX (0.00s)\n"
	const lost = "    a.go:7: lost\n"
	const inTestMain = "goroutine 1 [select]:\np.TestMain()\n\t/p/p_test.go:7 +0x1\n"
	for _, test := range []struct {
		output, exit string
		hang         *job.Hang
		failed       []job.Failure
		text         string // of the only failure; "" for none
	}{
		{output: begun + passed},
		{output: begun + "no newline" + passed},
		{output: begun + "^--- SKIP: TestX (0.00s)\n"},
		{output: begun + passed + "testing: warning: no tests to run\n^PASS\n"},
		{output: begun + passed, exit: "exit status 1", text: "outside the test"},
		{output: begun + passed, hang: &job.Hang{Test: inTestMain}, text: "in p.TestMain"},
		{output: begun + "--- PASS: TestX (0.00s)\n", text: "exit status 0 during TestX"},
		{output: begun + "^--- FAIL: TestX (0.00s)\n", text: "TestX failed"}, // TestMain has dropped the status
		{output: begun + lost + "^--- FAIL: TestX (0.00s)\n", failed: []job.Failure{{Test: "TestX", Printed: len(begun + lost)}}, text: "a.go:7: lost"},
		{output: begun + "panic: boom\n\ngoroutine 7 [running]:\nkv.put()\n\t/src/kv.go:9 +0x1\n", exit: "exit status 2", text: "kv.go:9: panic: boom"},
		{output: begun + "^=== RUN   TestX/a\n^--- PASS: TestX/a (0s)\n^=== RUN   TestX/a/b\n", exit: "exit status 2", text: "during TestX/a/b"},
	} {
		output := strings.ReplaceAll(test.output, "^", "\x16")
		report := job.Report{Tests: &job.Tests{Output: []byte(output), Exit: test.exit, Hang: test.hang, Failures: test.failed}}
		r := OwnPackage("p").Simulator(Test{}).unpackTests(job.Job{}, report)
		if len(r.Failures) != min(len(test.text), 1) || test.text != "" && !strings.Contains(r.Failures[0].Text, test.text) {
			t.Errorf("%+v: got %+v", test, r.Failures)
		}
		if r.SelectsNothing != strings.Contains(output, "no tests to run") {
			t.Errorf("%+v: it selects nothing: %t", test, r.SelectsNothing)
		}
	}
}

// go test -json replaces such bytes, and a file of known failures could not have them.
func TestIdentityOfAMessageThatIsNotUTF8(t *testing.T) {
	both := []trial.Failure{{How: trial.Check, Message: "caf\xe9 is closed"}, {How: trial.Check, Message: "caf\ufffd is closed"}}
	if identify(both); both[0].Signature != both[1].Signature || !utf8.ValidString(both[0].Signature) {
		t.Errorf("got %q and %q", both[0].Signature, both[1].Signature)
	}
}
