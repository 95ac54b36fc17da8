package gauntlet

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

// clients are a workload, or a history with its check.
type clients interface {
	Await(n int) func(context.Context) error
	Check()
}

// An access reads a key, or writes a value to it.
type access struct{ key, value string }

type recorded struct {
	*history.History[access, string]
}

// record starts clients of package history, which read back each write.
func (c cell) record(t testing.TB, cluster *dist.Cluster) recorded {
	h := history.New[access, string](t)
	if c.Liveness > 0 {
		h.Liveness(c.Liveness)
	}
	tick := time.Tick(2 * time.Millisecond)
	h.Clients(4, func(ctx context.Context, me *history.Client[access, string]) {
		<-tick
		store, key := client{c, cluster.Node(me.ID % len(cluster.Nodes()))}, fmt.Sprint(me.ID, "-", me.N)
		ctx, cancel := context.WithTimeout(ctx, 2*opTimeout)
		defer cancel()
		if c.Condition != "one write" || me.N == 0 {
			me.Write(access{key, "v"}, func() (string, error) { return "", store.Put(ctx, key, "v") })
		} else {
			key = fmt.Sprint(me.ID, "-0")
		}
		me.Read(access{key: key}, func() (string, error) { return store.Get(ctx, key) })
	})
	return recorded{h}
}

// Check leaves liveness to the trial. It only gives a store that serves the time to show its bug.
func (h recorded) Check() {
	ctx, cancel := context.WithTimeout(context.Background(), election)
	defer cancel()
	h.Await(20)(ctx)
	history.Linearizable(h.History, func(a access) string { return a.key }, func(state string, a access) (string, string) {
		if a.value != "" {
			return a.value, ""
		}
		return state, state
	})
}

// dialProxy returns a dial function by which other nodes forward to the store, until that has restarted.
func (c cell) dialProxy(store *dist.Node) func(*dist.Node) (workload.SetClient, error) {
	pid := store.PID()
	return func(n *dist.Node) (workload.SetClient, error) { return proxy{client{c, n}, store, pid}, nil }
}

type proxy struct {
	own   client
	store *dist.Node
	pid   int
}

func (p proxy) target() client {
	if p.store.PID() == p.pid {
		p.own.node = p.store
	}
	return p.own
}

func (p proxy) Add(ctx context.Context, element string) error  { return p.target().Add(ctx, element) }
func (p proxy) Elements(ctx context.Context) ([]string, error) { return p.target().Elements(ctx) }
