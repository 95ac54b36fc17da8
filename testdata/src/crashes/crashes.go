package crashes

import (
	"context"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

func look(context.Context, []string) (struct{}, error) { return struct{}{}, nil }

func sweep(t *testing.T, n *dist.Node, fill func(context.Context, struct{}) (struct{}, error)) { // want sweep:"disk"
	explore.Crashes(t, n, fill, look) // want `look is given to explore.Crashes outside a test file`
}
