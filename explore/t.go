package explore

import (
	"context"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/harness"
)

// A T is the [testing.TB] of one trial. Pass it wherever a test would pass its *testing.T. A failure, or
// a panic of the trial's function, fails the trial; [Run] decides whether the test fails.
//
// Trials run concurrently, so Setenv and Chdir are not allowed.
type T struct {
	parent // only for the unexported method of testing.TB
	trial  *harness.Trial
}

type parent = testing.TB

// asTrial adapts the function of a trial of t to the harness.
func asTrial(t testing.TB, body func(*T)) func(*harness.Trial) {
	return func(trial *harness.Trial) { body(&T{t, trial}) }
}

// Name returns the name of the test, a slash, and the name of the trial.
func (t *T) Name() string { return t.trial.Name() }

// Context returns a context that is canceled just before the cleanups run, or when the trial is aborted:
// by a crash that has failed it, at its deadline, at the end of the search, or by Ctrl-C.
func (t *T) Context() context.Context { return t.trial.Context() }

// Deadline returns the time at which the trial fails as hung, unless the machine is overloaded: five minutes
// after its start, not counting the wait for its cluster. ok is always true.
func (t *T) Deadline() (deadline time.Time, ok bool) { return t.trial.Deadline(), true }

// Cleanup registers a function to be called when the trial ends. Cleanups run in reverse order.
func (t *T) Cleanup(f func()) { t.trial.Cleanup(f) }

// Helper marks the calling function as a test helper. It is skipped when file and line are printed.
func (t *T) Helper() {
	var pc [1]uintptr
	runtime.Callers(2, pc[:])
	t.trial.Helper(pc[0])
}

// Log writes to the trial's log. The log is saved as trial.log if the trial's artifacts are kept, as they
// are after a failure.
func (t *T) Log(args ...any) { t.trial.Log(t.trial.Caller(), fmt.Sprintln(args...), args...) }

// Logf is Log with a format.
func (t *T) Logf(format string, args ...any) {
	t.trial.Log(t.trial.Caller(), fmt.Sprintf(format, args...), args...)
}

// Output returns a writer to the trial's log that adds no file and line.
func (t *T) Output() io.Writer { return t.trial.Output() }

// Attr writes an attribute to the trial's log, not to the test's: thousands of trials would flood go test -json.
func (t *T) Attr(key, value string) {
	if !strings.HasPrefix(key, "dist.") { // dist's own attributes are already in the log
		t.trial.Log("", "=== ATTR  "+key+" "+value)
	}
}

// Fail marks the trial as failed.
func (t *T) Fail() { t.Error("failed") }

// Failed reports whether the trial has failed.
func (t *T) Failed() bool { return t.trial.Failed() }

// FailNow marks the trial as failed, and stops it by calling [runtime.Goexit]. Call it on the trial's goroutine.
func (t *T) FailNow() { t.trial.FailNow() }

// Error is Log followed by Fail.
func (t *T) Error(args ...any) { t.trial.Error(finding.Sprintln(args...)) }

// Errorf is Logf followed by Fail.
func (t *T) Errorf(format string, args ...any) { t.trial.Error(finding.Sprintf(format, args...)) }

// Fatal is Log followed by FailNow.
func (t *T) Fatal(args ...any) {
	t.Error(args...)
	t.FailNow()
}

// Fatalf is Logf followed by FailNow.
func (t *T) Fatalf(format string, args ...any) {
	t.Errorf(format, args...)
	t.FailNow()
}

// Skip is Log followed by SkipNow.
func (t *T) Skip(args ...any) { t.trial.Skip(fmt.Sprintln(args...)) }

// Skipf is Logf followed by SkipNow.
func (t *T) Skipf(format string, args ...any) { t.trial.Skip(fmt.Sprintf(format, args...)) }

// SkipNow stops the trial by calling [runtime.Goexit]. The trial counts as skipped, unless it has already failed.
func (t *T) SkipNow() { t.trial.Skip("skipped") }

// Skipped reports whether the trial was skipped.
func (t *T) Skipped() bool { return t.trial.Skipped() }

// Setenv ends the search with an error, because trials share one process. Use [dist.Env] for the nodes.
func (t *T) Setenv(key, value string) {
	t.trial.Refuse("explore: Setenv(%q): trials run concurrently in one process: set the variable before explore.Run, or give it to the nodes with dist.Env", key)
}

// Chdir ends the search with an error, because trials share one process.
func (t *T) Chdir(dir string) {
	t.trial.Refuse("explore: Chdir(%q): trials run concurrently in one process: use absolute paths", dir)
}

// TempDir returns a new directory, which is removed when the trial's nodes have exited and its cleanups have run.
func (t *T) TempDir() string { return t.trial.TempDir() }

// ArtifactDir returns a directory for the trial's own files, the same on every call. It is kept with the
// artifacts of a failed trial that had a cluster, and removed otherwise.
func (t *T) ArtifactDir() string { return t.trial.ArtifactDir() }
