//go:build linux && (amd64 || arm64)

package kernel

import (
	"math/bits"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/kernel/unix"
)

// This file makes the unkind choices of package vary, for sockets and processes.

// shortened returns the part of a buffer that a read of TCP fills, as if the rest of the data were still on its way. What is
// written to a pipe or a Unix socket has no way to go.
func (t target) shortened(b []byte) []byte {
	cuts := min(len(b), t.socket.Unread()) - 1
	if t.socket.Protocol() != unix.IPPROTO_TCP || t.knowsInput || cuts <= 0 {
		return b
	}
	r, ok := t.process.kernel.Queue.VariesNow(vary.ShortRead)
	if !ok {
		return b
	}
	// epoll(7) lets a program take a short read for the end of the input, so the arrival of the rest is another edge.
	t.socket.Readable.Broadcast()
	// Each order of magnitude is as likely as the next, so that headers are cut too.
	limit := cuts >> r.IntN(bits.Len(uint(cuts)))
	return b[:min(t.socket.EndOfWholeWrite(1+r.IntN(limit)), len(b))]
}

// sizeBuffers gives a new socket of TCP or UDP the buffers that it has at first on Linux, if the trial has small buffers.
func (k *Kernel) sizeBuffers(s *netstack.Socket) {
	if _, small := k.Queue.Varies(vary.SmallBuffer); !small || !s.IsInternet() {
		return
	}
	send, receive := netstack.DefaultBuffer, netstack.DefaultBuffer
	if s.Type == unix.SOCK_STREAM {
		send, receive = 16<<10, 128<<10 // tcp_wmem and tcp_rmem
	}
	// These options are doubled: see socket(7).
	s.SetOption(option(unix.SOL_SOCKET, unix.SO_SNDBUF), send/2)
	s.SetOption(option(unix.SOL_SOCKET, unix.SO_RCVBUF), receive/2)
	s.LetBufferGrow()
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
