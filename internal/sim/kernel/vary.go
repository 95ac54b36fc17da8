//go:build linux && amd64

package kernel

import (
	"math/bits"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file makes the unkind choices of package vary, for sockets and processes.

// shortened returns the part of a buffer that a read fills, as if the rest of the data were still on its way.
func (t target) shortened(b []byte) []byte {
	if t.socket.Type != unix.SOCK_STREAM || t.readsAll {
		return b
	}
	unit := 1
	if t.socket.Family == unix.AF_UNIX {
		unit = pipeBuf
	}
	cuts := (min(len(b), t.socket.Unread()) - 1) / unit
	if cuts <= 0 {
		return b
	}
	if r, ok := t.process.kernel.Queue.VariesNow(vary.ShortRead); ok {
		// Each order of magnitude is as likely as the next, so that headers are cut too.
		limit := cuts >> r.IntN(bits.Len(uint(cuts)))
		return b[:unit*(1+r.IntN(limit))]
	}
	return b
}

// pipeBuf is the size up to which a write to a pipe is atomic, in bytes.
const pipeBuf = 4096

// The default sizes in tcp_wmem and tcp_rmem, in bytes.
const smallSendBuffer, smallReceiveBuffer = 16 << 10, 128 << 10

// sizeBuffers sets the buffers of new sockets.
func (k *Kernel) sizeBuffers(sockets ...*netstack.Socket) {
	_, small := k.Queue.Varies(vary.SmallBuffer)
	for _, s := range sockets {
		if small && s.Type == unix.SOCK_STREAM { // these options are doubled: see socket(7)
			s.SetOption(netstack.Option{Level: unix.SOL_SOCKET, Name: unix.SO_SNDBUF}, smallSendBuffer/2)
			s.SetOption(netstack.Option{Level: unix.SOL_SOCKET, Name: unix.SO_RCVBUF}, smallReceiveBuffer/2)
		}
	}
}

// isInterrupted draws whether a signal arrives just as a wait begins.
func (k *Kernel) isInterrupted() bool {
	_, ok := k.Queue.VariesNow(vary.Interrupt)
	return ok
}

// ExecTime draws how long it takes to start a process. It is never 0, so a loop of restarts cannot stop the clock.
func (k *Kernel) ExecTime() time.Duration {
	const usual = 2 * time.Millisecond
	if r, ok := k.Queue.VariesNow(vary.SlowStart); ok {
		return sched.Magnitude(r, usual, 50*time.Millisecond)
	}
	return usual
}
