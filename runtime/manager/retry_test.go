package manager

import (
	"context"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestBuild holds build to what it promises, whatever it is that fails; that
// nodes really fail so is in the other tests.
func TestBuild(t *testing.T) {
	failure := func(f diagnostics.Failure) error { return &engine.Error{Failure: f} }
	exits := failure(diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Exit: &diagnostics.Exit{Code: 7}})
	passes := failure(diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Exit: &diagnostics.Exit{Code: 7}, Log: []string{"listen tcp :80: bind: address already in use"}})
	stays := failure(diagnostics.Failure{Phase: diagnostics.PhasePrepare, Path: "/d", Err: syscall.ENOSPC})
	crash := failure(diagnostics.Failure{Phase: diagnostics.PhaseHandshake, Exit: &diagnostics.Exit{Code: -1, Signal: "segmentation fault"}})
	outgrown := failure(diagnostics.Failure{
		Phase: diagnostics.PhaseHandshake, Exit: &diagnostics.Exit{Code: 137, Cause: diagnostics.CauseOOM}, Log: []string{blame.OverLimit},
	})
	type outcome struct {
		err    error
		failed int
	}
	for _, test := range []struct {
		name  string
		min   int
		set   func(*config.Config)
		tries []outcome // then they succeed
		sizes []int     // that were tried
		code  diagnostics.Code
		tried int
	}{
		{name: "at once", sizes: []int{4}},
		{name: "a cause that can pass", tries: []outcome{{passes, 1}, {passes, 4}}, sizes: []int{4, 4, 4}, tried: 2},
		{name: "a cause that cannot", tries: []outcome{{stays, 4}}, sizes: []int{4}, code: diagnostics.DirFull},
		{name: "a crash has no fallback", min: 2, tries: []outcome{{crash, 1}}, sizes: []int{4}, code: diagnostics.NodeSignal},
		{name: "nor has an exit that does not point to the machine", min: 2, tries: []outcome{{exits, 1}}, sizes: []int{4}, code: diagnostics.NodeExitEarly},
		{name: "nor has a container that exceeds its own memory limit", min: 2, tries: []outcome{{outgrown, 1}}, sizes: []int{4}, code: diagnostics.NodeOutOfMemory},
		{name: "too often", tries: slices.Repeat([]outcome{{passes, 1}}, 9), sizes: []int{4, 4, 4}, code: diagnostics.AddrInUse, tried: 2},
		{name: "never", set: func(c *config.Config) { c.Fallback.Retries = 0 }, tries: []outcome{{passes, 1}}, sizes: []int{4}, code: diagnostics.AddrInUse},
		{name: "first one cause, then another", tries: []outcome{{passes, 1}, {stays, 1}}, sizes: []int{4, 4}, code: diagnostics.DirFull, tried: 1},
		{name: "reduced, when nothing else helps", min: 2, tries: []outcome{{passes, 1}, {passes, 1}, {passes, 1}}, sizes: []int{4, 4, 4, 3}, tried: 2},
		{name: "reduced at once, if a retry cannot help", min: 2, tries: []outcome{{stays, 2}}, sizes: []int{4, 2}},
		{name: "down to min and no further", min: 2, tries: []outcome{{stays, 1}, {stays, 1}, {stays, 1}}, sizes: []int{4, 3, 2}, code: diagnostics.DirFull},
		{name: "not below", min: 3, tries: []outcome{{stays, 2}}, sizes: []int{4}, code: diagnostics.DirFull},
		{name: "not if the test does not say so", tries: []outcome{{stays, 1}}, sizes: []int{4}, code: diagnostics.DirFull},
		{name: "not if the configuration forbids it", min: 2, set: func(c *config.Config) { c.Fallback.Reduce = false }, tries: []outcome{{stays, 1}}, sizes: []int{4}, code: diagnostics.DirFull},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := config.Default()
			c.Fallback.Retries, c.Fallback.Backoff = 2, time.Millisecond
			if test.set != nil {
				test.set(c)
			}
			r := Request{Test: t.Name(), Config: c, Requirement: requirement.Requirement{Nodes: 4, Min: test.min}}
			var sizes []int
			var reason string
			l, tried, err := build(t.Context(), r, Decision{Nodes: 4}, func(_ context.Context, _ Request, d Decision, size int) (*Lease, int, error) {
				sizes = append(sizes, size)
				reason = d.Reason
				if i := len(sizes) - 1; i < len(test.tries) {
					return nil, test.tries[i].failed, test.tries[i].err
				}
				return new(Lease), 0, nil
			})
			if !slices.Equal(sizes, test.sizes) || len(tried) != test.tried {
				t.Errorf("sizes %v, want %v; tried again %d times, want %d", sizes, test.sizes, len(tried), test.tried)
			}
			if (l == nil) != (test.code != "") || test.code != "" && whatIs(err).Code != test.code {
				t.Errorf("lease %v, error %v; want %s", l, err, test.code)
			}
			if last := sizes[len(sizes)-1]; last < 4 && l != nil && !(strings.Contains(reason, "of 4 nodes: ") && strings.Contains(reason, "[DIST-")) {
				t.Errorf("reason %q", reason)
			}
			for _, try := range tried {
				if !strings.Contains(try.String(), "[DIST-ADDR-IN-USE], retried after ") || try.Pause < whatIs(passes).RetryAfter {
					t.Errorf("told: %v", try)
				}
			}
		})
	}
}

