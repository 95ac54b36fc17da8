package yield

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
)

// This file finds the user's call that an operation belongs to.

// A role is what a function means for the operations below it.
type role int

const (
	// A primitive is a part of the operation.
	primitive role = iota
	// A conduit passes on its caller's I/O. Its own locks and maps are presumed correct.
	conduit
	// Nothing yields below an opaque function. It belongs to dist, which is not under test; or to a logger, so that a new log
	// line changes no run; or to a package whose locks all processes share, which a kill would then leave locked.
	opaque
	user
)

// roles has prefixes of function names. The first match counts.
var roles = []struct {
	role     role
	prefixes []string
}{
	{opaque, []string{
		"sync.(*Pool).pin", "golang.org/x/sys/unix.(*mmapper)", "golang.org/x/sys/unix.(*mremapMmapper)", // shared locks
		"github.com/anishathalye/porcupine.", // dist's checker, which starts goroutines
	}},
	{primitive, []string{
		"runtime.sim", "runtime.chan", "runtime.closechan", "runtime.select", "runtime.newproc", "runtime.map", "runtime.deferreturn",
		"internal/runtime/maps.", "sync.", "context.", "io.(*pipe)", "io.(*Pipe",
		"time.Sleep", "time.After", "time.NewT", "time.Tick", "time.when", "time.(*Timer)", "time.(*Ticker)",
		hookPackage + ".Site", hookPackage + ".After",
	}},
	{opaque, []string{hookPackage}},
	{conduit, []string{
		"syscall.", "internal/poll.", "internal/syscall/", "os.", "net.", "net/", "io.", "io/", "path/filepath.",
		"bufio.", "bytes.", "strings.", "fmt.", "encoding/", "crypto/tls.",
		"golang.org/x/sys/", "github.com/gofrs/flock.", "github.com/pelletier/go-toml/", // dist uses these too
	}},
}

// hookPackage is what instrumented code calls.
const hookPackage = "distkit/preempt/hook"

func roleOf(f stack.Frame) role {
	for _, r := range roles {
		if slices.ContainsFunc(r.prefixes, func(prefix string) bool { return strings.HasPrefix(f.Function, prefix) }) {
			return r.role
		}
	}
	if f.IsStandard() || !f.IsUser() {
		return opaque
	}
	return user
}

// A call is what the frames at one return address amount to.
type call struct {
	pc          uintptr
	role        role        // of the first frame that is opaque or the user's; primitive if there is none
	frame       stack.Frame // that frame
	isOnlyForIO bool        // a conduit comes before it
	sites       []*site
}

// userCall returns the call in the user's code that has led to an offer, or nil.
func (c *Chooser) userCall(o *Offer) *call {
	for _, pc := range o.Callers {
		switch caller := c.callAt(pc); {
		case caller.role == opaque, caller.isOnlyForIO && !o.IsIO:
			return nil
		case caller.role == user:
			return caller
		}
	}
	return nil
}

func (c *Chooser) callAt(pc uintptr) *call {
	recent := &c.recent[pc%uintptr(len(c.recent))]
	if *recent == nil || (*recent).pc != pc {
		if c.calls[pc] == nil {
			c.calls[pc] = newCall(pc, c.expand(pc))
		}
		*recent = c.calls[pc]
	}
	return *recent
}

func newCall(pc uintptr, frames []stack.Frame) *call {
	c := &call{pc: pc}
	for _, f := range frames {
		switch r := roleOf(f); r {
		case conduit:
			c.isOnlyForIO = true
		case opaque, user:
			c.role, c.frame = r, f
			return c
		}
	}
	return c
}
