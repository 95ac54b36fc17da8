package dump

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
)

// Waits returns the places where a test process is blocked in dist, according to its stacks: "dist.(*Node).Wait at
// crash_test.go:28".
func Waits(stacks string) (places []string) {
	for _, g := range stack.Parse(stacks) {
		for i := range len(g.Frames) - 1 {
			callee, caller := g.Frames[i], g.Frames[i+1]
			if !callee.IsOwn() || !caller.IsUser() {
				continue
			}
			name := stack.ShortName(callee.Function)
			if callee.Within(callPackage) { // the user calls the iterator of dist.Events directly
				name = "dist" + name[strings.LastIndexByte(name, '.'):]
			}
			if caller.File == callee.File { // a part of dist was inlined into the caller, whose line is unknown
				places = append(places, name+" in "+stack.ShortName(caller.Function))
			} else if name != "dist.Main" {
				places = append(places, name+" at "+caller.Position())
			}
			break
		}
	}
	return places
}

// IsCalled reports whether a call of a function appears in a process's stacks.
func IsCalled(stacks, function string) bool {
	return slices.ContainsFunc(stack.Parse(stacks), func(g stack.Goroutine) bool { return g.Calls(function) })
}

const (
	callPackage stack.Symbol = "call"

	// On a node, these enclose a function that the test has called, the outermost first.
	answeringFrame stack.Symbol = "wire.(*Conn).serve"
	servingFrame   stack.Symbol = "node.(*nodeSide).call"
	wrapperPackage stack.Symbol = "functions"

	// These enclose a cleanup, the outermost first.
	cleanupFrame stack.Symbol = "node.protect"
	guardPackage stack.Symbol = "catch"
)

func isServing(f stack.Frame) bool { return f.Is(servingFrame) }
func isCleanup(f stack.Frame) bool { return f.Is(cleanupFrame) }

func isWrapper(f stack.Frame) bool {
	return f.Within(wrapperPackage) || f.Within(guardPackage)
}

// testFrames returns the part of a goroutine's stack that belongs to the test: to a function
// that the test has called, or to a cleanup.
func testFrames(g stack.Goroutine) (frames []stack.Frame, cleanup, ok bool) {
	end := slices.IndexFunc(g.Frames, func(f stack.Frame) bool { return isServing(f) || isCleanup(f) })
	if end < 0 {
		return nil, false, false
	}
	frames = g.Frames[:end]
	// A function that has called runtime.Goexit is still on the stack while a deferred function sends its reply.
	if slices.ContainsFunc(frames, func(f stack.Frame) bool { return f.Within(answeringFrame) }) {
		return nil, false, false
	}
	if i := slices.IndexFunc(frames, isWrapper); i >= 0 {
		frames = frames[:i]
	}
	// If no frames are left, the goroutine is in dist's own code.
	return frames, isCleanup(g.Frames[end]), len(frames) > 0
}

// lockWait says where the user's code waits for a sync.Mutex or sync.RWMutex. It reports false if the goroutine
// waits for no lock, or for one of dist's.
func lockWait(g stack.Goroutine) (Stuck, bool) {
	if !g.HasState("sync.Mutex", "sync.RWMutex") {
		return Stuck{}, false
	}
	for _, f := range g.Frames {
		if f.IsOwn() {
			break
		}
		if f.IsUser() {
			return Stuck{Function: stack.ShortName(f.Function), At: f.Position(), State: g.Status, Lock: true}, true
		}
	}
	return Stuck{}, false
}
