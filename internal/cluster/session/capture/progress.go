package capture

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/text/progress"
)

// WantsDetails reports whether t should get what only -v shows. Other test frameworks have flags of their own for that, so they
// get everything.
func WantsDetails(t testing.TB) bool { return testing.Verbose() || scope.IsForeign(t) }

// Progress shows the result of status at each interval, or without -v ever more rarely, and returns when done is closed.
func Progress(t testing.TB, interval time.Duration, done <-chan struct{}, status func() string) {
	t.Helper()
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	pacer := progress.NewPacer(6 * interval)
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
		}
		if testing.Verbose() {
			Notef(t, "%s", status())
		} else if pacer.Due() { // the log would appear only in the end
			fmt.Fprintln(os.Stderr, status())
		}
	}
}
