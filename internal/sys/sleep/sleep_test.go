package sleep

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestFor(t *testing.T) {
	for _, test := range []struct {
		d, took time.Duration // the context ends after a minute
		want    error
	}{
		{-time.Second, 0, nil},
		{time.Second, time.Second, nil},
		{time.Hour, time.Minute, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			if err := For(ctx, test.d); err != test.want || time.Since(began) != test.took {
				t.Errorf("For(%v) = %v after %v, want %v after %v", test.d, err, time.Since(began), test.want, test.took)
			}
		})
	}
}

func TestUntilClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		done, began := make(chan struct{}), time.Now()
		time.AfterFunc(time.Minute, func() { close(done) })
		if UntilClosed(t.Context(), done, time.Second) {
			t.Error("true while the channel is open")
		}
		if closed := UntilClosed(t.Context(), done, time.Hour); !closed || time.Since(began) != time.Minute {
			t.Errorf("%t after %v, want true after a minute", closed, time.Since(began))
		}
	})
}
