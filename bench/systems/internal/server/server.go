// Package server has what the servers of bench/systems are built from: a journal, JSON over HTTP, timers,
// and the switch that plants a bug.
package server

import (
	"context"
	"os"
	"time"
)

// Bug names the planted bug, if any. See each system's bugs.tsv.
var Bug = os.Getenv("BUG")

// Must panics on an error that the caller cannot recover from, such as one of its disk.
func Must(err error) {
	if err != nil {
		panic(err)
	}
}

// Sleep reports whether ctx has outlasted d.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Every calls f after each pause of d, until ctx is done.
func Every(ctx context.Context, d time.Duration, f func()) {
	for Sleep(ctx, d) {
		f()
	}
}
