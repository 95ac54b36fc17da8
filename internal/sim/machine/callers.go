//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/kernel/yield"
)

// This file answers the runtime's questions about an operation, by the functions that lie between it and the user's code.

// A question has the values of the runtime's simQuestion, and is documented there.
type question int

const (
	askToWait question = iota
	askOfSeed
	askOfPool
	askOfUse
	askToRefuse
	askOfLabel
)

// answer runs on the goroutine that makes the operation. callers has its return addresses, the innermost first.
func (b *body) answer(q question, thing string, callers []uintptr) bool {
	user, between := attribute(callers)
	switch q {
	case askToWait:
		return user != nil && between&(own|shared) == 0
	case askOfSeed:
		isCutOff := user == nil && len(callers) == cap(callers)
		return b.isTest() && (user != nil || isCutOff) && between&seedless == 0
	case askOfPool: // only these drop items
		return b.isTest() && user != nil && between&(own|indirect) == 0
	case askOfUse:
		if user != nil && between&own == 0 {
			recordUse(thing, b.process.Host.Net.Name, user, between&indirect == 0)
		}
	case askToRefuse:
		Refuse("unsupported: " + thing)
	case askOfLabel:
		noteValue(callers, user != nil, between)
	}
	return false
}

// isTest reports whether b is the test's process. dist starts nodes ahead of time, but they matter only to a test that asks for
// them, and that reads the clock.
func (b *body) isTest() bool { return b.process == Test }

// traits say what some functions mean for the operations below them.
type traits uint8

const (
	own      traits = 1 << iota // of dist, which is not under test
	indirect                    // it makes the operation for a purpose of its own, as os.Open sets a cleanup
	shared                      // it may hold a lock that all processes share, which a kill would leave locked
	seedless                    // its result is the same for each seed
)

// These have prefixes of function names.
var (
	// wrappers only pass their caller's request on.
	wrappers = []string{
		"runtime.", "runtime/", "sync.", "syscall.", "testing.AllocsPerRun", "testing.Benchmark", "testing.(*T).Deadline", "testing.sim",
		"time.", "weak.",
	}
	// unshared hold only locks of their own process.
	unshared = []string{
		"bufio.", "context.", "database/", "expvar.", "internal/poll.", "internal/synctest.", "internal/syscall/", "io.", "io/", "log.", "log/",
		"net.", "net/http.", "os.", "path/filepath.", "runtime.", "sync.", "syscall.", "testing.", "testing/synctest.", "time.",
	}
	// dependencies count as dist's own. If the user has called them, a frame further up shows that.
	dependencies = []string{"github.com/fxamacker/cbor/", "github.com/pelletier/go-toml/"}
	// seedlessFunctions run tests, run the simulation, or sort what they get in a random order.
	seedlessFunctions = []string{
		"testing.(*M).", "testing.(*T).Run", "testing.highPrecisionTime",
		"github.com/distkit/dist/internal/cluster/session.Main", "github.com/distkit/dist/runtime.Load",
		simPackages + "guest", simPackages + "kernel",
		"encoding/json.Marshal", "encoding/json.(*Encoder).Encode", // which call package json/v2 since Go 1.27
		"encoding/json.mapEncoder.", "flag.sortFlags", "internal/fmtsort.", "maps.Copy", "maps.Equal[", "reflect.deepValueEqual",
		"io/ioutil.ReadDir", "os.ReadDir", "path/filepath.glob", "path/filepath.readDirNames",
	}
)

const simPackages = "github.com/distkit/dist/internal/sim/"

