//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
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
	case is(simPackages+"machine.", "golang.org/x/sys/unix.", "sync.(*Pool).pin"):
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

	outermost stack.Frame // of those; zero if there are none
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
	c := caller{pc: pc}
	for _, f := range framesAt(pc) {
		t, isUser := traitsOf(f)
		if isUser {
			c.user = &f
			break
		}
		c.traits, c.outermost = c.traits|t, f
	}
	return c
}
