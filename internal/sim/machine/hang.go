//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"syscall"
	"time"
	"unsafe"

	"github.com/distkit/dist/internal/sim/hangwatch"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file watches test functions for hangs. The watch runs in the machine's process, so the test's checks for leaks see no
// goroutine or timer of it.

// OnHang may be set by the test's process, and is called there when the test hangs or is cut off. It returns job.Hang.Blockers.
var OnHang func(isCutOff bool) (blockers []string)

// idleTime is how long a test waits without being woken before nothing is going to wake it.
const idleTime = 24 * time.Hour

// A hangWatch follows the test. Its zero value is ready.
type hangWatch struct{ timeout hangwatch.Watch }

// samples returns the channel that says when to call check. For a search it is nil, since the harness watches the trial.
func (w *hangWatch) samples() <-chan time.Time {
	if Job.IsSearch() {
		return nil
	}
	return time.Tick(hangwatch.Interval)
}

// overdue returns the channel that says when Job.HangsAt has come; nil without that.
func (w *hangWatch) overdue() <-chan time.Time {
	if Job.HangsAt == 0 {
		return nil
	}
	return time.After(Job.HangsAt - now() + time.Microsecond)
}

// check reports whether the simulation has to end. It then notes where the tests are.
func (w *hangWatch) check() (ends bool) {
	s := hangwatch.Sample{Now: now()}
	s.Turns, s.Sleep, s.Timer = progress(bodyOf(Test).handle, hangwatch.MaxTime)
	switch {
	case w.timeout.Hangs(s), Job.HangsAt > 0 && s.Now >= Job.HangsAt:
		isForGood := isIdle(userGoroutines(Test)) || slices.ContainsFunc(withProofs(Kernel.Processes()...), userGoroutine.explainsHang)
		h := describeHang(false)
		h.IsForGood = isForGood
		for _, g := range userGoroutines(Test) {
			if g.isTest {
				h.Since = max(h.Since, now()-g.waited)
			}
		}
		tests.Hang = h
	case isPastCutOff():
		tests.IsCutOff, tests.Hang = true, describeHang(true)
	}
	return tests.Hang != nil
}

// isIdle reports whether no test has been woken for idleTime, whatever tickers run beside it. If TestMain hangs, all goroutines count.
func isIdle(all []userGoroutine) bool {
	hasTests := slices.ContainsFunc(all, func(g userGoroutine) bool { return g.isTest })
	return !slices.ContainsFunc(all, func(g userGoroutine) bool { return g.isTest == hasTests && g.waited < idleTime })
}

// explainsHang reports whether a goroutine is probably deadlocked, or is the test's own and can never be woken.
func (g userGoroutine) explainsHang() bool {
	if g.isTest && g.state == "select (no cases)" {
		return true
	}
	return g.isStuck() && (g.isTest || g.waitsForLock())
}

// isPastCutOff reports whether the real clock has reached Job.CutOff.
func isPastCutOff() bool {
	var now syscall.Timespec
	syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, unix.CLOCK_REALTIME, uintptr(unsafe.Pointer(&now)), 0)
	return Job.CutOff != 0 && now.Nano() > Job.CutOff
}

func describeHang(isCutOff bool) *job.Hang {
	h := &job.Hang{After: now().Truncate(hangwatch.Interval), Test: bodyOf(Test).stacks(), Nodes: NodeStacks()}
	if h.After == 0 {
		h.After = now().Round(time.Millisecond)
	}
	if OnHang == nil {
		return h
	}
	blockers := make(chan []string, 1)
	startGoroutine(bodyOf(Test).handle, func() {
		hide() // nothing orders this goroutine after those of the test
		blockers <- OnHang(isCutOff)
	})
	select {
	case h.Blockers = <-blockers:
	case <-time.After(hangwatch.Interval): // it may need a lock that the test holds
	}
	return h
}
