package stacks

import (
	"context"
	"errors"
	"log"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
)

// workRabbitMQ consumes jobs. Its mistake is not to reconnect, while its process stays up.
func workRabbitMQ(ctx context.Context, buggy bool) error {
	for ; ctx.Err() == nil; backOff() {
		if log.Print(consumeRabbitMQ(ctx)); buggy {
			break
		}
	}
	return nil
}

func consumeRabbitMQ(ctx context.Context) error {
	conn, err := amqp.Dial(dist.Self(ctx).Group("rabbitmq").URL())
	if err != nil {
		return err
	}
	defer conn.Close()
	ch, err := conn.Channel()
	if err != nil {
		return err
	}
	jobs, err := ch.ConsumeWithContext(ctx, "jobs", "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	for job := range jobs {
		if sendMail(ctx, job.Body) == nil {
			job.Ack(false)
		} else {
			job.Nack(false, true)
		}
	}
	return errors.New("the connection has ended")
}

// openQueue declares the queue, and returns its length and a function that adds to it.
func openQueue(t testing.TB, url string) (int, func(ctx context.Context, id string) error) {
	conn := must(amqp.Dial(url))
	t.Cleanup(func() { conn.Close() })
	ch := must(conn.Channel())
	must(0, ch.Confirm(false))
	quorum := amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum} // in 4.2, a classic queue confirms messages without a sync
	return must(ch.QueueDeclare("jobs", true, false, false, false, quorum)).Messages, func(ctx context.Context, id string) error {
		confirmation, err := ch.PublishWithDeferredConfirmWithContext(ctx, "", "jobs", false, false, amqp.Publishing{Body: []byte(id), DeliveryMode: amqp.Persistent})
		if err == nil {
			_, err = confirmation.WaitContext(ctx)
		}
		return err
	}
}

//dist:nodes=1 program=rabbitmq
//dist:nodes=1 group=mail ports=http
//dist:nodes=2 group=api
func TestRabbitMQ(t *testing.T) {
	sweepBoth(t, func(t *testing.T, c *dist.Cluster, buggy bool) scenario {
		_, enqueue := openQueue(t, c.Group("rabbitmq").URL())
		s := mailJobs(t, c, enqueue)
		dist.Serve(t.Context(), c.Group("api"), workRabbitMQ, buggy)
		s.labels, s.failure = []string{"basic.deliver jobs", "POST /mails/<id>", "basic.ack jobs"}, "has stopped working"
		return s
	})
}

//dist:nodes=1 program=rabbitmq
func TestRabbitMQIsDurable(t *testing.T) {
	c := dist.Require(t)
	if conn, err := amqp.Dial("amqp://guest:guest@" + c.Node(0).Addr("client")); !errors.Is(err, amqp.ErrCredentials) {
		t.Errorf("log in with RabbitMQ's default password: got %v, %v, want a refusal", conn, err)
	}
	openQueue(t, c.URL())
	c.Node(0).Stop(t.Context()) // RabbitMQ does not sync the name of a new quorum queue, but the preset does at a start
	c.Node(0).Restart(t.Context())
	expect.Durable(t, c, (*dist.Node).PowerOff, func(ctx context.Context, url string) error {
		_, enqueue := openQueue(t, url)
		return enqueue(ctx, "a")
	}, func(_ context.Context, url string) (n int, _ error) {
		// The server can be ready before the queue has a leader, and until then its length is given as 0.
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			if n, _ = openQueue(t, url); n == 0 {
				t.Error("after the crash: the queue is empty")
			}
		})
		return n, nil
	})
}
