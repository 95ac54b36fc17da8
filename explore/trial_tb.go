package explore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/recording"
	"github.com/distkit/dist/internal/recording/replay"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// A T is the [testing.TB] of one trial. Pass it wherever a test would pass its *testing.T. A failure, or
// a panic of the trial's function, fails the trial; [Run] decides whether the test fails.
//
// Trials run concurrently, so Setenv and Chdir are not allowed.
type T struct {
	parent // only for the unexported method of testing.TB

	spec    spec
	began   time.Time
	scope   *scope.Scope
	aborted context.Context // ends when the trial has to stop, cleanups included
	ctx     context.Context
	cancel  context.CancelFunc

	helpers  sync.Map               // the names of functions that have called Helper
	faultsAt atomic.Pointer[string] // the "file:line" of the call of Faults
	acting   atomic.Pointer[acting] // nil between actions

	mu         sync.Mutex
	out        outcome
	evidence   evidence
	log        []byte
	messages   []scope.Message // the last ones
	saidBefore int             // how many messages have been dropped
	chosen     int             // calls of Choose
	unchosen   []savedChoice   // of a replay, that no call has taken yet
	cleanups   []cleanup
	cleaning   []uintptr // where the running cleanup was registered
	goroutine  string    // that runs the body or the cleanups
	runners    int       // such goroutines; more than one if some were abandoned
	tempDir    string
	failed     bool
	skipReason string
	returned   bool // the body has
	exiting    bool // FailNow or SkipNow has been called
	over       bool
}

type parent = testing.TB

type cleanup struct {
	f  func()
	at []uintptr
}

// start runs body, unless it is nil, and then the cleanups, on a new goroutine.
func (t *T) start(body func(*T)) (done <-chan struct{}) {
	ended := make(chan struct{})
	t.mu.Lock()
	t.runners++
	t.mu.Unlock()
	go func() {
		id, _ := stack.Goroutine()
		t.mu.Lock()
		t.goroutine = id
		t.mu.Unlock()
		defer close(ended)
		defer t.exit()
		defer t.cleanUp(id)
		defer t.cancel()
		if body != nil {
			t.guard(func() {
				body(t)
				t.mu.Lock()
				defer t.mu.Unlock()
				t.returned = true
			})
		}
	}()
	return ended
}

// cleanUp runs the cleanups, the last first. A goroutine that was abandoned leaves them to its successor
// until the trial is over.
func (t *T) cleanUp(goroutine string) {
	t.mu.Lock()
	n := len(t.cleanups)
	t.evidence.aborted = t.evidence.aborted || t.aborted.Err() != nil
	if n == 0 || goroutine != t.goroutine && !t.over {
		t.mu.Unlock()
		return
	}
	c := t.cleanups[n-1]
	t.cleanups, t.cleaning = t.cleanups[:n-1], c.at
	t.mu.Unlock()
	defer t.cleanUp(goroutine) // also after FailNow
	t.guard(c.f)
}

func (t *T) exit() {
	t.mu.Lock()
	t.runners--
	t.mu.Unlock()
	t.leave()
}

// leave frees the trial's name and temporary directory when nothing of the trial runs any more. Until
// then, an abandoned body must not be mistaken for an ordinary test or for another trial.
func (t *T) leave() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.over && t.tempDir != "" {
		nodefiles.RemoveAll(t.tempDir)
	}
	if t.over && t.runners == 0 {
		t.scope.End()
	}
}

// guard calls f, and makes a failure of a panic.
func (t *T) guard(f func()) {
	returned := false
	defer func() {
		v := recover()
		t.mu.Lock()
		expected := returned || t.exiting
		t.mu.Unlock()
		switch {
		case v != nil:
			at := panicSite()
			t.record(at, fmt.Sprintf("panic: %v\n%s", v, debug.Stack()), finding.Finding{Kind: finding.Assertion, Signature: "panic at " + at})
		case !expected:
			t.record("", "the trial's goroutine exited, probably because it called Fatal or Skip on the enclosing test: inside a trial, use the *explore.T", finding.Finding{Kind: finding.Unusable})
		}
	}()
	f()
	returned = true
}

// stack shows what a trial that may be hung is doing: the trace of its goroutine, or of the action that
// this is waiting for.
func (t *T) stack() string {
	if a := t.acting.Load(); a != nil {
		return a.what + " has not returned: it has to when its context ends\n" + stack.Of(a.goroutine)
	}
	t.mu.Lock()
	id := t.goroutine
	t.mu.Unlock()
	return stack.Of(id)
}

// maxLog is about how many bytes of a trial's log are kept: the last.
const maxLog = 1 << 20

