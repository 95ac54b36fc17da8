package jetstream

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/workload"
)

// TestConsumers checks that consumers get every message that has not been purged, in order.
//
//dist:nodes=3 program=nats
func TestConsumers(t *testing.T) {
	kinds := chosenFaults(t)
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		create(t, c.Node(0), jetstream.StreamConfig{Name: stream, Replicas: 3})
		c.Clock().Rate(5)
		w := workload.Stream(t, c, workload.SkipsTrimmed, func(n *dist.Node) (workload.StreamClient, error) {
			client, err := dial(n)
			return feed{client}, err
		})
		t.Faults(c, kinds, explore.Role("leader", leader(c)))
		w.Check()
	})
}

// feed is the adapter for workload.Stream. Positions are the stream's sequence numbers.
type feed struct{ client }

func (f feed) Publish(ctx context.Context, key, value string) (uint64, error) {
	ack, err := f.js.Publish(ctx, stream, []byte(key+" "+value), jetstream.WithRetryAttempts(0))
	if err != nil {
		return 0, refused(err)
	}
	return ack.Sequence, nil
}

func (f feed) Trim(ctx context.Context, through uint64) error {
	return request(ctx, f.node, "STREAM.PURGE."+stream, jetstream.StreamPurgeRequest{Sequence: through + 1}, nil)
}

// Watch works like an ordered consumer, but fails where an ordered consumer would start over. NATS may drop
// deliveries, which the consumer's own sequence numbers and its heartbeats reveal.
func (f feed) Watch(ctx context.Context, after uint64, emit func(workload.Event)) error {
	const heartbeat = time.Second
	sub, err := f.js.Conn().SubscribeSync(nats.NewInbox())
	if err != nil {
		return err
	}
	defer sub.Unsubscribe()
	creating, cancel := context.WithTimeout(ctx, 2*heartbeat)
	defer cancel()
	_, err = f.js.CreatePushConsumer(creating, stream, jetstream.ConsumerConfig{
		DeliverSubject: sub.Subject, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: after + 1,
		AckPolicy: jetstream.AckNonePolicy, Replicas: 1, MemoryStorage: true, IdleHeartbeat: heartbeat,
	})
	if err != nil {
		return err
	}
	for delivered := uint64(0); ; {
		waiting, cancel := context.WithTimeout(ctx, 2*heartbeat)
		m, err := sub.NextMsgWithContext(waiting)
		cancel()
		if err != nil {
			return err
		}
		if m.Header.Get("Nats-Last-Consumer") == fmt.Sprint(delivered) {
			continue
		}
		delivered++
		meta, err := m.Metadata()
		if err != nil || meta.Sequence.Consumer != delivered {
			return errors.New("a delivery was dropped, or the consumer has started over")
		}
		key, value, _ := strings.Cut(string(m.Data), " ")
		emit(workload.Event{Position: meta.Sequence.Stream, Key: key, Value: value})
	}
}
