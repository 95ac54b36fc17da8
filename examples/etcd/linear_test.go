package etcd

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/nemesis"
)

var budget = flag.Duration("explore", 0, "how long TestLinearizable looks for a schedule of faults that fails, at least one")

// Clients see one copy of the data while members crash, pause and restart, and afterwards all
// members have the same. Another run has other schedules of faults; one that fails says how to
// have it again.
//
//dist:nodes=3 program=etcd ports=client
func TestLinearizable(t *testing.T) {
	c := startCluster(t)
	c.leader() // before the clients start
	for i, start := 0, time.Now(); !t.Failed() && (i == 0 || time.Since(start) < *budget); i++ {
		c.linearizable(fmt.Sprint("schedule-", i))
	}
}

// An op reads a key, or writes it and is told what it had.
type op struct{ key, write string }

// copyOf is what a single copy makes of an operation on the value of a key.
func copyOf(value string, in op) (next, had string) {
	if in.write != "" {
		return in.write, value
	}
	return value, value
}

func (c *cluster) linearizable(schedule string) {
	c.t.Helper()
	var members []*clientv3.Client
	for _, n := range c.Nodes() {
		members = append(members, c.dial(n.Addr("client")))
	}
	h := history.New[op, string](c.t)
	h.Clients(100, func(ctx context.Context, who *history.Client[op, string]) {
		ctx, cancel := context.WithTimeout(ctx, time.Second) // there may be nobody to answer
		defer cancel()
		member := members[who.ID%len(members)]
		in := op{key: fmt.Sprint(schedule, "/", rand.IntN(1000))}
		if rand.IntN(4) == 0 {
			who.Read(in, func() (string, error) {
				r, err := member.Get(ctx, in.key)
				if err != nil || len(r.Kvs) == 0 {
					return "", err
				}
				return string(r.Kvs[0].Value), nil
			})
			return
		}
		in.write = fmt.Sprint(who.ID, "/", who.N)
		who.Write(in, func() (string, error) {
			r, err := member.Put(ctx, in.key, in.write, clientv3.WithPrevKV())
			if err != nil || r.PrevKv == nil {
				return "", err
			}
			return string(r.PrevKv.Value), nil
		})
	})

	// A fault lasts until those who are left have served the clients.
	progress := h.Await(1000)
	leader := nemesis.Who(func(context.Context) (*dist.Node, error) { return c.leader(), nil })
	if err := nemesis.Run(c.t, c.Cluster, nemesis.Options{Context: c.ctx, Rounds: 6, During: progress, After: progress},
		nemesis.Crash(nemesis.All), nemesis.Crash(nemesis.Minority), nemesis.Kill(leader), nemesis.Pause(nemesis.Any),
	); err != nil {
		c.t.Fatal(err)
	}
	h.Stop()
	c.put("last", schedule) // after all others
	history.Agree(c.t, 30*time.Second, c.Nodes(), func(ctx context.Context, n *dist.Node) (applied uint64, data string, err error) {
		status, err := c.client.Status(ctx, n.Addr("client"))
		if err != nil {
			return 0, "", err
		}
		hash, err := c.client.HashKV(ctx, n.Addr("client"), 0)
		if err != nil {
			return 0, "", err
		}
		return status.RaftAppliedIndex, fmt.Sprintf("revision %d, hash %d", hash.Header.Revision, hash.Hash), nil
	})
	history.Linearizable(h, func(in op) string { return in.key }, copyOf)
}
