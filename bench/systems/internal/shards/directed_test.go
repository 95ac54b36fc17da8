//go:build systems

package shards

import (
	"fmt"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
)

// TestDirected shows that each bug can be reached. The key is in shard 0, which moves from the first store to the second.
//
//dist:nodes=1 group=ctl ports=http simulate=only
//dist:nodes=3 group=store ports=http
func TestDirected(t *testing.T) {
	const ms = time.Millisecond
	key := "k"
	for i := 0; ShardOf(key) != 0; i++ {
		key = fmt.Sprint("k", i)
	}
	for _, name := range []string{"read-while-frozen", "freeze-in-memory", "cleanup-after-return", "dedup-left-behind", "undo-after-timeout", "late-install"} {
		t.Run(name, func(t *testing.T) {
			c, ctx := dist.Require(t), t.Context()
			stores := c.Group("store")
			ctl, from, to, third := c.Group("ctl").Node(0), stores.Node(0), stores.Node(1), stores.Node(2)
			stores.Serve(ctx, serveStore)
			dist.Serve(ctx, ctl, serveController, 24*time.Hour)
			move := func(n *dist.Node, wait time.Duration) {
				_, err := server.Call[server.None](ctx, web, ctl.Addr("http"), "/move", Move{0, n.Index()})
				server.Must(err)
				time.Sleep(wait)
			}
			put := func(n *dist.Node, value string) { server.Must(client(n.Addr("http")).Put(ctx, key, value)) }
			move(to, time.Second) // opens connections
			move(from, time.Second)
			put(third, "old")
			switch name {
			case "read-while-frozen":
				c.Link(ctl, from).Delay(500*ms, 0)
				move(to, 600*ms)
				put(to, "new")
				if got, err := client(from.Addr("http")).Get(ctx, key); got != "new" && err == nil {
					t.Fatalf("wrong: read %q", got)
				}
				c.Heal()
			case "freeze-in-memory":
				c.Link(ctl, to).Delay(500*ms, 0)
				move(to, 100*ms)
				from.Kill()
				from.Restart(ctx)
				put(from, "new")
			case "cleanup-after-return":
				put(from, "new")
				time.Sleep(Retention + time.Minute)
			case "dedup-left-behind":
				c.Link(from, third).Cut()
				time.AfterFunc(100*ms, func() { move(to, 0) })
				if ok, err := client(third.Addr("http")).CompareAndSwap(ctx, key, "old", "new"); !ok && err == nil {
					t.Fatal("wrong: the only swap has failed")
				}
			case "undo-after-timeout":
				c.Link(ctl, to).Delay(200*ms, 0)
				move(to, 330*ms) // activate is on its way
				c.Link(to, ctl).Cut()
				time.Sleep(time.Second)
				put(to, "new")
			case "late-install":
				c.Link(ctl, to).Delay(4*time.Second, 0)
				move(to, 100*ms)
				c.Link(ctl, to).Delay(ms, 0) // only the first install is slow
				time.Sleep(3 * time.Second)
				put(to, "new")
			}
			time.Sleep(10 * time.Second)
			c.Heal()
			time.Sleep(15 * time.Second)
			got, err := client(third.Addr("http")).Get(ctx, key)
			server.Must(err)
			if got != "new" {
				t.Fatalf("wrong: read %q", got)
			}
		})
	}
}
