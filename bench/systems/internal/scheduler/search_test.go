//go:build systems

package scheduler

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/bench/systems/internal/server"
	"github.com/distkit/dist/explore"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

func serveScheduler(ctx context.Context, compactEvery int) error {
	return server.Listen(ctx, NewScheduler(ctx, dist.Self(ctx).Dir(), compactEvery))
}

func serveStore(ctx context.Context) error {
	return server.Listen(ctx, NewStore(dist.Self(ctx).Dir()))
}

func work(ctx context.Context) error {
	self := dist.Self(ctx)
	Work(ctx, self.Group("scheduler").Addrs("http")[0], self.Group("store").Addrs("http")[0])
	return nil
}

// A client submits jobs, and remembers which were accepted.
type client struct {
	scheduler *dist.Node
	store     *dist.Node
	web       *http.Client
	submitted int
	accepted  []string
}

func start(ctx context.Context, c *dist.Cluster, compactEvery int) *client {
	c.Group("store").Serve(ctx, serveStore)
	dist.Serve(ctx, c.Group("scheduler"), serveScheduler, compactEvery)
	c.Group("worker").Serve(ctx, work)
	return &client{
		scheduler: c.Group("scheduler").Node(0),
		store:     c.Group("store").Node(0),
		web:       server.NewClient(time.Second),
	}
}

func (c *client) submit(ctx context.Context, document string) error {
	c.submitted++
	job := Job{Document: document, Line: strconv.Itoa(c.submitted)}
	_, err := server.Call[server.None](ctx, c.web, c.scheduler.Addr("http"), "/submit", job)
	if err == nil {
		c.accepted = append(c.accepted, job.Line)
	}
	return err
}

func (c *client) keepSubmitting(ctx context.Context, interval time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		server.Every(ctx, interval, func() {
			// A job that was not acknowledged may run or not.
			_ = c.submit(ctx, fmt.Sprint("document-", rand.IntN(4)))
		})
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// audit waits until each accepted job has taken effect exactly once.
// Its timeout leaves room for a claim that arrives a minute late, and strands a job for another lease.
func (c *client) audit(t testing.TB) {
	dist.Eventually(t, 90*time.Second, func(t testing.TB) {
		text, err := server.Call[string](t.Context(), c.web, c.store.Addr("http"), "/text", server.None{})
		if err != nil {
			t.Fatal(err)
		}
		count := map[string]int{}
		for line := range strings.FieldsSeq(text) {
			count[line]++
		}
		for _, line := range c.accepted {
			if count[line] != 1 {
				t.Fatalf("audit: line %s was appended %d times", line, count[line])
			}
		}
	})
}

func (c *client) runOneJob(t testing.TB) {
	dist.Eventually(t, 90*time.Second, func(t testing.TB) {
		if err := c.submit(t.Context(), "document-0"); err != nil {
			t.Fatalf("audit: no job is accepted: %v", err)
		}
	})
	c.audit(t)
}

//dist:nodes=1 group=scheduler ports=http simulate
//dist:nodes=1 group=store ports=http
//dist:nodes=2 group=worker
func TestSearch(t *testing.T) {
	explore.Run(t, func(t *explore.T) { trial(t, func(*dist.Cluster) {}) })
}

// trial is one trial of a search. It calls watch once the servers have started.
func trial(t *explore.T, watch func(*dist.Cluster)) {
	c := dist.Require(t)
	jobs := start(t.Context(), c, explore.Choose(t, 20, 1000))
	watch(c)
	jobs.runOneJob(t)
	stop := jobs.keepSubmitting(t.Context(), explore.Choose(t, 80*time.Millisecond, 300*time.Millisecond))
	t.Faults(c, explore.Lease(Lease+time.Second)) // expiry is checked once a second
	stop()
	jobs.runOneJob(t)
}
