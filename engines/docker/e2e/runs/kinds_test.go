//go:build linux

package runs

import (
	"testing"

	"github.com/distkit/dist/engines/docker/e2e/images"
	"github.com/distkit/dist/internal/testenv/e2e"
)

// TestKinds observes every kind of fault in containers.
func TestKinds(t *testing.T) {
	t.Parallel()
	images.Need(t)
	e2e.NewRun(t, e2e.Tests("../../testdata/kinds"), "DIST_CONFIG=containers.toml", "-test.v", "-place=container").Check(t, 0, `dist.backend docker`, `PASS: TestKinds/loss`, `!SKIP`)
}