// maxMessages is how many messages of a trial are kept as data, and how many failures.
const maxMessages = 1000

// unknownLimit stands for the limit of a wait whose raiser has not measured the load.
const unknownLimit = 30 * time.Second

// record logs a message. It fails the trial, unless f is zero. at is "file:line", or "".
func (t *T) record(at, text string, f finding.Finding) {
	text = strings.TrimSuffix(text, "\n")
	m := scope.Message{Time: time.Now(), At: at, Text: text, Fails: f.Kind != 0}
	if at != "" {
		text = at + ": " + text
	}
	if f.Kind == finding.Timeout && f.Load == 0 {
		f.Load = t.scope.Load(min(time.Since(t.began), unknownLimit))
	}
	full := ""
	if m.Fails && !t.Failed() { // now: the files that have filled the disk may be the trial's
		full = diskFull()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.over {
		return
	}
	t.write("    " + strings.ReplaceAll(text, "\n", "\n        ") + "\n")
	if t.messages = append(t.messages, m); len(t.messages) > maxMessages {
		t.messages, t.saidBefore = t.messages[1:], t.saidBefore+1
	}
	if !m.Fails {
		return
	}
	t.failed = true
	// An abort may cause any failure but what the runtime finds on the nodes when it releases them.
	if e := &t.evidence; t.aborted.Err() != nil && (f.Kind != finding.Violation || f.Diagnosis == nil) {
		e.aborted = true
	} else if len(e.failures) < maxMessages || f.Kind == finding.Violation {
		f.Signature, e.diskFull = cmp.Or(f.Signature, at), cmp.Or(e.diskFull, full)
		e.failures = append(e.failures, trialFailure{f, text, t.saidBefore + len(t.messages)})
	}
}

// diskFull returns a message if the directory of the nodes has no space left, and otherwise "".
func diskFull() string {
	root, err := scope.TempRoot()
	if err == nil {
		var f *os.File
		if f, err = os.CreateTemp(root, "space-"); err == nil {
			defer os.Remove(f.Name())
			_, err = f.Write(make([]byte, 1<<20))
			err = cmp.Or(err, f.Close())
		}
	}
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return ""
	}
	return "the machine's disk is full, so this failure says nothing about the system under test: free some space in " + os.TempDir() + ", or set TMPDIR"
}

// meaning returns that of a call of Error. Unless dist has stated another, the test has failed its trial.
func (t *T) meaning(args []any) finding.Finding {
	if f, ok := finding.Stated(args...); ok {
		return f
	}
	quoted, at := finding.Classify(finding.Assertion, args...), t.site()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, f := range t.evidence.failures {
		if f.Diagnosis != nil && f.Diagnosis == quoted.Diagnosis { // as in t.Fatal(n.Restart(ctx))
			return f.Finding
		}
	}
	if quoted.Kind == finding.Violation { // two crashes differ, even if one line reports both
		return finding.Finding{Kind: finding.Assertion, Signature: quoted.Signature}
	}
	return finding.Finding{Kind: finding.Assertion, Signature: signature(at, args)}
}

// signature tells the test's own failures apart by the calls that have led to them, and by the words
// of the errors and sentences that they quote. One helper may report many different ones.
func signature(at string, args []any) string {
	parts := []string{at}
	for frames, more := runtime.CallersFrames(callers()), true; more; {
		var f runtime.Frame
		if f, more = frames.Next(); f.Function == methodOfT+"guard" {
			break
		} else if !isMachinery(f) {
			parts = append(parts, place(f))
		}
	}
	for _, arg := range args {
		if text, _ := arg.(string); strings.Contains(text, " ") {
			parts = append(parts, finding.Gist(text))
		} else if _, ok := arg.(error); ok {
			parts = append(parts, finding.Gist(fmt.Sprint(arg)))
		}
	}
	return strings.Join(parts, "; ")
}

// noteDiagnoses keeps the diagnoses among the arguments of a message. The search shows only one failure
// of a trial, and the reason for it may be in another message, even in one that fails nothing.
func (t *T) noteDiagnoses(args []any) {
	for _, arg := range args {
		d := finding.Classify(0, arg).Diagnosis
		t.mu.Lock()
		if d != nil && !t.over && !slices.ContainsFunc(t.out.diagnoses, d.Same) {
			t.out.diagnoses = append(t.out.diagnoses, d)
		}
		t.mu.Unlock()
	}
}

// write appends to the log. t.mu is held.
func (t *T) write(text string) {
	if len(t.log) > 2*maxLog {
		_, rest, _ := bytes.Cut(t.log[len(t.log)-maxLog:], []byte("\n"))
		t.log = append([]byte("    …\n"), rest...)
	}
	t.log = append(t.log, text...)
}

