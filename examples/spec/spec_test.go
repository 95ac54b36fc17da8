// Package spec runs one function on all nodes, which synchronize with barriers, as in the multi-node tests of
// Akka and Pekko. The test injects faults between the barriers.
package spec

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/quickstart"
	"github.com/stretchr/testify/require"
)

//go:generate go tool distgen

func replicates(ctx context.Context, _ struct{}) (struct{}, error) {
	t, self := dist.T(ctx), dist.Self(ctx)
	r, err := quickstart.Open(self.Dir(), self.Index(), self.Addrs("http"))
	require.NoError(t, err)
	ln, err := self.Listen("http")
	require.NoError(t, err)
	go http.Serve(ln, r)
	self.Barrier(ctx, "up")

	// put runs on one node, and the others wait until they have the value, too.
	put := func(node int, value string) {
		if self.Index() == node {
			require.NoError(t, r.Put(ctx, "colour", value))
		}
		dist.Eventually(t, 10*time.Second, func(t testing.TB) { require.Equal(t, value, r.Local("colour")) })
		self.Barrier(ctx, value)
	}
	put(0, "green")

	self.Barrier(ctx, "throttled")
	put(1, "blue")

	self.Barrier(ctx, "parted")
	if self.Index() == 2 {
		short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		require.Error(t, r.Put(short, "colour", "none"), "a minority took a write")
	}
	self.Barrier(ctx, "refused")
	self.Barrier(ctx, "whole")
	put(0, "red")

	self.Barrier(ctx, "two are left")
	put(2, "white")
	return struct{}{}, nil
}

//dist:nodes=3 ports=http
func TestReplicates(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	first, second, third := c.Node(0), c.Node(1), c.Node(2)
	require.NoError(t, c.Join("throttled", "parted", "whole", "two are left")) // these wait for the test
	done := make(chan error)
	go func() {
		_, err := dist.CallAll(ctx, c, replicates, struct{}{})
		done <- err
	}()

	c.Link(first, second).Both().Bandwidth(100_000)
	require.NoError(t, c.Barrier(ctx, "throttled"))
	require.NoError(t, c.Barrier(ctx, "blue")) // the test only watches
	c.Isolate(third)
	require.NoError(t, c.Barrier(ctx, "parted"))
	require.NoError(t, c.Barrier(ctx, "refused"))
	c.Heal()
	require.NoError(t, c.Barrier(ctx, "whole"))
	require.NoError(t, c.Barrier(ctx, "red"))
	c.Leave(second)
	second.Kill()
	require.NoError(t, c.Barrier(ctx, "two are left"))
	require.NoError(t, <-done)
}
