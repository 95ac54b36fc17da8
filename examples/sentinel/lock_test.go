package sentinel

import (
	"context"
	"errors"
	"flag"
	"net"
	"testing"
	"time"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

var (
	appendOnly = flag.String("appendonly", "yes", "whether the server of TestLock persists its data; with no, the search fails")
	failover   = flag.Bool("failover", false, "run TestLockAcrossFailover, whose search fails")
)

const ttl = 500 * time.Millisecond

// A lock on one server is safe if the server syncs every write. DIST_EXPLORE=5m searches.
//
//dist:nodes=1 program=durable
func TestLock(t *testing.T) {
	needRedis(t)
	t.Parallel()
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t, dist.Args("--appendonly", *appendOnly))
		w := workload.Lock(t, c, workload.Leased, ttl, dialLocker)
		// Power failures would find a bug of Redis 7.0: https://github.com/valkey-io/valkey/pull/4342.
		t.Faults(c, explore.Only("kill", "kill-at", "pause", "sever", "clock-step"))
		w.Check()
	})
}

// It is not safe with a failover: a master that is cut off goes on granting locks, and so does its successor.
//
//dist:nodes=3 program=redis
//dist:nodes=3 program=sentinel
func TestLockAcrossFailover(t *testing.T) {
	needRedis(t)
	if !*failover {
		t.Skip("it finds two holders of a lock: run it with DIST_EXPLORE=5m and -failover")
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		servers, sentinels := c.Group("redis"), c.Group("sentinel")
		awaitSentinels(t, sentinels)
		sentinel := redis.NewSentinelClient(&redis.Options{Addr: sentinels.Node(0).Addr("sentinel"), ContextTimeoutEnabled: true})
		defer sentinel.Close()
		w := workload.Lock(t, servers, workload.Leased, ttl, dialLocker)
		// A restart would lose locks even without a failover.
		t.Faults(c, explore.Only("cut", "pause"), explore.Role("master", func(ctx context.Context) (*dist.Node, error) {
			addr, err := sentinel.GetMasterAddrByName(ctx, "orders").Result()
			for _, n := range servers.Nodes() {
				if err == nil && n.Addr("redis") == net.JoinHostPort(addr[0], addr[1]) {
					return n, nil
				}
			}
			return nil, err
		}))
		w.Check()
	})
}

// locker is the adapter for workload.Lock. redsync has no fencing tokens, and names its owners itself.
type locker struct {
	client *redis.Client
	mutex  *redsync.Mutex // of the last attempt
}

func dialLocker(n *dist.Node) (workload.LockClient, error) { return &locker{client: connect(n)}, nil }

func (l *locker) Acquire(ctx context.Context, name, _ string) (token uint64, ok bool, err error) {
	l.mutex = redsync.New(goredis.NewPool(l.client)).NewMutex(name, redsync.WithExpiry(ttl), redsync.WithTimeoutFactor(1))
	err = l.mutex.TryLockContext(ctx)
	return 0, err == nil, ignoreTaken(err)
}

func (l *locker) Renew(ctx context.Context, _, _ string) (bool, error) {
	ok, err := l.mutex.ExtendContext(ctx)
	return ok, ignoreTaken(err)
}

func (l *locker) Release(ctx context.Context, _, _ string) error {
	_, err := l.mutex.UnlockContext(ctx)
	return err
}

func (l *locker) Close() error { return l.client.Close() }

// ignoreTaken drops the error with which redsync reports that the lock is taken.
func ignoreTaken(err error) error {
	if errors.As(err, new(*redsync.ErrTaken)) {
		return nil
	}
	return err
}
