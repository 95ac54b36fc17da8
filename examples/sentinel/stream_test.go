package sentinel

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// A server that syncs every write delivers each entry of a stream, unless it was trimmed. DIST_EXPLORE=5m searches.
//
//dist:nodes=1 program=durable
func TestStream(t *testing.T) {
	needRedis(t)
	t.Parallel()
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		w := workload.Stream(t, c, workload.SkipsTrimmed, func(n *dist.Node) (workload.StreamClient, error) { return entries{connect(n)}, nil })
		// After a kill, Redis serves entries that it has not synced, and a power failure would take those back.
		crash := explore.Choose(t, "kill", "power-off")
		t.Faults(c, explore.Only(crash, crash+"-at", "pause", "sever"))
		w.Check()
	})
}

// entries is the adapter for workload.Stream.
type entries struct{ client *redis.Client }

// An ID is a time in milliseconds and a sequence number, as in 1700000000000-3.
const perMillisecond = 1_000_000

func idOf(position uint64) string {
	return fmt.Sprintf("%d-%d", position/perMillisecond, position%perMillisecond)
}

func positionOf(id string) uint64 {
	var ms, sequence uint64
	fmt.Sscanf(id, "%d-%d", &ms, &sequence)
	return ms*perMillisecond + sequence
}

func (e entries) Publish(ctx context.Context, key, value string) (uint64, error) {
	id, err := e.client.XAdd(ctx, &redis.XAddArgs{Stream: "stream", Values: []string{key, value}}).Result()
	return positionOf(id), err
}

func (e entries) Trim(ctx context.Context, through uint64) error {
	return e.client.XTrimMinID(ctx, "stream", idOf(through+1)).Err()
}

func (e entries) Watch(ctx context.Context, after uint64, emit func(workload.Event)) error {
	for ctx.Err() == nil { // go-redis does not interrupt a blocked read
		streams, err := e.client.XRead(ctx, &redis.XReadArgs{Streams: []string{"stream", idOf(after)}, Count: 100, Block: 100 * time.Millisecond}).Result()
		if errors.Is(err, redis.Nil) {
			continue
		} else if err != nil {
			return err
		}
		for _, m := range streams[0].Messages {
			after = positionOf(m.ID)
			for key, value := range m.Values {
				emit(workload.Event{Position: after, Key: key, Value: value.(string)})
			}
		}
	}
	return ctx.Err()
}

func (e entries) Close() error { return e.client.Close() }
