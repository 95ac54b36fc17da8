package crashes

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// TestGuide checks the output that the manual shows.
func TestGuide(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/storage.md")
	if err != nil {
		t.Fatal(err)
	}
	shown := regexp.MustCompile("(?s)`(BUG=\\w+) go test -run (\\w+).*?```text\n(.*?)```").FindAllStringSubmatch(string(guide), -1)
	if len(shown) != 2 {
		t.Fatalf("the page shows %d failures, want 2", len(shown))
	}
	for _, m := range shown {
		out, err := runWith(t, m[1], m[2])
		for part := range strings.FieldsFuncSeq(m[3], func(r rune) bool { return r == '\n' || r == '…' }) {
			if err == nil || !strings.Contains(string(out), part) {
				t.Errorf("with %s: got %v, want a failure with %q:\n%s", m[1], err, part, out)
				break
			}
		}
	}
}

func TestHalfAValueIsFound(t *testing.T) {
	if out, err := runWith(t, "BUG=half", "Crashes"); err == nil || !strings.Contains(string(out), "is damaged") {
		t.Errorf("got %v, want a failure for a damaged key:\n%s", err, out)
	}
}

// runWith runs a test in a new process, with one more environment variable.
func runWith(t *testing.T, variable, test string) ([]byte, error) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run="+test)
	cmd.Env = append(os.Environ(), variable, "DIST_SEED=", "DIST_ARTIFACTS_KEEP=never")
	return cmd.CombinedOutput()
}
