package libraries

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/expect"
	"github.com/distkit/dist/explore"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
)

type noop struct{}

func (noop) Kind() string { return "noop" }

var (
	riverStops   sync.Map // a func() for each queue
	errNotWorked = errors.New("the client has started, but its queue is not worked")
)

// startRiver starts a client for the queue k.ID, which runs until stopRiver.
func startRiver(ctx context.Context, k task) error {
	ctx = context.WithoutCancel(ctx)
	pool, err := pgxpool.New(ctx, dsn(k.Addr))
	if err != nil {
		return err
	}
	workers := river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(context.Context, *river.Job[noop]) error { return nil }))
	client, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Queues:            map[string]river.QueueConfig{k.ID: {MaxWorkers: 1}},
		Workers:           workers,
		PollOnly:          k.Variant == "poll",
		FetchPollInterval: 100 * time.Millisecond,
	})
	if err == nil {
		err = client.Start(ctx)
	}
	if err != nil {
		pool.Close()
		return err
	}
	riverStops.Store(k.ID, func() {
		client.Stop(ctx)
		pool.Close()
	})
	return nil
}

func stopRiver(_ context.Context, queue string) error {
	if stop, ok := riverStops.LoadAndDelete(queue); ok {
		stop.(func())()
	}
	return nil
}

// River's producer mistakes "conn closed" from LISTEN for a shutdown: it stops, and returns nil.
//
//dist:nodes=1 program=pg timeout=1m
//dist:nodes=2 group=app
func TestRiver(t *testing.T) {
	need(t, "initdb")
	c := dist.Require(t)
	app, db := c.Group("app"), connect(t, c)
	migrator, err := rivermigrate.New(riverpgxv5.New(db.Pool), nil)
	must(t, err)
	_, err = migrator.Migrate(t.Context(), rivermigrate.DirectionUp, nil)
	must(t, err)
	inserter, err := river.NewClient(riverpgxv5.New(db.Pool), &river.Config{})
	must(t, err)

	worked := func(ctx context.Context, queue string, limit time.Duration) error {
		res, err := inserter.Insert(ctx, noop{}, &river.InsertOpts{Queue: queue})
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		err = db.await(ctx, `SELECT attempt > 0 FROM river_job WHERE id = $1`, res.Job.ID)
		if err != nil && ctx.Err() != nil {
			return errNotWorked
		}
		return err
	}
	check := func(ctx context.Context, id string, _ []error) error {
		return errors.Join(worked(ctx, id, timeout), dist.Do(ctx, app.Try(), stopRiver, id))
	}
	ways := explore.Only("lost-reply") // a kill after Start would rightly leave no client
	t.Run("sweep", func(t *testing.T) {
		expect.Failure(t, `\(LISTEN.*\s+`+errNotWorked.Error(), func(t testing.TB) {
			explore.Exchanges(t, app, onNode(startRiver, db.addr, "listen"), check, ways)
		})
	})
	t.Run("control", func(t *testing.T) {
		explore.Exchanges(t, app, onNode(startRiver, db.addr, "poll"), check, ways)
	})
	t.Run("directed", func(t *testing.T) {
		addr := loseReply(t, db.addr, `LISTEN "public.river_insert"`)
		must(t, startRiver(t.Context(), task{addr, "directed", "listen"}))
		defer stopRiver(t.Context(), "directed")
		if err := worked(t.Context(), "directed", 15*time.Second); !errors.Is(err, errNotWorked) {
			t.Errorf("got %v, want: %v", err, errNotWorked)
		}
	})
}
