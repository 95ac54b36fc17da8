package mistakes

import (
	"context"
	"errors"
	"fmt"

	"github.com/go-redsync/redsync/v4"
	"github.com/go-redsync/redsync/v4/redis/goredis/v9"
	"github.com/redis/go-redis/v9"
)

func webhook(ctx context.Context, s *service, id string) error {
	if first, err := s.redis.SetNX(ctx, "seen:"+id, 1, 0).Result(); err != nil || !first {
		return err
	}
	if err := creditOnce(ctx, s, id); err != nil {
		s.redis.Del(context.WithoutCancel(ctx), "seen:"+id) // let the sender try again
		return err
	}
	return nil
}

func webhookFixed(ctx context.Context, s *service, id string) error {
	if s.redis.Exists(ctx, "seen:"+id).Val() == 1 {
		return nil
	}
	if err := creditOnce(ctx, s, id); err != nil {
		return err
	}
	s.redis.Set(ctx, "seen:"+id, 1, 0) // only a shortcut, so it may fail
	return nil
}

func countAttempt(ctx context.Context, s *service, id string) error {
	if n, err := s.redis.Incr(ctx, "attempts:"+id).Result(); err != nil || n > 1 {
		return err
	}
	return s.redis.PExpire(ctx, "attempts:"+id, ttl).Err()
}

var incrAndExpire = redis.NewScript(`
	local n = redis.call('INCR', KEYS[1])
	if n == 1 then redis.call('PEXPIRE', KEYS[1], ARGV[1]) end
	return n`)

func countAttemptFixed(ctx context.Context, s *service, id string) error {
	return incrAndExpire.Run(ctx, s.redis, []string{"attempts:" + id}, ttl.Milliseconds()).Err()
}

func counterExpires(ctx context.Context, s *service, id string, _ []error) error {
	if left, err := s.redis.PTTL(ctx, "attempts:"+id).Result(); err != nil || left != -1 {
		return err
	}
	return errors.New("the counter never expires")
}

func seedCachedPlan(ctx context.Context, s *service, id string) error {
	return errors.Join(seedPlan(ctx, s, id), s.redis.SetNX(ctx, "plan:"+id, "pro", 0).Err())
}

// A canceled plan is final, so writes to the cache need no order.
const setCanceled = `UPDATE users SET plan = 'canceled' WHERE id = $1 AND plan <> 'canceled'`

func cancelPlan(ctx context.Context, s *service, id string) error {
	if tag, err := s.db.Exec(ctx, setCanceled, id); err != nil || tag.RowsAffected() == 0 {
		return err
	}
	return s.redis.Set(ctx, "plan:"+id, "canceled", 0).Err()
}

func cancelPlanFixed(ctx context.Context, s *service, id string) error {
	if err := s.exec(ctx, setCanceled, id); err != nil {
		return err
	}
	return s.redis.Set(ctx, "plan:"+id, "canceled", 0).Err()
}

func planCanceled(ctx context.Context, s *service, id string, _ []error) error {
	cached, err := s.redis.Get(ctx, "plan:"+id).Result()
	if err != nil {
		return err
	}
	if cached != "canceled" {
		return fmt.Errorf("the cache still has the plan %q", cached)
	}
	return wantValue(ctx, s, selectPlan, id, "canceled")
}

// locked runs f with a lock on the id, or fails if the lock is taken.
func locked(f action) action {
	return func(ctx context.Context, s *service, id string) error {
		mutex := redsync.New(goredis.NewPool(s.redis)).NewMutex("lock:"+id, redsync.WithExpiry(ttl), redsync.WithTimeoutFactor(0.5))
		if err := mutex.TryLockContext(ctx); err != nil {
			return err
		}
		defer mutex.UnlockContext(ctx)
		return f(ctx, s, id)
	}
}

func creditIfNew(ctx context.Context, s *service, id string) error {
	var n int
	if err := s.db.QueryRow(ctx, countCredits, id).Scan(&n); err != nil || n > 0 {
		return err
	}
	return s.exec(ctx, addCredit, id)
}
