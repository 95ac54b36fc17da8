package harness

import (
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/distkit/dist/internal/failure/stack"
)

// callers finds the line of the test that a message belongs to.
type callers struct {
	helpers sync.Map // the names of functions that have called Helper
	// behalf is the stack of the call on whose behalf the trial's goroutines now run: the call of Faults, or the call that
	// registered the running cleanup. It may be nil.
	behalf atomic.Pointer[[]stack.Frame]
}

// Helper marks the function at a program counter of runtime.Callers as a test helper.
func (t *Trial) Helper(pc uintptr) {
	f, _ := runtime.CallersFrames([]uintptr{pc}).Next()
	t.callers.helpers.Store(f.Function, true)
}

// Caller returns the "file:line" of the first caller in the user's code that is not a helper. It returns "" if neither the
// calling goroutine's stack nor the stack in callers.behalf has user code.
func (t *Trial) Caller() string {
	frames := stack.Callers()
	if behalf := t.callers.behalf.Load(); behalf != nil {
		frames = append(frames, *behalf...)
	}
	var last stack.Frame
	for _, last = range stack.OfUser(frames) {
		if _, helper := t.callers.helpers.Load(last.Function); !helper {
			break
		}
	}
	return last.Place()
}
