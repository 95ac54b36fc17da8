package stacks

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/stub"
)

// This file has what the workers of all queues share: each job is to send a mail, at least once.

// sendMail is a worker's call to the provider.
func sendMail(ctx context.Context, id []byte) error {
	resp, err := http.Post(dist.Self(ctx).Group("mail").URL()+"/mails/"+string(id), "", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return errors.New(resp.Status)
	}
	return nil
}

// mailJobs starts the provider's stub. Its request enqueues a job unless there is one, and waits for the mail.
func mailJobs(t *testing.T, c *dist.Cluster, enqueue func(ctx context.Context, id string) error) scenario {
	type job struct {
		sent context.Context
		send context.CancelFunc
	}
	var jobs sync.Map // by id
	mux := http.NewServeMux()
	mux.HandleFunc("POST /mails/{id}", func(_ http.ResponseWriter, r *http.Request) {
		j, _ := jobs.Load(r.PathValue("id"))
		j.(job).send()
	})
	stub.Serve(t, c.Group("mail"), mux)
	finish := func(ctx context.Context, id string) error {
		var fresh job
		fresh.sent, fresh.send = context.WithCancel(context.Background())
		j, again := jobs.LoadOrStore(id, fresh)
		if !again {
			if err := enqueue(ctx, id); err != nil {
				return err
			}
		}
		select {
		case <-j.(job).sent.Done():
			return nil
		case <-ctx.Done():
			return fmt.Errorf("the mail was not sent: %w", ctx.Err())
		}
	}
	return scenario{
		request: func(ctx context.Context, _ *dist.Node, id string) error { return finish(ctx, id) },
		check:   func(ctx context.Context, id string, _ []error) error { return finish(ctx, id) },
		failure: "the mail was not sent",
	}
}

// backOff waits before a worker tries again.
func backOff() { time.Sleep(20 * time.Millisecond) }
