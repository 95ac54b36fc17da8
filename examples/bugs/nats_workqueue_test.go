package bugs

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
)

// A work queue removed its last block file before it created the next one. A server that was killed in between
// numbered its messages from 1 again, below what its consumers had seen.
//
//dist:nodes=1 program=nats-2_10_25-single
//dist:nodes=1 program=nats-2_10_28-single
func TestNATS6600(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		n, ctx := c.Node(0), t.Context()
		for k := 1; ; k++ {
			name := fmt.Sprint("jobs", k)
			js, connected := connectOnce(t, n)
			if _, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Retention: jetstream.WorkQueuePolicy}); err != nil {
				t.Fatal(err)
			}
			worker, err := js.CreateConsumer(ctx, name, jetstream.ConsumerConfig{Durable: "worker"})
			if err != nil {
				t.Fatal(err)
			}
			trigger := n.Disk().Files(name).At(k)
			trigger.Kill()
			acked := workOff(connected, js, name, worker)
			n.Disk().Heal()
			if !trigger.Fired() {
				if acked != jobs {
					t.Fatalf("%d of %d jobs were published without a crash", acked, jobs)
				}
				return "" // there is no k-th operation
			}
			n.Restart(ctx)
			js, _ = connectOnce(t, n)
			stream, err := js.Stream(ctx, name)
			if err != nil {
				t.Fatal(err)
			}
			if last := stream.CachedInfo().State.LastSeq; last < acked {
				return symptomf("after a kill at file operation %d the last sequence is %d, and %d was acknowledged", k, last, acked)
			}
			js.DeleteStream(ctx, name)
		}
	})
}

// connectOnce returns a client that does not reconnect, and a context that ends with its connection.
func connectOnce(t *testing.T, n *dist.Node) (jetstream.JetStream, context.Context) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	conn, err := nats.Connect(n.Addr("client"), nats.NoReconnect(), nats.ClosedHandler(func(*nats.Conn) { cancel() }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	if err != nil {
		t.Fatal(err)
	}
	return js, ctx
}

const jobs = 3

// workOff publishes, fetches and acknowledges jobs until the first error. It returns the last sequence number that
// the server has acknowledged.
func workOff(ctx context.Context, js jetstream.JetStream, stream string, worker jetstream.Consumer) (acked uint64) {
	for range jobs {
		ack, err := js.Publish(ctx, stream, []byte("job"))
		if err != nil {
			break
		}
		acked = ack.Sequence
		if msg, err := worker.Next(jetstream.FetchContext(ctx)); err != nil || msg.DoubleAck(ctx) != nil {
			break
		}
	}
	return acked
}
