package suites

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

var _ = ginkgo.Describe("a node", func() {
	ginkgo.It("answers after a pause", func() {
		explore.Run(ginkgo.GinkgoTB(), func(t *explore.T) {
			c := dist.Require(t)
			if bug := os.Getenv("PLANTED_BUG"); bug != "" {
				t.Fatal(bug)
			}
			t.Faults(c, explore.Only("pause"), explore.Started(func(context.Context, *dist.Node) error { return nil }))
			if _, err := dist.CallAll(t.Context(), c, add, 1); err != nil {
				t.Error(err)
			}
		})
	})
})

// The failure of a search in a spec can be replayed, and a known one does not keep the spec from searching.
func TestSearchInSpec(t *testing.T) {
	dir, bug := t.TempDir(), "the bug"
	run := func(want string, flags ...string) []string {
		t.Helper()
		binary, _ := os.Executable()
		cmd := exec.Command(binary, append(flags, "-ginkgo.no-color", "-ginkgo.v")...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "PLANTED_BUG="+bug, "DIST_CONFIG=/dev/null", "DIST_ARTIFACTS_DIR="+dir, "DIST_EXPLORE=", "DIST_EXPLORE_SHRINK=", "DIST_SIMULATE=")
		out, _ := cmd.CombinedOutput()
		m := regexp.MustCompile("(?s)" + want).FindStringSubmatch(string(out))
		if m == nil {
			t.Fatalf("the output does not match %s:\n%s", want, out)
		}
		return m
	}
	m := run(`the bug.*plan: +(\S+).*replay: go test .*-run '(\S+)' \S+ '([^']+)'`, "-test.run=TestSpecs")
	run(`the saved plan fails.*the bug.*Ran 1 of 2`, "-test.run="+m[2], m[3])

	file := filepath.Join(dir, m[1])
	plan, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, []byte(strings.Replace(string(plan), "{", `{"known": "later",`, 1)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	run(`is a known failure: later.*1 trial hit a known failure`, "-test.run="+m[2], m[3])

	// A plan with a step that has no effect lacks evidence, which skips the spec.
	const idleStep = `{"version": 2, "signature": "old", "seed": 1, "tries": 1, "steps": [
		{"kind": "pause", "nodes": ["node-1"], "for": "1ms"}, {"kind": "truncate", "nodes": ["node-2"], "args": {"bytes": 1, "files": "gone"}}]}`
	if err := os.WriteFile(file, []byte(idleStep), 0o600); err != nil {
		t.Fatal(err)
	}
	bug = ""
	run(`not covered: .*step 2.*0 Passed \| 0 Failed \| 0 Pending \| 2 Skipped`, "-test.run="+m[2], m[3])
}
