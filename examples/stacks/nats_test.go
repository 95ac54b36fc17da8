package stacks

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

const ackWait = 300 * time.Millisecond

// workNATS consumes jobs. Its mistake is to acknowledge one whose mail has failed.
func workNATS(ctx context.Context, buggy bool) error {
	conn := must(nats.Connect(dist.Self(ctx).Group("nats").URL(), nats.MaxReconnects(-1), nats.ReconnectWait(20*time.Millisecond), nats.ReconnectJitter(0, 0)))
	_, err := must(must(jetstream.New(conn)).Consumer(ctx, "jobs", "mailer")).Consume(func(job jetstream.Msg) {
		if sendMail(ctx, job.Data()) == nil || buggy {
			job.Ack()
		}
	})
	return err
}

//dist:nodes=1 program=nats
//dist:nodes=1 group=mail ports=http
//dist:nodes=2 group=api
func TestNATS(t *testing.T) {
	sweepBoth(t, func(t *testing.T, c *dist.Cluster, buggy bool) scenario {
		conn := must(nats.Connect(c.Group("nats").URL()))
		t.Cleanup(conn.Close)
		js := must(jetstream.New(conn))
		stream := must(js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "jobs"}))
		must(stream.CreateOrUpdateConsumer(t.Context(), jetstream.ConsumerConfig{Durable: "mailer", AckWait: ackWait}))
		s := mailJobs(t, c, func(ctx context.Context, id string) error {
			_, err := js.Publish(ctx, "jobs", []byte(id))
			return err
		})
		dist.Serve(t.Context(), c.Group("api"), workNATS, buggy)
		s.labels, s.options = []string{"MSG jobs", "POST /mails/<id>", "PUB $JS.ACK.jobs.mailer"}, []explore.Option{explore.Lease(ackWait)}
		return s
	})
}

// serveQuotes asks a responder. Its mistake is to take a missing one for an answer.
func serveQuotes(ctx context.Context, buggy bool) error {
	conn := must(nats.Connect(dist.Self(ctx).Group("nats").URL()))
	return serve(ctx, func(ctx context.Context, id string) error {
		_, err := conn.RequestWithContext(ctx, "quotes", []byte(id))
		if buggy && errors.Is(err, nats.ErrNoResponders) {
			return nil
		}
		return err
	})
}

//dist:nodes=1 program=nats
//dist:nodes=2 group=api ports=ready
func TestNoResponders(t *testing.T) {
	sweepBoth(t, func(t *testing.T, c *dist.Cluster, buggy bool) scenario {
		conn := must(nats.Connect(c.Group("nats").URL()))
		t.Cleanup(conn.Close)
		var asked sync.Map
		must(conn.Subscribe("quotes", func(m *nats.Msg) {
			asked.Store(string(m.Data), true)
			m.Respond(nil)
		}))
		must(0, conn.Flush())
		dist.Serve(t.Context(), c.Group("api"), serveQuotes, buggy)
		return scenario{
			request: request,
			check: func(_ context.Context, id string, _ []error) error {
				if _, ok := asked.Load(id); !ok {
					return errors.New("nobody was asked")
				}
				return nil
			},
			options: []explore.Option{explore.Only("error-reply")},
			labels:  []string{"PUB quotes"},
			failure: `refuses it with an error:\s+nobody was asked`,
		}
	})
}