func (t *T) said() []scope.Message {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := slices.Clone(t.messages)
	if i := t.evidence.judge().message - t.saidBefore - 1; i >= 0 {
		all[i].Decisive = true
	}
	return all
}

func (t *T) output() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	return bytes.Clone(t.log)
}

// callers returns the stack from the caller of the function that calls it.
func callers() []uintptr {
	pcs := make([]uintptr, 50)
	return pcs[:runtime.Callers(3, pcs)]
}

const methodOfT = "github.com/distkit/dist/explore.(*T)."

// isMachinery reports whether f is of T or of Go's runtime.
func isMachinery(f runtime.Frame) bool {
	return strings.HasPrefix(f.Function, methodOfT) || strings.HasPrefix(f.Function, "runtime.") || strings.HasPrefix(f.Function, "internal/")
}

// site returns the "file:line" of the first caller that is no helper. As in package testing, the callers
// of a cleanup are those that registered it.
func (t *T) site() string {
	t.mu.Lock()
	registered := t.cleaning
	t.mu.Unlock()
	var last runtime.Frame
	for _, pcs := range [][]uintptr{callers(), registered} {
		for frames, more := runtime.CallersFrames(pcs), len(pcs) > 0; more; {
			var f runtime.Frame
			f, more = frames.Next()
			if f.Function == methodOfT+"guard" {
				break
			}
			if strings.HasPrefix(f.Function, methodOfExecutor) {
				return *t.faultsAt.Load()
			}
			if isMachinery(f) {
				continue
			}
			if _, helper := t.helpers.Load(f.Function); !helper {
				return place(f)
			}
			last = f
		}
	}
	return place(last)
}

// panicSite returns the "file:line" of a panic, to the deferred function that recovers it.
func panicSite() string {
	frames := runtime.CallersFrames(callers())
	for {
		f, more := frames.Next()
		if !more || !isMachinery(f) {
			return place(f)
		}
	}
}

func place(f runtime.Frame) string {
	if f.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", filepath.Base(f.File), f.Line)
}

// Name returns the name of the test, a slash, and the name of the trial.
func (t *T) Name() string { return t.scope.Name }

// Context returns a context that is canceled just before the cleanups run, or when the trial is aborted:
// at its deadline, at the end of the search, or by Ctrl-C.
func (t *T) Context() context.Context { return t.ctx }

// Deadline returns the time at which the trial fails as hung, unless the machine is overloaded: five minutes
// after its start, not counting the wait for its cluster. ok is always true.
func (t *T) Deadline() (deadline time.Time, ok bool) {
	deadline, _ = t.scope.Due()
	return deadline, true
}

// Cleanup registers a function to be called when the trial ends. Cleanups run in reverse order.
func (t *T) Cleanup(f func()) {
	at := callers()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.cleanups = append(t.cleanups, cleanup{f, at})
}

// Helper marks the calling function as a test helper. It is skipped when file and line are printed.
func (t *T) Helper() {
	var pc [1]uintptr
	runtime.Callers(2, pc[:])
	f, _ := runtime.CallersFrames(pc[:]).Next()
	t.helpers.Store(f.Function, true)
}

// Log writes to the trial's log. The log is saved as trial.log if the trial's artifacts are kept, as they
// are after a failure.
func (t *T) Log(args ...any) {
	t.noteDiagnoses(args)
	t.record(t.site(), fmt.Sprintln(args...), finding.Finding{})
}

// Logf is Log with a format.
func (t *T) Logf(format string, args ...any) {
	t.noteDiagnoses(args)
	t.record(t.site(), fmt.Sprintf(format, args...), finding.Finding{})
}

// Output returns a writer to the trial's log that adds no file and line.
func (t *T) Output() io.Writer { return logWriter{t} }

type logWriter struct{ t *T }

func (w logWriter) Write(p []byte) (int, error) {
	t := w.t
	t.mu.Lock()
	defer t.mu.Unlock()
	for line := range strings.Lines(string(p)) {
		if len(t.log) == 0 || t.log[len(t.log)-1] == '\n' {
			line = "    " + line
		}
		t.write(line)
	}
	return len(p), nil
}

// Attr writes an attribute to the trial's log, not to the test's: thousands of trials would flood go test -json.
func (t *T) Attr(key, value string) {
	if !strings.HasPrefix(key, "dist.") { // the log has these already
		t.record("", "=== ATTR  "+key+" "+value, finding.Finding{})
	}
}

// Fail marks the trial as failed.
func (t *T) Fail() { t.record(t.site(), "failed", t.meaning(nil)) }

