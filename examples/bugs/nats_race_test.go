package bugs

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

// A leader that was stepping down learned of a newer term before it sent its last entry, and sent the entry with
// the new term. Only trials can park a goroutine, so the scenario is a saved plan of the search in jetstream.
func TestNATS7297(t *testing.T) {
	const assertion = "Two leaders using the same term"
	for i, version := range []string{"2.11.9", "2.15.3"} {
		t.Run("nats-"+strings.ReplaceAll(version, ".", "_"), func(t *testing.T) {
			replay := exec.CommandContext(t.Context(), "go", "test", "-v", "-count=1", "-timeout=30m", "-tags=enable_antithesis_sdk", "-run=TestExplore/nats-7297", "./jetstream")
			replay.Env = append(os.Environ(), "DIST_PROGRAM_NATS_PACKAGE=github.com/nats-io/nats-server/v2@v"+version, "DIST_ARTIFACTS_DIR="+t.TempDir())
			begin := time.Now()
			out, err := replay.CombinedOutput()
			var seen symptom
			switch bad := i == 0; {
			case bad && err != nil && bytes.Contains(out, []byte(assertion+`") failed`)):
				seen = symptomf("the assertion %q fails", assertion)
			case bad:
				t.Errorf("the bug has not shown: %v\n%s", err, out)
			case err != nil || bytes.Contains(out, []byte("never hit: preempt")):
				t.Errorf("the plan has failed, or has parked no goroutine: %v\n%s", err, out)
			}
			results = append(results, result{strings.TrimPrefix(t.Name(), "Test"), seen, time.Since(begin), 1})
		})
	}
}
