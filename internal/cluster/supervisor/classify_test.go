package supervisor

import (
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/runtime/diagnostics"
)

func status(code int) diagnostics.Exit    { return diagnostics.Exit{Code: code} }
func signal(name string) diagnostics.Exit { return diagnostics.Exit{Code: -1, Signal: name} }

func TestClassify(t *testing.T) {
	// Each row starts from the evidence for a program that exited with status 1 by itself, and applies its changes.
	type change = func(*Evidence)
	var (
		ends   = func(s diagnostics.Exit) change { return func(e *Evidence) { e.Status = s } }
		binary = func(e *Evidence) { e.Program = "" }
		kill   = func(e *Evidence) { e.Request, e.Why = KillRequest, "why" }
		quit   = func(e *Evidence) { e.Request, e.Why = QuitRequest, "why" }
		stopBy = func(s string) change {
			return func(e *Evidence) { e.Request, e.Why, e.Shutdown.Signal = StopRequest, "why", s }
		}
		stop      = stopBy("SIGTERM")
		forced    = func(e *Evidence) { e.Shutdown.Forced, e.Status = true, signal("killed") }
		prints    = func(text string) change { return func(e *Evidence) { e.StopLog = strings.Split(text, "\n") } }
		goPanic   = prints("panic: boom\n\ngoroutine 1 [running]:")
		lastPanic = func(line string) change { return func(e *Evidence) { e.LastPanic = line } }
		disk      = func(e *Evidence) { e.DiskFault = "its disk had failed" }
		trigger   = func(e *Evidence) { e.Trigger, e.Status = "triggered", signal("killed") }
		failpoint = func(e *Evidence) {
			e.FailpointPanic, e.Status, e.LastPanic = true, status(2), "panic: failpoint panic: a"
		}
		armed = func(e *Evidence) { e.Failpoints = []string{"a", "b"} }
	)
	for _, tt := range []struct {
		name    string
		changes []change
		verdict Verdict
		reason  string
		fails   bool // a test that has not noticed it
	}{
		{"exits by itself", nil, Crashed, "", true},
		{"finishes", []change{ends(status(0))}, Crashed, "", false},
		{"the test binary finishes", []change{binary, ends(status(0))}, Crashed, "", true},
		{"a stranger kills it", []change{ends(signal("killed"))}, Crashed, "", true},
		{"killed", []change{kill, ends(signal("killed"))}, Requested, "why", false},
		{"exits just before the kill", []change{kill}, Crashed, "why", true},
		{"asked for its stacks", []change{binary, quit, ends(status(2))}, Requested, "why", false},

		{"stops with 1", []change{stop}, Requested, "why", false},
		{"dies of its stop signal", []change{stop, ends(signal("terminated"))}, Requested, "why", false},
		{"stops by SIGKILL", []change{stopBy("SIGKILL"), ends(signal("killed"))}, Requested, "why", false},
		{"stops by SIGABRT", []change{stopBy("SIGABRT"), ends(signal("aborted"))}, Requested, "why", false},
		{"stops by SIGQUIT", []change{stopBy("SIGQUIT"), ends(status(2)), prints("SIGQUIT: quit\ngoroutine 1 [running]:")}, Requested, "why", false},
		{"Go reports its stop signal", []change{stopBy("SIGABRT"), ends(status(2)), lastPanic("SIGABRT: abort")}, Requested, "why", false},
		{"Go reports a fault in C code as it stops", []change{stop, ends(status(2)), lastPanic("SIGSEGV: segmentation violation")}, CrashedStopping, "why", true},
		{"a sandbox ends it as it stops", []change{stop, ends(status(2)), lastPanic("SIGSYS: bad system call")}, Requested, "why", false},
		{"logs a recovered panic, and stops", []change{stop, goPanic, ends(status(0))}, Requested, "why", false},
		{"outlasts its grace", []change{stop, forced}, Overdue, "why", false},
		{"logs a recovered panic, and exits with an error", []change{stop, prints("panic: boom\n\ngoroutine 1 [running]:\nruntime/debug.Stack()\n\t/a.go:1 +0x1"), ends(status(1))}, Requested, "why", false},
		{"panics as it stops", []change{stop, goPanic, ends(status(2))}, CrashedStopping, "why", true},
		{"panics as it stops, and hangs", []change{stop, goPanic, forced}, CrashedStopping, "why", true},
		{"Rust panics as it stops", []change{stop, prints("thread 'main' panicked at a.rs"), ends(status(101))}, CrashedStopping, "why", true},
		{"segfaults under a shell as it stops", []change{stop, ends(status(139))}, CrashedStopping, "why", true},
		{"exits just before the stop", []change{stop, func(e *Evidence) { e.Shutdown.Exiting = true }}, Crashed, "why", true},
		{"a stranger kills it as it stops", []change{stop, ends(signal("killed"))}, Crashed, "why", true},

		{"the test binary stops", []change{binary, stop, ends(status(0))}, Requested, "why", false},
		{"the test binary stops with 1", []change{binary, stop}, CrashedStopping, "why", true},
		{"a cleanup exits", []change{binary, stop, ends(status(0)), func(e *Evidence) { e.Shutdown.Unanswered = true }}, Crashed, "why", true},
		{"the test binary hangs", []change{binary, stop, forced}, Overdue, "why", false},

		{"a trigger fires", []change{trigger}, Injected, "triggered", false},
		{"a trigger fires as it stops", []change{stop, trigger}, Injected, "why", false},
		{"its disk has failed", []change{disk}, Tolerated, "ended after its disk had failed", false},
		{"killed after its disk has failed", []change{disk, kill, ends(signal("killed"))}, Requested, "why", false},
		{"a failpoint panics", []change{failpoint, armed}, Injected, "ended by failpoint a or b", false},
		{"a failpoint that the test has not set panics", []change{failpoint}, Crashed, "", true},
		{"another panic beside a failpoint", []change{armed, ends(status(2))}, Crashed, "", true},
		{"a failpoint panics as it stops", []change{stop, failpoint}, Injected, "why", false},
	} {
		e := Exit{Evidence: Evidence{Program: "kv", Status: status(1)}}
		for _, change := range tt.changes {
			change(&e.Evidence)
		}
		e.Verdict, e.Reason = Classify(e.Evidence)
		if fails := exit.Ordinary.Judge(e.Facts()).Fails; e.Verdict != tt.verdict || e.Reason != tt.reason || fails != tt.fails {
			t.Errorf("%s: %s, %q, fails: %v; want %s, %q, %v", tt.name, e.Verdict, e.Reason, fails, tt.verdict, tt.reason, tt.fails)
		}
	}
}

func TestNoteHasTheCause(t *testing.T) {
	e := Exit{Verdict: Tolerated, Node: "node-1", PID: 7, Log: []string{
		"Traceback (most recent call last):", `  File "kv.py", line 3, in save`, "OSError: [Errno 5] Input/output error",
	}}
	e.Status, e.DiskFault = status(1), "its disk had failed"
	want := "node-1 (pid 7) exited after its disk had failed, which is tolerated: exit status 1: OSError: [Errno 5] Input/output error"
	if got := e.Note(); got != want {
		t.Errorf("Note() = %q, want %q", got, want)
	}
}
