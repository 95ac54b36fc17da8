package imagelock

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
)

func TestLock(t *testing.T) {
	name := rand.Text()
	unlock, err := Lock(t.Context(), name, func() { t.Error("waited for a free lock") })
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	if _, err := Lock(ctx, name, cancel); !errors.Is(err, context.Canceled) {
		t.Errorf("Lock of a taken name = %v, want it to wait until canceled", err)
	}
	for _, name := range []string{name + "-other", name} {
		// Only the second has to wait, and so releases the first lock.
		unlockNext, err := Lock(t.Context(), name, unlock)
		if err != nil {
			t.Fatal(err)
		}
		unlockNext()
	}
}
