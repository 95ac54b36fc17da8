package libraries

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/acaloiaro/neoq"
	"github.com/acaloiaro/neoq/backends/postgres"
	"github.com/acaloiaro/neoq/handler"
	"github.com/acaloiaro/neoq/jobs"
	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
)

func openNeoq(ctx context.Context, addr string) (neoq.Neoq, error) {
	return neoq.New(ctx, neoq.WithBackend(postgres.Backend), postgres.WithConnectionString(dsn(addr)),
		func(c *neoq.Config) { c.PendingJobCheckInterval = 300 * time.Millisecond })
}

// runNeoq starts a worker for the queue k.ID. It stops at once, unless the variant is "serve".
func runNeoq(ctx context.Context, k task) error {
	q, err := openNeoq(ctx, k.Addr)
	if err != nil {
		return err
	}
	defer q.Shutdown(ctx)
	err = q.Start(ctx, handler.New(k.ID, func(context.Context) error { return nil }))
	if err == nil && k.Variant == "serve" {
		<-ctx.Done()
	}
	return err
}

// Start waits for neoq's listenerManager, regardless of its context. That goroutine exits if LISTEN
// fails. If it has no connection, it blocks on a channel that only it reads.
//
//dist:nodes=1 program=pg timeout=1m
//dist:nodes=2 group=app
func TestNeoqStart(t *testing.T) {
	need(t, "initdb")
	c := dist.Require(t)
	app, db := c.Group("app"), connect(t, c)
	t.Run("sweep", func(t *testing.T) {
		expect.Failure(t, "a call hung", func(t testing.TB) {
			explore.Exchanges(t, app, onNode(runNeoq, db.addr, ""), noHang, explore.Only("lost-reply"))
		})
	})
	for queue, lose := range map[string]string{"connect": "session_timeout = 0", "listen": "LISTEN"} {
		t.Run("directed/"+queue, func(t *testing.T) {
			n := app.Node(1).Try() // on a node, because the goroutine never ends
			must(t, dist.Do(t.Context(), n, runNeoq, task{Addr: db.addr, ID: "control"}))
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second) // three reconnection intervals
			defer cancel()
			err := dist.Do(ctx, n, runNeoq, task{Addr: loseReply(t, db.addr, lose), ID: queue})
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("Start returned %v, want it to hang", err)
			}
		})
	}
}

// Once a worker has started, it finishes every job. There is only one worker, since a second would hide that the first is stuck.
//
//dist:nodes=1 program=pg timeout=1m
//dist:nodes=1 group=app
func TestNeoqJobs(t *testing.T) {
	need(t, "initdb")
	c := dist.Require(t)
	app, db := c.Group("app"), connect(t, c)
	q, err := openNeoq(t.Context(), db.addr)
	must(t, err)
	defer q.Shutdown(t.Context())
	dist.Serve(t.Context(), app, runNeoq, task{db.addr, "jobs", "serve"})
	request := func(ctx context.Context, _ *dist.Node, id string) error {
		_, err := q.Enqueue(ctx, &jobs.Job{Queue: "jobs", Payload: map[string]any{"id": id}})
		if err != nil && !errors.Is(err, postgres.ErrDuplicateJob) {
			return err
		}
		return db.await(ctx, `SELECT bool_and(status = 'processed') FROM neoq_jobs WHERE payload->>'id' = $1`, id)
	}
	explore.Exchanges(t, app, request, noHang, explore.Lease(10*time.Second), // neoq reconnects every 5 s
		explore.Only("lost-reply", "lost-request", "kill", "outage"))
}
