package program

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/config"
)

// A health endpoint may take longer than the first check waits, if ready.timeout allows it.
func TestSlowAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &check{ready: &config.Ready{Timeout: time.Minute}, probe: func(ctx context.Context) error {
			select {
			case <-time.After(3 * attempt):
				return nil
			case <-ctx.Done():
				return errNoAnswer
			}
		}}
		ctx, cancel := context.WithTimeout(t.Context(), c.ready.Timeout)
		defer cancel()
		if err, _ := c.poll(ctx); err != nil {
			t.Errorf("at the start: %v", err)
		}
		if err := c.once(ctx); err != nil {
			t.Errorf("later: %v", err)
		}
	})
}
