package sentinel

import (
	"context"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/workload"
)

// set is the adapter for workload.Set: a client of one server, which takes writes while it is a master.
type set struct{ client *redis.Client }

func dial(n *dist.Node) (workload.SetClient, error) { return set{connect(n)}, nil }

func connect(n *dist.Node) *redis.Client {
	// By default, go-redis retries commands and ignores the deadlines of contexts.
	return redis.NewClient(&redis.Options{Addr: n.Addr("redis"), MaxRetries: -1, ContextTimeoutEnabled: true})
}

func (s set) Add(ctx context.Context, element string) error {
	err := s.client.SAdd(ctx, "set", element).Err()
	if redis.IsReadOnlyError(err) {
		return fmt.Errorf("%w: %w", history.ErrNotDone, err)
	}
	return err
}

func (s set) Elements(ctx context.Context) ([]string, error) {
	return s.client.SMembers(ctx, "set").Result()
}

func (s set) Close() error { return s.client.Close() }
