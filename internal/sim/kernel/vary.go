//go:build linux && (amd64 || arm64)

package kernel

import (
	"math/bits"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/unix"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file makes the unkind choices of package vary, for sockets and processes.

// shortened returns the part of a buffer that a read of TCP fills, as if the rest of the data were still on its way. What is
// written to a pipe or a Unix socket has no way to go.
func (t target) shortened(b []byte) []byte {
	isTCP := t.socket.IsInternet() && t.socket.Type == unix.SOCK_STREAM
	cuts := min(len(b), t.socket.Unread()) - 1
	if !isTCP || t.hasPeeked || cuts <= 0 {
		return b
	}
	if r, ok := t.process.kernel.Queue.VariesNow(vary.ShortRead); ok {
		// Each order of magnitude is as likely as the next, so that headers are cut too.
		limit := cuts >> r.IntN(bits.Len(uint(cuts)))
		return b[:1+r.IntN(limit)]
	}
	return b
}

// What Linux buffers in one direction by default, in bytes.
const (
	pipeCapacity   = 64 << 10
	tcpCapacity    = (16 + 128) << 10 // tcp_wmem and tcp_rmem, until they have grown
	socketCapacity = 208 << 10        // wmem_default and rmem_default, for all other sockets
)

// sizeBuffers gives new sockets a capacity, if the trial has small buffers.
func (k *Kernel) sizeBuffers(capacity int, sockets ...*netstack.Socket) {
	const send = 16 << 10
	if _, small := k.Queue.Varies(vary.SmallBuffer); !small {
		return
	}
	for _, s := range sockets { // these options are doubled: see socket(7)
		s.SetOption(netstack.Option{Level: unix.SOL_SOCKET, Name: unix.SO_SNDBUF}, send/2)
		s.SetOption(netstack.Option{Level: unix.SOL_SOCKET, Name: unix.SO_RCVBUF}, (capacity-send)/2)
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
