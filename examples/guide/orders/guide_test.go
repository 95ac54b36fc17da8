package orders

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// TestGuide checks the manual against the example's output, and runs the command that the manual suggests.
func TestGuide(t *testing.T) {
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	guide := read("../../../docs/services.md")

	run := func(env string, want ...string) string {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=TestOrders", "-bug")
		cmd.Env = append(os.Environ(), env, "DIST_ARTIFACTS_KEEP=never")
		out, err := cmd.CombinedOutput()
		if strings.Contains(string(out), "to install it:") {
			t.Skip("a server is missing, as TestOrders reports")
		}
		for _, line := range want {
			if err == nil || !strings.Contains(string(out), strings.TrimSuffix(line, "…")) {
				t.Fatalf("with %s: got %v, want a failure with %q:\n%s", env, err, line, out)
			}
		}
		return string(out)
	}
	shown := strings.Split(regexp.MustCompile("(?s)```text\n(.*?)```").FindStringSubmatch(guide)[1], "\n")
	out := run("DIST_EXCHANGE=all", shown...)
	run(regexp.MustCompile(`DIST_EXCHANGE=\S+`).FindString(out), shown[0], "1 broken run")
}
