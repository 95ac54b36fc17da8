package yield

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
)

// This file finds the user's call that an operation belongs to.

// A Role is what a function means for the operations below it.
type Role uint8

const (
	// A primitive is a part of the operation.
	primitive Role = iota
	// A conduit passes on its caller's I/O. Its own locks and maps are presumed correct.
	conduit
	// Nothing yields below an opaque function. It belongs to dist, which is not under test; or to a logger, so that a new log
	// line changes no run; or to a package whose locks all processes share, which a kill would then leave locked.
	opaque
	user
)

// roles has prefixes of function names. The first match counts.
var roles = []struct {
	role     Role
	prefixes []string
}{
	{opaque, []string{
		"sync.(*Pool).pin", "sync.(*stripe)", "golang.org/x/sys/unix.(*mmapper)", "golang.org/x/sys/unix.(*mremapMmapper)", // shared locks
		"github.com/anishathalye/porcupine.", // dist's checker, which starts goroutines
	}},
	{primitive, []string{
		"runtime.sim", "runtime.chan", "runtime.closechan", "runtime.select", "runtime.newproc", "runtime.map", "runtime.deferreturn",
		"internal/runtime/maps.", "sync.", "context.", "io.(*pipe)", "io.(*Pipe",
		"time.Sleep", "time.After", "time.NewT", "time.Tick", "time.when", "time.(*Timer)", "time.(*Ticker)",
		HookPackage + ".Site", HookPackage + ".After",
	}},
	{opaque, []string{HookPackage}},
	{user, []string{"testing.removeAll"}}, // of t.TempDir, in which a goroutine of the test may still write
	{conduit, []string{
		"syscall.", "internal/poll.", "internal/syscall/", "os.", "net.", "net/", "io.", "io/", "path/filepath.",
		"bufio.", "bytes.", "strings.", "fmt.", "encoding/", "crypto/tls.",
		"golang.org/x/sys/", "github.com/gofrs/flock.", "github.com/pelletier/go-toml/", // dist uses these too
	}},
}

// loggers has the prefixes of the functions that Chooser.InLoggers makes primitives.
var loggers = []string{"log.", "log/slog.", "testing.(*common).Log", "testing.(*common).log", "testing.(*outputWriter)"}

// ownLibraries has the prefixes of the functions that Chooser.TrustsOwnLibraries makes conduits.
var ownLibraries = []string{"github.com/fxamacker/cbor/", "golang.org/x/net/http2/hpack.init"}

// concurrentLibrary has the prefixes of the functions that tell the user's code of one event in several steps, as net/http ends a body
// and then cancels its context. They are correct, but their callers often expect more. None has a lock that all processes share.
var concurrentLibrary = []string{
	"net/http.", "net/http/", "net/rpc.", "net.(*pipe)", "database/sql.",
	"github.com/stretchr/testify/assert.Eventually", "github.com/stretchr/testify/assert.Never",
}

// HookPackage is what instrumented code calls.
const HookPackage = "distkit/preempt/hook"

// Within returns the role of some frames that have the role r, together with the frame that calls them. It allocates nothing, and so
// takes all that is neither dist nor the standard library for the user's code.
func (r Role) Within(f stack.Frame) Role {
	if r >= opaque {
		return r
	}
	return max(r, roleOf(f, func(f stack.Frame) bool { return !f.IsOwn() }))
}

// roleOf returns the role of a frame. isUser decides unless roles lists the function, or it is one of the standard library.
func roleOf(f stack.Frame, isUser func(stack.Frame) bool) Role {
	for _, r := range roles {
		if slices.ContainsFunc(r.prefixes, func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) }) {
			return r.role
		}
	}
	if f.IsStandard() || !isUser(f) {
		return opaque
	}
	return user
}

// A call is a place in the user's code, or in concurrentLibrary.
type call struct {
	frame       stack.Frame
	isOfLibrary bool
	sites       []*site
}

// A caller is what the frames at one return address amount to. If none is opaque or the user's, the next caller decides.
type caller struct {
	pc          uintptr
	call        *call // the user's; may be nil
	isOpaque    bool
	isOnlyForIO bool    // it has a conduit
	next        *caller // in its bucket

	library *call // the innermost in concurrentLibrary, unless a conduit is below that; nil without Chooser.InLibrary
}

// userCall returns the call in the user's code that has led to an offer, or nil.
func (c *Chooser) userCall(o *Offer) *call {
	for _, pc := range o.Callers {
		from := *c.bucket(pc)
		if from == nil || from.pc != pc {
			from = c.callerAt(pc)
		}
		switch {
		case from.isOpaque, from.isOnlyForIO && !o.IsIO:
			return nil
		case from.call != nil:
			return from.call
		}
	}
	return nil
}

// libraryCall returns the call in concurrentLibrary that has led to an offer, or nil.
func (c *Chooser) libraryCall(o *Offer) *call {
	for _, pc := range o.Callers {
		switch from := c.callerAt(pc); {
		case from.library != nil:
			return from.library
		case from.isOpaque, from.isOnlyForIO && !o.IsIO:
			return nil
		}
	}
	return nil
}

const callerBits = 12

func (c *Chooser) bucket(pc uintptr) **caller {
	return &c.callers[uint64(pc)*0x9e3779b97f4a7c15>>(64-callerBits)]
}

func (c *Chooser) callerAt(pc uintptr) *caller {
	first := c.bucket(pc)
	for known := *first; known != nil; known = known.next {
		if known.pc == pc {
			return known
		}
	}
	r := user
	if c.RoleAt != nil && !c.InLoggers && !c.InLibrary {
		r = c.RoleAt(pc)
	}
	added := &caller{pc: pc, isOpaque: r == opaque, isOnlyForIO: r == conduit}
	if r == user {
		added = c.newCaller(pc)
	}
	added.next = *first
	*first = added
	return added
}

func (c *Chooser) newCaller(pc uintptr) *caller {
	at := &caller{pc: pc}
	for _, f := range c.expand(pc) {
		isIn := func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) }
		if c.InLoggers && slices.ContainsFunc(loggers, isIn) {
			continue
		}
		if c.InLibrary && !at.isOnlyForIO && slices.ContainsFunc(concurrentLibrary, isIn) {
			at.library = &call{frame: f, isOfLibrary: true}
		}
		switch role := roleOf(f, stack.Frame.IsUser); {
		case role == conduit, c.TrustsOwnLibraries && slices.ContainsFunc(ownLibraries, isIn):
			at.isOnlyForIO = true
		case role == opaque:
			at.isOpaque = true
			return at
		case role == user:
			at.call = &call{frame: f}
			return at
		}
	}
	return at
}
