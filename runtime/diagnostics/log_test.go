package diagnostics

import (
	"slices"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/failure/crashlog"
)

func TestCauseOfExit(t *testing.T) {
	stack := slices.Repeat([]string{"\tat a.Server.load(Server.java:5)"}, 40)
	var chatter []string
	for i := range 25 {
		chatter = append(chatter, "INFO closing "+strings.Repeat("x", i))
	}
	const assertion = "kv: log.c:9: apply: Assertion `term > 0' failed."
	for _, tt := range []struct {
		name      string
		exit      Exit
		log       []string
		signature string
		want      []string // in the text
	}{
		{"exception", Exit{Code: 1}, slices.Concat([]string{"java.io.IOException: no snapshot"}, stack, chatter), "java.io.IOException no snapshot @ a.Server.load at Server.java:5",
			[]string{"it crashed: java.io.IOException: no snapshot (a.Server.load at Server.java:5)", "| java.io.IOException"}},
		{"fatal line", Exit{Code: 1}, slices.Concat([]string{"FATAL no quorum"}, chatter), "FATAL no quorum", []string{"message: FATAL: no quorum", "| FATAL no quorum"}},
		{"no cause", Exit{Code: 14}, []string{"looking for a leader"}, "exit status 14", []string{"its last message: looking for a leader"}},
		{"panic", Exit{Code: 2}, []string{"panic: x", "", "goroutine 7 [running]:", "main.f()", "\t/src/a.go:3 +0x1"}, "panic x @ main.f at a.go:3", []string{string(NodePanic)}},
		{"abort", Exit{Code: -1, Signal: "aborted"}, []string{assertion}, "assertion failed term @ log.c:9",
			[]string{"a node crashed (signal: aborted)", "it crashed with SIGABRT: assertion failed: term > 0 (log.c:9)"}},
		{"killed after an error", Exit{Code: -1, Signal: "killed"}, []string{"ERROR no quorum"}, "signal: killed", []string{"was killed externally", "which dist did not send"}},
		{"fault after an error", Exit{Code: -1, Signal: "segmentation fault"}, []string{"ERROR no quorum"}, "signal: segmentation fault", []string{"a node crashed (signal: segmentation fault)"}},
		{"silent abort", Exit{Code: -1, Signal: "aborted"}, nil, "signal: aborted", []string{"a node crashed (signal: aborted)"}},
	} {
		d := Diagnose(Failure{Phase: PhaseCall, Exit: &tt.exit, Log: tt.log})
		if got := d.Signature; got != tt.signature {
			t.Errorf("%s: the signature is %q, want %q", tt.name, got, tt.signature)
		}
		for _, want := range tt.want {
			if !strings.Contains(d.Error(), want) {
				t.Errorf("%s: no %q in\n%v", tt.name, want, d)
			}
		}
	}

	log := slices.Concat([]string{"java.net.BindException: Address already in use"}, stack)
	check(t, Failure{Phase: PhaseHandshake, Exit: &Exit{Code: 1}, Log: log}, AddrInUse, "")
}

// Go reports each fatal signal like a panic. Signals that point to the machine still do not count as the program's crash.
func TestFatalSignalsOfGo(t *testing.T) {
	for signal, want := range map[string]bool{
		"SIGABRT": true, "SIGBUS": true, "SIGFPE": true, "SIGSEGV": true, "SIGTRAP": true, "SIGILL": false, "SIGSYS": false,
	} {
		exit := &Exit{Code: 2}
		lines := []string{signal + ": description", "PC=0x1 m=0 sigcode=1", "", "goroutine 7 [syscall]:", "main.f()", "\t/src/a.go:3 +0x1"}
		if code := Diagnose(Failure{Phase: PhaseCall, Exit: exit, Log: lines}).Code; code != NodePanic {
			t.Errorf("%s: got %s, want %s", signal, code, NodePanic)
		}
		if got := crashed(exit, readLog(lines, exit)); got != want {
			t.Errorf("%s: crashed = %v, want %v", signal, got, want)
		}
	}
}

func TestUnusualCrashes(t *testing.T) {
	const header, frame = "\n\ngoroutine 7 [running]:\n", "main.f()\n\t/src/a.go:3 +0x1\n"
	for _, test := range []struct {
		name, log string
		exit      Exit
	}{
		{"an empty message", "panic: " + header + frame, Exit{Code: 2}},
		{"behind an unterminated line", "working...panic: boom" + header + frame, Exit{Code: 2}},
		{"likewise, a fatal error", "50%fatal error: concurrent map writes" + header + frame, Exit{Code: 2}},
		{"likewise, with a signal", "working...panic: runtime error: nil\n[signal SIGSEGV: segmentation violation]" + header + frame, Exit{Code: 2}},
		{"a trap", "", Exit{Code: -1, Signal: "illegal instruction"}},
	} {
		d := Diagnose(Failure{Phase: PhaseCall, Exit: &test.exit, Log: crashlog.Tail(strings.NewReader(test.log), 50)})
		if got := blame.Of(d); got != blame.Crash {
			t.Errorf("%s: got %v, want a crash:\n%v", test.name, got, d)
		}
	}
	recovered := "12:00 panic: boom" + header + frame + "panic({0x1, 0x2})\n\t/go/panic.go:8 +0x1\n" + frame
	if d := Diagnose(Failure{Phase: PhaseCall, Exit: &Exit{Code: 1}, Log: crashlog.Tail(strings.NewReader(recovered), 50)}); d.Code != NodeExit {
		t.Errorf("a panic that was recovered and logged:\n%v", d)
	}
}
