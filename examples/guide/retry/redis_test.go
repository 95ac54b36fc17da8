package retry

import (
	"context"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
)

func needRedis(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("redis-server"); err != nil {
		t.Skip("Redis is not installed: apt install redis-server")
	}
}

// awaitCounter runs the query on the node itself, so the client's faults do not affect it.
func awaitCounter(t *testing.T, n *dist.Node, want string) {
	t.Helper()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		out, err := n.Exec(t.Context(), "redis-cli", "-u", "redis://"+n.Addr("redis"), "GET", "counter")
		if got := strings.TrimSpace(string(out)); got != want || err != nil {
			t.Errorf("the counter is %q, %v; want %s", got, err, want)
		}
	})
}

// go-redis retries by default, also commands that are not idempotent.
//
//dist:nodes=1 program=redis
func TestRedisIncrementsTwice(t *testing.T) {
	needRedis(t)
	c, ctx := dist.Require(t), t.Context()
	n := c.Node(0)
	client := redis.NewClient(&redis.Options{Addr: n.Addr("redis"), ReadTimeout: time.Minute})
	defer client.Close()
	if err := client.Ping(ctx).Err(); err != nil { // the pool has a connection now
		t.Fatal(err)
	}

	c.Client().Link(n).Replies().Sever()
	answer := make(chan *redis.IntCmd, 1)
	go func() { answer <- client.Incr(ctx, "counter") }()
	awaitCounter(t, n, "1")
	c.Heal()
	if got, err := (<-answer).Result(); got != 2 || err != nil {
		t.Errorf("one INCR has returned %d, %v; want 2", got, err)
	}
}

// A command of the test is the client, too. The readiness probe, which runs the same command, is not.
//
//dist:nodes=1 program=redis
func TestRedisCommandAndProbe(t *testing.T) {
	needRedis(t)
	c := dist.Require(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	n := c.Node(0)
	c.Client().Link(n).Replies().Sever()
	if err := n.Restart(ctx); err != nil {
		t.Fatal(err)
	}
	if err := c.WaitHealthy(ctx); err != nil {
		t.Fatal(err)
	}

	done := make(chan error, 1)
	go func() {
		done <- exec.CommandContext(ctx, "redis-cli", "-u", "redis://"+n.Addr("redis"), "INCR", "counter").Run()
	}()
	awaitCounter(t, n, "1")
	c.Heal()
	if err := <-done; err == nil {
		t.Error("redis-cli has had its reply")
	}
}
