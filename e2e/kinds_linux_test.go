package e2e

import (
	"testing"

	"github.com/distkit/dist/internal/testenv"
)

var kinds = Tests("testdata/kinds")

// TestKinds observes every kind of fault with each backend, and in pods. engines/docker does the
// same in containers.
func TestKinds(t *testing.T) {
	t.Parallel()
	t.Run("links", func(t *testing.T) {
		t.Parallel()
		NewRun(t, kinds, "DIST_NETWORK_FAULTS=links", "-test.v").Check(t, 0, `network faults by links`, `PASS: TestKinds/loss`, `!not covered.*keep-alives`)
	})
	t.Run("namespaces", func(t *testing.T) {
		testenv.NeedExtended(t)
		t.Parallel()
		needNamespaces(t)
		NewRun(t, kinds, "DIST_NETWORK_FAULTS=namespaces", "-test.v").Check(t, 0, `network faults by namespaces`, `PASS: TestKinds/cut`, `not covered.*keep-alives`)
	})
	t.Run("pods", func(t *testing.T) {
		testenv.NeedExtended(t)
		t.Parallel()
		inPods(t, NewRun(t, kinds, "DIST_NETWORK_FAULTS=auto", "-test.v", "-place=pod")).Check(t, 0, `dist.backend kubernetes`, `!SKIP`, `not covered.*keep-alives`)
	})
}
