//go:build linux

package e2e_test

import (
	"testing"

	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/testenv/e2e"
)

func TestPlainTestsFindNoLeaks(t *testing.T) {
	testenv.NeedExtended(t)
	// Not parallel: goleak waits for less than half a second.
	t.Run("in order", func(t *testing.T) {
		// What needs no goroutines is still kept, across the plain tests.
		e2e.NewRun(t, e2e.Plain, "", "-test.v", "-test.timeout=3m").Check(t, 0,
			`TestReuseAgain dist.outcome reuse`, `TestProgramKilled dist.outcome reuse`, `PASS: TestOwnCheck`)
	})
	t.Run("shuffled", func(t *testing.T) {
		e2e.NewRun(t, e2e.Plain, "", "-test.timeout=3m", "-test.shuffle=on", times("-test.count=%d", 2)).Check(t, 0)
	})
}
