// Package queue tests a queue of three NATS servers: all consumers get every acknowledged order, even though one
// server is killed and another is cut off.
package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"github.com/distkit/dist"
)

// connect returns a client that soon finds another server when its own is gone.
func connect(ctx context.Context, servers []string) (jetstream.JetStream, error) {
	o := nats.GetDefaultOptions()
	o.Servers, o.RetryOnFailedConnect, o.MaxReconnect = servers, true, -1
	o.ReconnectWait, o.PingInterval, o.MaxPingsOut = 50*time.Millisecond, 200*time.Millisecond, 2
	nc, err := o.Connect()
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, nc.Close)
	return jetstream.New(nc)
}

// On a worker that publishes: how many orders were acknowledged, and whether to stop.
var count, enough atomic.Int64

// publish publishes orders, and returns those that the servers have acknowledged.
func publish(ctx context.Context, servers []string) (acked []string, err error) {
	js, err := connect(ctx, servers)
	for i := 0; err == nil && ctx.Err() == nil && enough.Load() == 0; i++ {
		order := fmt.Sprintf("%s/%d", dist.Self(ctx).Name(), i)
		try, cancel := context.WithTimeout(ctx, time.Second)
		if _, err := js.Publish(try, "orders", []byte(order)); err == nil {
			acked = append(acked, order)
			count.Add(1)
		}
		cancel()
	}
	return acked, err
}

// more waits until n more orders have been acknowledged. With 0, it stops the publisher.
func more(ctx context.Context, n int64) (struct{}, error) {
	if n == 0 {
		enough.Store(1)
	}
	for n += count.Load(); count.Load() < n && ctx.Err() == nil; {
		time.Sleep(time.Millisecond)
	}
	return struct{}{}, ctx.Err()
}

// consume returns all orders before the last one. They come in order, without a gap.
func consume(ctx context.Context, servers []string) (got []string, err error) {
	js, err := connect(ctx, servers)
	if err != nil {
		return nil, err
	}
	c, err := js.OrderedConsumer(ctx, "ORDERS", jetstream.OrderedConsumerConfig{})
	for errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil { // the server that had to answer was killed
		c, err = js.OrderedConsumer(ctx, "ORDERS", jetstream.OrderedConsumerConfig{})
	}
	if err != nil {
		return nil, err
	}
	orders, err := c.Messages(jetstream.PullHeartbeat(500*time.Millisecond), jetstream.PullExpiry(time.Second))
	for err == nil && ctx.Err() == nil {
		m, lost := orders.Next(jetstream.NextContext(ctx))
		if lost != nil {
			continue // a server has failed, and another takes over
		}
		if string(m.Data()) == "last" {
			return got, nil
		}
		got = append(got, string(m.Data()))
	}
	return got, err
}

//dist:nodes=3 program=nats group=broker
//dist:nodes=4 group=worker
func TestNoMessageIsLost(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	brokers, workers := c.Group("broker"), c.Group("worker")
	publishers, consumers, servers := workers.Nodes()[:2], workers.Nodes()[2:], brokers.Addrs("client")
	js, err := connect(ctx, servers)
	if err != nil {
		t.Fatal(err)
	}
	// Servers report that they are healthy before all routes between them are up, and drop what they cannot route.
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if _, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders"}, Replicas: 3}); err != nil {
			t.Fatal(err)
		}
	})
	var acked, got [][]string
	var published, consumed errgroup.Group
	published.Go(func() (err error) { acked, err = dist.CallNodes(ctx, publishers, publish, servers); return })
	consumed.Go(func() (err error) { got, err = dist.CallNodes(ctx, consumers, consume, servers); return })

	dist.CallNodes(ctx, publishers, more, 20)
	brokers.Node(0).Kill()
	dist.CallNodes(ctx, publishers, more, 20)
	brokers.Node(0).Restart(ctx)
	for _, broker := range brokers.Nodes()[1:] { // the workers have moved to one of these
		c.Links([]*dist.Node{broker}, workers.Nodes()).Both().Cut() // the brokers still reach each other
		dist.CallNodes(ctx, publishers, more, 20)
		c.Heal()
	}
	dist.CallNodes(ctx, publishers, more, 0)

	if err := published.Wait(); err != nil {
		t.Fatal(err)
	}
	dist.Eventually(t, time.Minute, func(t testing.TB) { // the stream may be electing a leader
		if _, err := js.Publish(ctx, "orders", []byte("last")); err != nil {
			t.Fatal(err)
		}
	})
	if err := consumed.Wait(); err != nil {
		t.Fatal(err)
	}
	for i, n := range consumers {
		t.Logf("%s got %d orders", n.Name(), len(got[i]))
		for _, order := range slices.Concat(acked...) {
			if !slices.Contains(got[i], order) {
				t.Errorf("%s never got %s, which was acknowledged", n.Name(), order)
			}
		}
	}
}
