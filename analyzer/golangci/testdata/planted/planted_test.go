// Package planted has the mistakes of ../want.txt, for .ci/nightly.
package planted

import (
	"context"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/analyzer/golangci/testdata/helper"
)

func TestMain(m *testing.M) { helper.Main(m) }

func TestPlanted(t *testing.T) {
	c := helper.Cluster(t)
	c.Node(3).Kill()
	c.Node(4).Kill() //dist:ignore nosuchnode to show that this works
	c.Node(5).Kill() //nolint:distvet
	c.WaitHealthy(t.Context())
	c.Serve(t.Context(), serve)
	dist.Do(t.Context(), c, check, 1)
}

func serve(ctx context.Context) error {
	_, err := dist.Self(ctx).Listen("http")
	return err
}

func check(context.Context, int) error { return nil }