// Failed reports whether the trial has failed.
func (t *T) Failed() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failed
}

// FailNow marks the trial as failed, and stops it by calling [runtime.Goexit]. Call it on the trial's goroutine.
func (t *T) FailNow() {
	if !t.Failed() {
		t.Fail()
	}
	t.goexit()
}

func (t *T) goexit() {
	t.mu.Lock()
	t.exiting = true
	t.mu.Unlock()
	runtime.Goexit()
}

// Error is Log followed by Fail.
func (t *T) Error(args ...any) {
	t.noteDiagnoses(args)
	t.record(t.site(), fmt.Sprintln(args...), t.meaning(args))
}

// Errorf is Logf followed by Fail.
func (t *T) Errorf(format string, args ...any) {
	t.noteDiagnoses(args)
	t.record(t.site(), fmt.Sprintf(format, args...), t.meaning(args))
}

// Fatal is Log followed by FailNow.
func (t *T) Fatal(args ...any) {
	t.Error(args...)
	t.goexit()
}

// Fatalf is Logf followed by FailNow.
func (t *T) Fatalf(format string, args ...any) {
	t.Errorf(format, args...)
	t.goexit()
}

// Skip is Log followed by SkipNow.
func (t *T) Skip(args ...any) { t.skip(fmt.Sprintln(args...)) }

// Skipf is Logf followed by SkipNow.
func (t *T) Skipf(format string, args ...any) { t.skip(fmt.Sprintf(format, args...)) }

// SkipNow stops the trial by calling [runtime.Goexit]. The trial counts as skipped, unless it has already failed.
func (t *T) SkipNow() { t.skip("skipped") }

func (t *T) skip(reason string) {
	at := t.site()
	t.record(at, reason, finding.Finding{})
	t.mu.Lock()
	t.evidence.skipped, t.skipReason = true, at+": "+strings.TrimSuffix(reason, "\n")
	t.mu.Unlock()
	t.goexit()
}

// Skipped reports whether the trial was skipped.
func (t *T) Skipped() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.evidence.skipped
}

// Setenv ends the search with an error, because trials share one process. Use [dist.Env] for the nodes.
func (t *T) Setenv(key, value string) {
	t.refuse("explore: Setenv(%q): trials run concurrently in one process: set the variable before explore.Run, or give it to the nodes with dist.Env", key)
}

// Chdir ends the search with an error, because trials share one process.
func (t *T) Chdir(dir string) {
	t.refuse("explore: Chdir(%q): trials run concurrently in one process: use absolute paths", dir)
}

// TempDir returns a new directory, which is removed when the trial's nodes have exited and its cleanups have run.
func (t *T) TempDir() string {
	dir, err := os.MkdirTemp(t.ownDir(), "")
	if err != nil {
		t.refuse("explore: TempDir: %v", err)
	}
	return dir
}

// ArtifactDir returns a directory for the trial's own files, the same on every call. It is kept with the
// artifacts of a failed trial that had a cluster, and removed otherwise.
func (t *T) ArtifactDir() string {
	dir := filepath.Join(t.ownDir(), ownArtifacts)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.refuse("explore: ArtifactDir: %v", err)
	}
	return dir
}

// Names among a trial's artifacts.
const (
	ownArtifacts = "files"
	logArtifact  = "trial.log"
)

// ownDir returns the directory that holds those of TempDir and ArtifactDir.
func (t *T) ownDir() string {
	root, err := scope.TempRoot()
	t.mu.Lock()
	if t.tempDir == "" && err == nil {
		t.tempDir, err = os.MkdirTemp(root, "trial-")
	}
	dir := t.tempDir
	t.mu.Unlock()
	if err != nil {
		t.refuse("explore: create the trial's directory: %v", err)
	}
	return dir
}

// closeArtifacts ends the trial's recording, and returns its directory if that is kept.
func (t *T) closeArtifacts(keep bool, o outcome) (dir string) {
	t.mu.Lock()
	files := t.tempDir
	t.mu.Unlock()
	if files != "" {
		files = filepath.Join(files, ownArtifacts)
	}
	if dir = recording.EndOwn(t.scope, keep, files); dir == "" {
		return ""
	}
	// As with all artifacts, an error here must not change the verdict.
	os.WriteFile(filepath.Join(dir, logArtifact), t.output(), 0o600)
	os.WriteFile(filepath.Join(dir, replay.PlanFile), faultplan.File{Plan: o.plan}.Format(), 0o600)
	if text := o.race(); text != "" {
		os.WriteFile(filepath.Join(dir, replay.ParkedFile), []byte(text), 0o600)
	}
	return dir
}