// traitsOf returns the traits of a frame, unless it is one of the user's code or of its libraries.
func traitsOf(f stack.Frame) (t traits, isUser bool) {
	is := func(prefixes ...string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) })
	}
	switch {
	case isTestFile(&f):
		return 0, true
	case is("distkit/preempt/hook."):
		return 0, false
	case is("github.com/hanwen/go-fuse/v2/splice.", "github.com/hanwen/go-fuse/v2/fuse.init"): // dist imports these, which set themselves up
		return own | seedless, false
	case is(simPackages+"machine.", "golang.org/x/sys/unix.", "sync.(*Pool).pin", "sync.(*stripe)"):
		return shared, false
	case f.IsOwn(), is(dependencies...):
		t = own
	case !f.IsStandard():
		return 0, true
	}
	if !is(wrappers...) {
		t |= indirect
	}
	if !is(unshared...) {
		t |= shared
	}
	if is(seedlessFunctions...) {
		t |= seedless
	}
	return t, false
}

func isTestFile(f *stack.Frame) bool { return strings.HasSuffix(f.File, "_test.go") }

// A caller is what the frames at one return address amount to.
type caller struct {
	pc     uintptr
	user   *stack.Frame // the innermost; may be nil
	traits traits       // of the frames below that
}

// knownCallers is a cache. A map would draw its seed from the numbers of the process that happens to create it.
var knownCallers [1 << 11]caller

// attribute returns the innermost frame of the user's code, or nil, and the traits of the frames below it.
func attribute(callers []uintptr) (user *stack.Frame, between traits) {
	for _, pc := range callers {
		c := knownCaller(pc)
		if between |= c.traits; c.user != nil {
			return c.user, between
		}
	}
	return nil, between
}

// knownCaller returns an entry of the cache, which the next call may replace.
func knownCaller(pc uintptr) *caller {
	c := &knownCallers[pc%uintptr(len(knownCallers))]
	if c.pc != pc {
		*c = callerAt(pc)
	}
	return c
}

func callerAt(pc uintptr) caller {
	const hasUser = 1 << 7
	found := remember(pc, 0, func() (found uint8) {
		visitFrames(pc, func(function, file string, _ int) {
			if found&hasUser == 0 {
				t, isUser := traitsOf(stack.Frame{Function: function, File: file})
				if found |= uint8(t); isUser {
					found |= hasUser
				}
			}
		})
		return found
	})
	c := caller{pc: pc, traits: traits(found &^ hasUser)}
	if found&hasUser != 0 {
		frames := framesAt(pc)
		c.user = &frames[slices.IndexFunc(frames, isUserFrame)]
	}
	return c
}

func isUserFrame(f stack.Frame) bool {
	_, isUser := traitsOf(f)
	return isUser
}

// calleeOf returns the outermost frame below the user's code; zero if there is none. Only the last caller may have that code.
func calleeOf(callers []uintptr) (callee stack.Frame) {
	for _, pc := range slices.Backward(callers) {
		frames := framesAt(pc)
		if i := slices.IndexFunc(frames, isUserFrame); i >= 0 {
			frames = frames[:i]
		}
		if len(frames) > 0 {
			return frames[len(frames)-1]
		}
	}
	return callee
}

// roleAt implements yield.Chooser.RoleAt.
func roleAt(pc uintptr) yield.Role {
	return yield.Role(remember(pc, 1, func() uint8 {
		var r yield.Role
		visitFrames(pc, func(function, file string, _ int) { r = r.Within(stack.Frame{Function: function, File: file}) })
		return uint8(r)
	}))
}

// remember returns the result of compute, or the one that an earlier trial of this process had for the same return address and kind,
// which is 0 or 1. A trial must not be able to tell which, even by the addresses of its heap. So compute must not allocate.
func remember(pc uintptr, kind uint64, compute func() uint8) uint8 {
	growStack(false)
	known, key := memo(), uint64(pc)<<1|kind
	if known == nil {
		return compute()
	}
	entry := &known[key*0x9e3779b97f4a7c15>>32%uint64(len(known))]
	if *entry>>8 != key {
		*entry = key<<8 | uint64(compute())
	}
	return uint8(*entry)
}

// growStack makes room for the compute of remember, whether or not that is called. With false it does not touch its large frame.
//
//go:noinline
func growStack(isUsed bool) int {
	if !isUsed {
		return 0
	}
	var room [3 << 10 / 8]uintptr
	return fastCallers(room[:])
}
