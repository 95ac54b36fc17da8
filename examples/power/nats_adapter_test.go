package power

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
	"github.com/distkit/dist/workload"
)

// orders is the adapter for workload.Queue: a stream with three replicas, and a consumer that all clients share.
type orders struct {
	js       jetstream.JetStream
	consumer jetstream.Consumer
}

// dialOrders creates the stream and the consumer unless they exist: a power failure may take them, too.
func dialOrders(n *dist.Node) (workload.QueueClient, error) {
	conn, err := nats.Connect(n.Addr("client"), nats.NoReconnect())
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	var o orders
	if o.js, err = jetstream.New(conn); err == nil {
		_, err = o.js.CreateStream(ctx, jetstream.StreamConfig{Name: "ORDERS", Subjects: []string{"orders"}, Replicas: 3})
	}
	if err == nil {
		o.consumer, err = o.js.CreateConsumer(ctx, "ORDERS", jetstream.ConsumerConfig{Durable: "workers", AckWait: time.Second})
	}
	if err != nil {
		conn.Close()
	}
	return o, err
}

func (o orders) Enqueue(ctx context.Context, message string) error {
	_, err := o.js.Publish(ctx, "orders", []byte(message), jetstream.WithRetryAttempts(0))
	return err
}

func (o orders) Receive(context.Context) (string, func(context.Context) error, error) {
	batch, err := o.consumer.Fetch(1, jetstream.FetchMaxWait(100*time.Millisecond))
	if err != nil {
		return "", nil, err
	}
	for m := range batch.Messages() {
		return string(m.Data()), m.DoubleAck, nil
	}
	return "", nil, batch.Error()
}

func (orders) Dequeue(context.Context) (string, error) { return "", errors.ErrUnsupported } // Receive replaces it

func (o orders) Close() error { o.js.Conn().Close(); return nil }
