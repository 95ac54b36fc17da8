//go:build linux && (amd64 || arm64)

package machine

import (
	"fmt"
	"syscall"

	"github.com/distkit/dist/internal/sim/kernel"
)

// This file joins the runtime's lives to those of the kernel. A life is one run of an embedded node.

// lives has them by the runtime's numbers. The test has the number 0.
var lives = []*life{nil}

// A life implements kernel.LifeBody.
type life struct {
	*body
	storage *storage
}

// Embed starts a life in the test's process, which is the caller. It has no goroutine until [GoAs].
func Embed(h *kernel.Host, c kernel.Command) (*kernel.Process, error) {
	defer enter()()
	Kernel.Net.Sends = noteSend
	return Test.Embed(h, c, func(p *kernel.Process) kernel.LifeBody {
		l := &life{&body{process: p}, storageOf(h)}
		if l.handle = newLife(bodyOf(Test).handle, h.Net.Name, l.body); l.handle == nil {
			Refuse(fmt.Sprintf("unsupported: embedded nodes have started more than the limit of %d times in one trial", len(lives)-1))
		}
		lives = append(lives, l)
		return l
	})
}

// GoAs starts a goroutine of a life.
func GoAs(p *kernel.Process, f func()) { goAs(bodyOf(p).handle, f) }

// ActAsTest has the calling goroutine act as the test, until it calls restore.
func ActAsTest() (restore func()) {
	saved := actAsTest()
	return func() { restoreActor(saved) }
}

// Visit says that the calling goroutine of a life is about to run a closure of the test's, which may call into other nodes too.
func Visit() { visit() }

// The handlers of signals, the clock and the random numbers are those of the test's process.

func (l *life) Signal(s syscall.Signal) bool { return s == syscall.SIGCONT }
func (l *life) SetClock(kernel.Clock)        {}
func (l *life) SetSeed(uint64)               {}

func (l *life) IsClosing() bool { return isClosing(l.handle) }

// actingBody returns the body of the life that the calling goroutine acts as, or else b.
func (b *body) actingBody() *body {
	if number, _, _ := actorOfCaller(); number != 0 {
		return lives[number].body
	}
	return b
}
