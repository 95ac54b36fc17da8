package libraries

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

const validity = 300 * time.Millisecond

// lock takes and releases a lock. It waits for as long as the sweep lets it.
func lock(ctx context.Context, k task) error {
	locker, err := rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption: rueidis.ClientOption{InitAddress: []string{k.Addr}, DisableCache: k.Variant == "poll"},
		KeyMajority:  1, // as its README says for one server
		KeyValidity:  validity,
		TryNextAfter: 200 * time.Millisecond, // a busy machine exceeds the default
	})
	if err != nil {
		return err
	}
	defer locker.Close()
	_, release, err := locker.WithContext(ctx, k.ID)
	if err == nil {
		release()
	}
	return err
}

// After any failed attempt, WithContext waits for Redis to say that the key has changed. If the attempt never
// reached Redis, Redis does not track the key.
//
//dist:nodes=1 program=redis
//dist:nodes=2 group=app
func TestRueidislock(t *testing.T) {
	need(t, "redis-server")
	c := dist.Require(t)
	app, redis := c.Group("app"), c.Group("redis").Node(0)
	addr := redis.Addr("redis")
	t.Run("sweep", func(t *testing.T) {
		expect.Failure(t, `\A.*\(EVALSHA.*\s+a call hung`, func(t testing.TB) {
			explore.Exchanges(t, app, onNode(lock, addr, "track"), noHang, explore.Lease(validity))
		})
	})
	t.Run("control", func(t *testing.T) {
		explore.Exchanges(t, app, onNode(lock, addr, "poll"), noHang, explore.Lease(validity))
	})
	t.Run("directed", func(t *testing.T) {
		locker, err := rueidislock.NewLocker(rueidislock.LockerOption{ClientOption: rueidis.ClientOption{InitAddress: []string{addr}}})
		must(t, err)
		defer locker.Close()
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		redis.Kill()
		waiter := make(chan error, 1)
		go func() {
			_, _, err := locker.WithContext(ctx, "free")
			waiter <- err
		}()
		// An attempt lasts up to the default validity of 5 s, and the broken connection prompts a second.
		time.Sleep(12 * time.Second)
		redis.Restart(ctx)
		dist.Eventually(t, timeout, func(t testing.TB) { // the locker itself has recovered
			_, release, err := locker.TryWithContext(ctx, "another")
			must(t, err)
			release()
		})
		if err := <-waiter; !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("WithContext returned %v, want it to wait until its deadline", err)
		}
	})
}
