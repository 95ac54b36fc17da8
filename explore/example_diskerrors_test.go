package explore_test

import (
	"context"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// saveDespiteErrors is the workload. It goes on after an error, as an application would:
// a store that mishandles one often loses the writes that follow it.
func saveDespiteErrors(ctx context.Context, _ struct{}) (struct{}, error) {
	for _, key := range []string{"a", "b", "c"} {
		if err := saveFile(dist.Self(ctx).Dir(), key, valueOf(key)); err == nil { // your store
			explore.Ack(ctx, key)
		}
	}
	return struct{}{}, nil
}

// Check that a store keeps what it has acknowledged, whichever write, sync or rename fails.
// checkKeys and valueOf are in the example of [Crashes].
//
// This is the body of a test with:
//
//	//dist:nodes=1
func ExampleDiskErrors() {
	t, c := exampleT, exampleCluster // in your test: c := dist.Require(t)

	explore.DiskErrors(t, c.Node(0), saveDespiteErrors, checkKeys)
}
