package manager

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/diagnostics"
)

func TestOptionalDoesNotHideMistakes(t *testing.T) {
	optional := Request{Requirement: requirement.Requirement{Optional: true}, Config: config.Default()}
	configured := Request{Config: config.Default()}
	configured.Config.Fallback.Unavailable = "skip"
	for code, skip := range map[diagnostics.Code]bool{
		diagnostics.EngineUnavailable: true,
		diagnostics.EngineImage:       false,
		diagnostics.EngineBuild:       false,
		diagnostics.EngineStart:       false,
	} {
		f := diagnostics.Failure{Code: code, Err: errors.New("no")}
		// The owner of a cluster in another process sends a diagnosis.
		for _, err := range []error{&engine.Error{Failure: f}, diagnostics.Diagnose(f)} {
			for _, r := range []Request{optional, configured} {
				if u := r.failed(t.Context(), Decision{}, err, nil, time.Now()); u.Skip() != skip || u.Diagnosis.Code != code {
					t.Errorf("%s as %T: skipped is %v\n%v", code, err, u.Skip(), u)
				}
			}
		}
	}
}

func TestOptionalDoesNotHideCrashes(t *testing.T) {
	exited := func(code int, signal, log string) diagnostics.Failure {
		return diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Exit: &diagnostics.Exit{Code: code, Signal: signal}, Log: strings.Split(log, "\n")}
	}
	const stack = "\n\ngoroutine 1 [running]:\nmain.init.0()\n\t/src/main.go:5 +0x1"
	stranger := exited(2, "", "panic: listen tcp :80: bind: address already in use"+stack)
	stranger.Facts.Holders = []diagnostics.Holder{{PID: 7, State: "LISTEN"}}
	r := Request{Requirement: requirement.Requirement{Optional: true}, Config: config.Default()}
	for _, test := range []struct {
		name string
		diagnostics.Failure
		skip bool
	}{
		{"panic in init", exited(2, "", "panic: boom"+stack), false},
		{"panic below a script", exited(1, "", "panic: boom"+stack), false},
		{"fatal error", exited(2, "", "fatal error: concurrent map writes"), false},
		{"panic that blames the machine", exited(2, "", "panic: listen unix a.sock: bind: address already in use"+stack), false},
		{"panic of Rust", exited(101, "", "thread 'main' panicked at src/main.rs:2:5:\nboom"), false},
		{"segfault", exited(-1, "segmentation fault", ""), false},
		{"segfault below a shell", exited(139, "", ""), false},
		{"compile error", diagnostics.Failure{Code: diagnostics.ProgramBuild, Err: blame.BuildError{Err: errors.New("undefined: x")}}, false},
		{"no go command", diagnostics.Failure{Code: diagnostics.ProgramBuild, Err: exec.ErrNotFound}, true},
		{"orderly exit", exited(1, "", "the schema was read before it was written"), false},
		{"killed", exited(-1, "killed", ""), false},
		{"port in use", exited(1, "", "listen tcp :80: bind: address already in use"), true},
		{"no such command", exited(127, "", "sh: 1: redis-server: not found"), true},
		{"no such library", exited(1, "", "ModuleNotFoundError: No module named 'flask'"), true},
		{"old processor", exited(-1, "illegal instruction", ""), true},
		{"panic for a stranger", stranger, true},
	} {
		for _, err := range []error{&engine.Error{Failure: test.Failure}, diagnostics.Diagnose(test.Failure)} {
			if u := r.failed(t.Context(), Decision{}, err, nil, time.Now()); u.Skip() != test.skip {
				t.Errorf("%s as %T: skipped is %v\n%v", test.name, err, u.Skip(), u)
			}
		}
	}
}

// TestSkipIsNotCached reads what a test binary that skips tells Go's test cache.
func TestSkipIsNotCached(t *testing.T) {
	file := filepath.Join(t.TempDir(), "testlog")
	if out, err := exec.Command(os.Args[0], "-test.run=^TestOptionalDoesNotHideMistakes$", "-test.testlogfile="+file).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("the run leaves the log of its inputs, so go test could cache it")
	}
}

func TestWhichTimeout(t *testing.T) {
	expired, cancel := context.WithDeadline(t.Context(), time.Now())
	defer cancel()
	for _, tt := range []struct {
		ctx     context.Context
		timeout time.Duration
		code    diagnostics.Code
		remedy  string
	}{
		{t.Context(), 0, diagnostics.TimeStart, "start_timeout"},
		{t.Context(), time.Second, diagnostics.TimeStart, "in the test's directive"},
		{expired, 0, diagnostics.TimeDeadline, "go test -timeout"},
	} {
		r := Request{Requirement: requirement.Requirement{Timeout: tt.timeout}, Config: config.Default()}
		d := r.failed(tt.ctx, Decision{}, fmt.Errorf("make the network: %w", context.DeadlineExceeded), nil, time.Now()).Diagnosis
		if d.Code != tt.code || !strings.Contains(d.Remedies[0], tt.remedy) {
			t.Errorf("want %s and a remedy with %q:\n%v", tt.code, tt.remedy, d)
		}
	}
}
