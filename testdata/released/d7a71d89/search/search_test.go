// Package search has searches written for the fourth release, with the plans that it saved.
// Each finds a bug, unless FIXED is set.
package search

import (
	"context"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

func fixed() bool { return os.Getenv("FIXED") != "" }

func file(ctx context.Context) string { return filepath.Join(dist.Self(ctx).Dir(), "value") }

func store(ctx context.Context, _ struct{}) error { return os.WriteFile(file(ctx), nil, 0o600) }

func stored(ctx context.Context, _ struct{}) (bool, error) {
	_, err := os.Stat(file(ctx))
	return err == nil, nil
}

// tidy deletes live data.
func tidy(ctx context.Context, _ struct{}) error {
	if fixed() {
		return nil
	}
	return os.RemoveAll(file(ctx))
}

func checkStored(t *explore.T, c *dist.Cluster) {
	for _, n := range c.Nodes() {
		if ok, err := dist.Call(t.Context(), n, stored, struct{}{}); !ok || err != nil {
			t.Errorf("%s has lost its value: %v", n.Name(), err)
		}
	}
}

func tidyNode(ctx context.Context, n *dist.Node) error { return dist.Do(ctx, n, tidy, struct{}{}) }

//dist:nodes=1
func TestAction(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		dist.Do(t.Context(), c, store, struct{}{})
		t.Faults(c, explore.Only("pause"), noServer, explore.Action("tidy", tidyNode))
		checkStored(t, c)
	})
}

//dist:nodes=1 group=front
//dist:nodes=2 group=back
func TestGroup(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		dist.Do(t.Context(), c, store, struct{}{})
		t.Faults(c.Group("back"), explore.Only("kill"), explore.Started(tidyNode))
		checkStored(t, c)
	})
}

// serve cannot start over the file of a predecessor. If OTHER is set, it has a second bug.
func serve(ctx context.Context, _ struct{}) error {
	restarted, _ := stored(ctx, struct{}{})
	if restarted && os.Getenv("OTHER") != "" {
		panic("the index is corrupt")
	}
	if restarted && !fixed() {
		panic("the lock file exists")
	}
	return store(ctx, struct{}{})
}

//dist:nodes=1
func TestKnown(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		dist.Serve(t.Context(), c, serve, struct{}{})
		t.Faults(c, explore.Only("kill"))
	})
}

var (
	counter  atomic.Int64
	counting sync.Mutex
)

// increment loses an update if another call gets between its two operations.
func increment(context.Context, struct{}) (int64, error) {
	if fixed() {
		counting.Lock()
		defer counting.Unlock()
	}
	next := counter.Load() + 1
	counter.Store(next)
	return next, nil
}

//dist:nodes=1
func TestPreemption(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		var clients sync.WaitGroup
		var seen sync.Map
		var twice atomic.Bool
		for range 2 {
			clients.Go(func() {
				for pace := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-pace {
					if n, err := dist.Call(t.Context(), c.Node(0), increment, struct{}{}); err == nil {
						if _, again := seen.LoadOrStore(n, true); again {
							twice.Store(true)
						}
					}
				}
			})
		}
		t.Faults(c, explore.Only("preempt"), noServer)
		stop()
		clients.Wait()
		if twice.Load() {
			t.Error("a number was handed out twice")
		}
	})
}

// A queue never redelivers a message that was received and not acknowledged.
type queue chan string

func (q queue) Enqueue(_ context.Context, message string) error {
	q <- message
	return nil
}

func (q queue) Dequeue(context.Context) (string, error) {
	select {
	case message := <-q:
		return message, nil
	default:
		return "", nil
	}
}

func (q queue) Receive(ctx context.Context) (string, func(context.Context) error, error) {
	message, err := q.Dequeue(ctx)
	return message, func(context.Context) error { return nil }, err
}

// TestQueue has saved ../history.jsonl.gz. It has no fix.
//
//dist:nodes=1
func TestQueue(t *testing.T) {
	q := make(queue, 1<<16)
	dial := func(*dist.Node) (workload.QueueClient, error) { return q, nil }
	w := workload.Queue(t, dist.Require(t), workload.AtLeastOnce, dial, workload.Clients(2), workload.Liveness(time.Second))
	w.Await(400)(t.Context())
	w.Check()
}

// noServer says that a restarted node has nothing to start.
var noServer = explore.Started(func(context.Context, *dist.Node) error { return nil })
