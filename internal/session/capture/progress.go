package capture

import (
	"fmt"
	"os"
	"testing"
	"time"
)

// Progress shows the result of status at each interval, and returns when done is closed.
func Progress(t testing.TB, interval time.Duration, done <-chan struct{}, status func() string) {
	t.Helper()
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
		}
		if testing.Verbose() {
			Notef(t, "%s", status())
		} else { // the log would appear only in the end
			fmt.Fprintln(os.Stderr, status())
		}
	}
}
