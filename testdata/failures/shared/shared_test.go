// Package shared has one cluster for all of its tests, which print the processes that serve them.
// It is a package of its own, because the directive applies to each test in it.
//
//dist:nodes=2 shared
package shared

//go:generate go run github.com/distkit/dist/cmd/distgen

import (
	"context"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// starts counts how often daemon has begun in this process.
var starts atomic.Int64

func daemon(ctx context.Context) error {
	starts.Add(1)
	<-ctx.Done()
	return nil
}

type process struct{ PID, Starts int64 }

func describe(context.Context, struct{}) (process, error) {
	return process{int64(os.Getpid()), starts.Load()}, nil
}

func exit(context.Context, struct{}) (struct{}, error) {
	os.Exit(3)
	return struct{}{}, nil
}

// use prints the PIDs that the nodes report, once each of them runs its only daemon.
func use(t *testing.T) *dist.Cluster {
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, daemon)
	for _, n := range c.Nodes() {
		var p process
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			var err error
			if p, err = dist.Call(ctx, n, describe, struct{}{}); err != nil || p.Starts != 1 {
				t.Errorf("%s has started the daemon %d times (%v), want once", n.Name(), p.Starts, err)
			}
		})
		t.Logf("served by process %d", p.PID)
	}
	return c
}

func TestFirst(t *testing.T) { use(t) }

func TestSecond(t *testing.T) { use(t) }

// The test ignores the error of the call, so only dist can fail it.
func TestNodeExits(t *testing.T) {
	dist.Call(t.Context(), use(t).Node(1).Try(), exit, struct{}{})
}

func TestNext(t *testing.T) { use(t) }
