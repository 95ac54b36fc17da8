package harness

import (
	"fmt"
	"iter"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// callers finds the line of the test that a message belongs to.
type callers struct {
	helpers sync.Map // the names of functions that have called Helper
	// behalf is the stack of the call that the trial's goroutines now work for: that of Faults, or the one
	// that has registered the running cleanup. It may be nil.
	behalf atomic.Pointer[[]uintptr]
}

// Helper marks the function at a program counter of runtime.Callers as a test helper.
func (t *Trial) Helper(pc uintptr) {
	f, _ := runtime.CallersFrames([]uintptr{pc}).Next()
	t.callers.helpers.Store(f.Function, true)
}

// Caller returns the "file:line" of the first caller that is not a helper.
func (t *Trial) Caller() string {
	stacks := [][]uintptr{programCounters()}
	if behalf := t.callers.behalf.Load(); behalf != nil {
		stacks = append(stacks, *behalf)
	}
	var last runtime.Frame
	for _, pcs := range stacks {
		for f := range frames(pcs) {
			if isOwn(f) || isRuntime(f) || strings.HasPrefix(f.Function, "sync.") {
				continue
			}
			if _, helper := t.callers.helpers.Load(f.Function); !helper {
				return place(f)
			}
			last = f
		}
	}
	return place(last)
}

// testFrames returns the "file:line" of each call since the trial has called a function of the test.
func testFrames() (places []string) {
	for f := range frames(programCounters()) {
		switch {
		case isRuntime(f):
		case !isOwn(f):
			places = append(places, place(f))
		case places != nil:
			return places
		}
	}
	return places
}

// panicSite returns the "file:line" of a panic, to the deferred function that recovers it.
func panicSite() string {
	if places := testFrames(); places != nil {
		return places[0]
	}
	return ""
}

func programCounters() []uintptr {
	pcs := make([]uintptr, 64)
	return pcs[:runtime.Callers(2, pcs)]
}

func frames(pcs []uintptr) iter.Seq[runtime.Frame] {
	return func(yield func(runtime.Frame) bool) {
		all := runtime.CallersFrames(pcs)
		for {
			if f, more := all.Next(); !yield(f) || !more {
				return
			}
		}
	}
}

// ownPackages run trials.
var ownPackages = []string{"explore", "internal/harness", "internal/fault/execute"}

func isOwn(f runtime.Frame) bool {
	name, ours := strings.CutPrefix(f.Function, "github.com/distkit/dist/")
	pkg, _, _ := strings.Cut(name, ".")
	return ours && slices.Contains(ownPackages, pkg) && !strings.HasSuffix(f.File, "_test.go")
}

func isRuntime(f runtime.Frame) bool {
	return strings.HasPrefix(f.Function, "runtime.") || strings.HasPrefix(f.Function, "internal/")
}

func place(f runtime.Frame) string {
	if f.File == "" {
		return ""
	}
	return fmt.Sprintf("%s:%d", filepath.Base(f.File), f.Line)
}
