package scheduler

import (
	"context"
	"log"
	"net/http"
	"time"

	"github.com/distkit/dist/bench/systems/internal/server"
)

const (
	workTime      = 100 * time.Millisecond // between reading a document and writing it
	pollInterval  = 200 * time.Millisecond
	retryInterval = 200 * time.Millisecond
	maxAttempts   = 3
)

type worker struct {
	scheduler string
	store     string
	client    *http.Client
}

// Work runs one job at a time until ctx is done. A job that fails is left for its lease to expire.
func Work(ctx context.Context, scheduler, store string) {
	w := worker{scheduler, store, server.NewClient(time.Second)}
	for ctx.Err() == nil {
		job, err := server.Call[*Job](ctx, w.client, scheduler, "/claim", server.None{})
		if err != nil || job == nil {
			server.Sleep(ctx, pollInterval)
			continue
		}
		if err := w.run(ctx, *job); err != nil {
			log.Printf("job %d: %v", job.Number, err)
		}
	}
}

func (w worker) run(ctx context.Context, job Job) error {
	d, err := retry[Document](ctx, w.client, w.store, "/open", job)
	if err != nil {
		return err
	}
	if d.LastJob < job.Number {
		time.Sleep(workTime)
		d.Text += job.Line + "\n"
		d.LastJob = job.Number
		if _, err := retry[server.None](ctx, w.client, w.store, "/write", d); err != nil {
			return err
		}
	}
	_, err = retry[server.None](ctx, w.client, w.scheduler, "/complete", job)
	return err
}

// retry sends an idempotent request up to maxAttempts times.
func retry[Out any](ctx context.Context, c *http.Client, addr, path string, in any) (Out, error) {
	for attempt := 1; ; attempt++ {
		out, err := server.Call[Out](ctx, c, addr, path, in)
		if err == nil || attempt == maxAttempts || !server.Sleep(ctx, retryInterval) {
			return out, err
		}
	}
}
