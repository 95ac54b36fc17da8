package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// This file has the searches that use virtual time, or whose failures are explained.

func say(_ context.Context, n int) error {
	fmt.Println("count", n)
	return nil
}

func gamble(context.Context, struct{}) (lost bool, _ error) {
	time.Sleep(time.Second)
	fmt.Println("the die is in the air")
	time.Sleep(2 * time.Millisecond)
	lost = rand.N(4) == 0
	time.Sleep(2 * time.Millisecond)
	fmt.Println("the die has landed")
	time.Sleep(3 * time.Second)
	return lost, nil
}

// TestGamble has its nodes count in turn. It is decided long before it fails.
//
//dist:nodes=3 simulate
func TestGamble(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		for n := range 30 {
			dist.Do(t.Context(), c.Node(n%3), say, n)
		}
		if lost, _ := dist.Call(t.Context(), c.Node(0), gamble, struct{}{}); lost {
			t.Error("bad luck")
		}
	})
}

var values sync.Map

func put(_ context.Context, pair [2]string) error {
	values.Store(pair[0], pair[1])
	return nil
}

func get(_ context.Context, key string) (string, error) {
	value, _ := values.LoadOrStore(key, "")
	return value.(string), nil
}

type register struct{ *dist.Node }

func (r register) Put(ctx context.Context, key, value string) error {
	return dist.Do(ctx, r.Node, put, [2]string{key, value})
}

func (r register) Get(ctx context.Context, key string) (string, error) {
	return dist.Call(ctx, r.Node, get, key)
}

const lease = 20 * time.Hour

func keepLease(ctx context.Context) error {
	for renewed := time.Now(); ; renewed = time.Now() {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Minute):
		}
		if time.Since(renewed) > lease && os.Getenv("WAY") == "expire" {
			panic("the lease has expired")
		}
	}
}

//dist:nodes=1 simulate
func TestLongLease(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Serve(t.Context(), keepLease)
		w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) { return register{n.Try()}, nil })
		kind := "pause"
		if os.Getenv("WAY") == "clocks" {
			kind = "clock-step"
		}
		t.Faults(c, explore.Only(kind), explore.Lease(lease))
		w.Check()
	})
}

// TestSpeeds fails unless some nodes, and some disks, take twice as long as others.
//
//dist:nodes=8 simulate
func TestSpeeds(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Node(0).Disk().Heal() // so that the nodes get disks
		for _, what := range []string{"sleep", "sync"} {
			if took, err := dist.CallAll(t.Context(), c, repeat, what); err != nil || slices.Max(took) < 2*slices.Min(took) {
				t.Errorf("%s: %v, %v", what, took, err)
			}
		}
	})
}

func repeat(ctx context.Context, what string) (time.Duration, error) {
	dir, err := os.Open(dist.Self(ctx).Dir())
	if err != nil {
		return 0, err
	}
	defer dir.Close()
	began := time.Now()
	for range 100 {
		if what == "sync" {
			err = dir.Sync()
		} else {
			time.Sleep(time.Microsecond)
		}
	}
	return time.Since(began), err
}
