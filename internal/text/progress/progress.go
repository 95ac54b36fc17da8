// Package progress reports on a build that takes long enough to be mistaken for a hang.
package progress

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"time"
)

const (
	firstReport = 5 * time.Second
	interval    = 15 * time.Second
)

// reporters maps each activity to the call of Show that reports it, since parallel tests often wait for the same build.
var reporters sync.Map

// shownKey marks the context of an activity that is being reported.
type shownKey struct{}

// Show periodically calls say with an activity, such as "building program kv", and its elapsed time, until stop is called.
// Activities under the returned context are part of this one, and are not reported.
func Show(ctx context.Context, activity string, say func(line string)) (_ context.Context, stop func()) {
	if ctx.Value(shownKey{}) != nil {
		return ctx, func() {}
	}
	began := time.Now()
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		defer reporters.CompareAndDelete(activity, done)
		for wait := firstReport; ; wait = interval {
			select {
			case <-done:
				return
			case <-time.After(wait):
			}
			if reporter, _ := reporters.LoadOrStore(activity, done); reporter == done {
				say(fmt.Sprintf("%s: elapsed: %v", activity, time.Since(began).Round(time.Second)))
			}
		}
	})
	return context.WithValue(ctx, shownKey{}, true), func() {
		close(done)
		wg.Wait()
	}
}

// Stderr prints a line at once. A test's log would appear only after the test has ended.
func Stderr(line string) { fmt.Fprintln(os.Stderr, "dist: "+line) }

// ShowLoading is Show for a command that loads packages. It writes only to a terminal, because a script may take any output
// of such a command for a finding.
func ShowLoading(ctx context.Context, command string, w io.Writer) (stop func()) {
	_, stop = Show(ctx, "compiling the packages that the tests import", func(line string) {
		if isTerminal(w) {
			fmt.Fprintf(w, "%s: %s\n", command, line)
		}
	})
	return stop
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&fs.ModeCharDevice != 0
}
