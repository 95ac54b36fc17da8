package runtime

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/session/eventually"
)

// T implements dist.T.
func T(ctx context.Context) testing.TB { return node.T(ctx) }

// Eventually implements dist.Eventually.
func Eventually(t testing.TB, limit time.Duration, f func(t testing.TB)) {
	t.Helper()
	eventually.Run(t, limit, f)
}
