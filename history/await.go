package history

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/text/plural"
)

// Await returns a function that waits for n more successful operations. Use it as During in
// [github.com/distkit/dist/nemesis.Options] to hold each fault until clients make progress. If its
// context is done first, it returns an error that lists the clients' last errors.
//
// The function has no timeout of its own. It also fails the test if n is not positive, if the test
// calls it while no clients are running, or if -timeout is about to expire. Clients pause when the
// test function returns. If a cleanup calls the function, they run again while it waits, unless the
// test has stopped them.
func (h *History[In, Out]) Await(n int) func(context.Context) error {
	return func(ctx context.Context) error {
		h.t.Helper()
		began, before := time.Now(), h.snapshot()
		caller := stack.ID()
		var err error
		var broken bool // a client panicked; Stop reports that
		switch {
		case n < 1:
			err = mistake.Text("nothing to wait for: pass Await a positive number")
		case caller == h.owner && h.idle() && ctx.Err() == nil:
			// A schedule in the background, by contrast, may begin before the clients and outlast them.
			err = mistake.Text("no client is running: call Await after Clients, and before Stop and the checks")
		default:
			broken, err = h.await(ctx, n)
		}

		since := h.snapshot()
		since.Ops = since.Ops[len(before.Ops):]
		since.FailedReads -= before.FailedReads
		since.RefusedWrites -= before.RefusedWrites
		c := since.Counts()
		fails := err != nil && err != ctx.Err() && !broken
		if err != nil {
			err = fmt.Errorf("history: clients received %d of %s: %w\n%v%s", c.Reads+c.Writes, plural.Of(n, "answer"), err, c, h.lastErrors())
		}
		h.logging.Lock()
		defer h.logging.Unlock()
		switch {
		case h.over && caller != h.owner: // the test may have completed
		case fails:
			failf(h.t, finding.Classify(finding.Unusable, err), "%v", err)
		case err == nil:
			note(h.t, began, "awaited "+plural.Of(n, "answer"), c)
		}
		return err
	}
}

// idle reports whether the clients have not been started, or have been stopped.
func (h *History[In, Out]) idle() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.clients) == 0 && h.singles == nil || h.ctx.Err() != nil
}

func (h *History[In, Out]) await(ctx context.Context, n int) (broken bool, _ error) {
	h.mu.Lock()
	goal := h.rec.Answers + n
	if h.t.Context().Err() != nil && ctx.Err() == nil {
		defer h.run(h.clients)()
	}
	h.mu.Unlock()
	gaveUp := h.rec.Await(ctx, h.t, h.scope, func() bool { return h.rec.Answers >= goal })
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.rec.Answers >= goal {
		return false, nil
	}
	return h.rec.Broken != nil, cmp.Or(h.rec.Broken, gaveUp, ctx.Err())
}
