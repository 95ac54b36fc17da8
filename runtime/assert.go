package runtime

import (
	"context"
	"testing"
	"time"

	"github.com/distkit/dist/internal/gotest/eventually"
	"github.com/distkit/dist/internal/node"
)

// T is what dist.T does.
func T(ctx context.Context) testing.TB { return node.T(ctx) }

// Eventually is what dist.Eventually does.
func Eventually(t testing.TB, limit time.Duration, f func(t testing.TB)) {
	t.Helper()
	eventually.Run(t, limit, f)
}