// A node that times out in one start of several may have a deadlock, so only an overloaded machine excuses it.
func TestTimeoutNeedsOverload(t *testing.T) {
	defer func(before load.State) { load.Assumed = before }(load.Assumed)
	for _, code := range timeouts {
		timeout := diagnostics.Diagnose(diagnostics.Failure{Code: code, Phase: diagnostics.PhaseHandshake, Err: context.DeadlineExceeded})
		timeout.RetryAfter = 0
		for state, excused := range map[load.State]bool{load.Starved: true, load.Calm: false, load.Unmeasured: false} {
			load.Assumed = state
			for name, test := range map[string]struct {
				requirement.Requirement
				retries int
			}{
				"retry":    {retries: 1},
				"min":      {Requirement: requirement.Requirement{Min: 1}},
				"optional": {Requirement: requirement.Requirement{Optional: true}},
			} {
				r := Request{Config: config.Default(), Requirement: test.Requirement}
				r.Config.Fallback.Retries, r.Config.Fallback.Backoff = test.retries, time.Millisecond
				starts := 0
				_, _, err := build(t.Context(), r, Decision{Nodes: 2}, func(context.Context, Request, Decision, int) (*Lease, int, error) {
					if starts++; starts == 1 {
						return nil, 1, timeout
					}
					return new(Lease), 0, nil
				})
				got := err == nil || r.failed(t.Context(), Decision{}, err, nil, time.Now()).Skip()
				if want := excused && (name != "retry" || timeout.Retry); got != want {
					t.Errorf("%s with %s and the load %d: excused is %v, want %v", code, name, state, got, want)
				}
			}
		}
	}
}

// Pauses double, and no two runs have the same.
func TestPauses(t *testing.T) {
	t.Parallel()
	c := config.Default()
	c.Fallback.Retries, c.Fallback.Backoff = 3, 120*time.Millisecond
	err := &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseExec, Path: "/x", Err: syscall.ETXTBSY}} // no earlier than after 50ms
	run := func() []Try {
		_, tried, _ := build(t.Context(), Request{Config: c}, Decision{Nodes: 1}, func(context.Context, Request, Decision, int) (*Lease, int, error) {
			return nil, 1, err
		})
		return tried
	}
	a, b := make(chan []Try), make(chan []Try)
	go func() { a <- run() }()
	go func() { b <- run() }()
	x, y := <-a, <-b
	for _, tried := range [][]Try{x, y} {
		for i, try := range tried {
			if want := c.Fallback.Backoff << i; try.Pause < want/2 || try.Pause > want*3/2+time.Millisecond {
				t.Errorf("pause %d is %v, want %v give or take a half", i, try.Pause, want)
			}
		}
	}
	if len(x) != 3 || len(y) != 3 || slices.EqualFunc(x, y, func(a, b Try) bool { return a.Pause == b.Pause }) {
		t.Errorf("pauses %v and %v", x, y)
	}
}

// The end of the test's time ends the trying.
func TestBuildEndsWithContext(t *testing.T) {
	t.Parallel()
	c := config.Default()
	c.Fallback.Retries, c.Fallback.Backoff = 1000, time.Hour
	ctx, cancel := context.WithCancel(t.Context())
	n := 0
	_, tried, err := build(ctx, Request{Config: c, Requirement: requirement.Requirement{Min: 1}}, Decision{Nodes: 2}, func(context.Context, Request, Decision, int) (*Lease, int, error) {
		n++
		time.AfterFunc(time.Millisecond, cancel)
		return nil, 1, errors.New("something")
	})
	if n != 1 || len(tried) != 0 || err == nil {
		t.Errorf("%d tries, %v, %v", n, tried, err)
	}
}
