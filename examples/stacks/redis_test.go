package stacks

import (
	"context"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
)

// serveProfiles writes three keys. Its mistake is to take the last command of a pipeline for all.
func serveProfiles(ctx context.Context, buggy bool) error {
	client := redis.NewClient(must(redis.ParseURL(dist.Self(ctx).Group("redis").URL())))
	return serve(ctx, func(ctx context.Context, id string) error {
		if _, err := client.TxPipelined(ctx, func(p redis.Pipeliner) error { return p.Set(ctx, "user:"+id, 1, 0).Err() }); err != nil {
			return err
		}
		p := client.Pipeline()
		p.Set(ctx, "name:"+id, 1, 0)
		last := p.Set(ctx, "mail:"+id, 1, 0)
		if _, err := p.Exec(ctx); !buggy {
			return err
		}
		return last.Err()
	})
}

//dist:nodes=1 program=redis
//dist:nodes=2 group=api ports=ready
func TestRedis(t *testing.T) {
	sweepBoth(t, func(t *testing.T, c *dist.Cluster, buggy bool) scenario {
		client := redis.NewClient(must(redis.ParseURL(c.Group("redis").URL())))
		t.Cleanup(func() { client.Close() })
		dist.Serve(t.Context(), c.Group("api"), serveProfiles, buggy)
		return scenario{
			request: request,
			check: func(ctx context.Context, id string, _ []error) error {
				n, err := client.Exists(ctx, "user:"+id, "name:"+id, "mail:"+id).Result()
				return wantCount("keys", int(n), 3, err)
			},
			labels:  []string{"multi; set user:<id>; exec", "set name:<id>", "set mail:<id>"},
			failure: `\(set name:<id>\) fails if the server refuses`,
		}
	})
}
