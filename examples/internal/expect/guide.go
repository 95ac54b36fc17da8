package expect

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// AsInGuide runs a test of this binary with the flag -bug. Its sweep has to print the lines of the page's block that has the given
// beginning; a line may end with an ellipsis. The replay command has to fail too, with a summary that contains replayed.
func AsInGuide(t *testing.T, page, beginning, test, replayed string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)```text\n(" + regexp.QuoteMeta(beginning) + ".*?)```").FindSubmatch(text)
	if block == nil {
		t.Fatalf("no block of %s begins with %q", page, beginning)
	}
	run := func(env string, want ...string) string {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run="+test, "-bug")
		cmd.Env = append(os.Environ(), env, "DIST_ARTIFACTS_KEEP=never")
		out, err := cmd.CombinedOutput()
		if strings.Contains(string(out), "to install it:") {
			t.Skipf("a server is missing, as %s reports", test)
		}
		for _, line := range want {
			if err == nil || !strings.Contains(string(out), strings.TrimSuffix(line, "…")) {
				t.Fatalf("with %s: got %v, want a failure with %q:\n%s", env, err, line, out)
			}
		}
		return string(out)
	}
	shown := strings.Split(string(block[1]), "\n")
	out := run("DIST_EXCHANGE=all", shown...)
	run(regexp.MustCompile(`DIST_EXCHANGE=\S+`).FindString(out), shown[0], replayed)
}
