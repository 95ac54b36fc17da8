package e2e_test

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

var kinds = e2e.Tests("testdata/kinds")

// TestKinds observes every kind of fault with each backend, and in pods. engines/docker does the
// same in containers.
func TestKinds(t *testing.T) {
	t.Parallel()
	t.Run("links", func(t *testing.T) {
		t.Parallel()
		e2e.NewRun(t, kinds, "DIST_NETWORK_FAULTS=links", "-test.v").Check(t, 0, `network faults by links`, `PASS: TestKinds/loss`, `!block a dial`)
	})
	t.Run("namespaces", func(t *testing.T) {
		testenv.NeedExtended(t)
		t.Parallel()
		needNamespaces(t)
		e2e.NewRun(t, kinds, "DIST_NETWORK_FAULTS=namespaces", "-test.v").Check(t, 0, `network faults by namespaces`, `PASS: TestKinds/cut`, `!block a dial`)
	})
	t.Run("pods", func(t *testing.T) {
		testenv.NeedExtended(t)
		t.Parallel()
		out := inPods(t, e2e.NewRun(t, kinds, "DIST_NETWORK_FAULTS=auto", "-test.v", "-place=pod")).Check(t, 0, `dist.backend kubernetes`, `!SKIP`)
		wantDialLimitOnce(t, out)
	})
}

// wantDialLimitOnce checks the log of a test with several faults that miss dials.
func wantDialLimitOnce(t *testing.T, out string) {
	t.Helper()
	log := e2e.Said(t, out, "TestDials")
	if n := strings.Count(log, "this fault does not slow or block a dial"); n != 1 {
		t.Errorf("the log says %d times that dials are not slow, want once:\n%s", n, log)
	}
}
