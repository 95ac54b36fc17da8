package wire

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/wire/ring"
)

// A Memory is shared between two processes, and has a ring for each direction. The zero Memory means that there is no shared
// memory.
type Memory struct {
	In, Out []byte // see ring.New; what is In on one side is Out on the other
	Free    func() // called when In and Out are no longer used
}

// A shared is a stream over shared memory. A socket next to it, the bell, wakes a sleeping side, and closes when the peer exits.
type shared struct {
	bell    net.Conn
	in, out *ring.Ring
	room    chan struct{} // tells a writer that the peer has read
	closed  context.Context
	wanted  chan<- struct{} // makes Serve read while a writer waits
	looks   bool            // the reader waits for a single answer or request, so it may spin
	soon    bool            // the last wait was short
	backoff backoff         // for the spins in look
}

// piece is how many bytes are written before the peer is notified, so that both sides copy concurrently.
const piece = 64 << 10

// try implements stream.
func (s *shared) try(b []byte) (int, error) { return s.put(b), nil }

// put writes as much of b as fits, and returns the number of bytes written.
func (s *shared) put(b []byte) (n int) {
	for n < len(b) {
		m, wake := s.out.Write(b[n:min(len(b), n+piece)])
		if wake {
			s.ring()
		}
		if m == 0 {
			break
		}
		n += m
	}
	return n
}

// ring wakes the peer. It ignores an error, and leaves that to the reader: the peer may already have read, answered, and closed
// the connection.
func (s *shared) ring() { s.bell.Write([]byte{0}) }

// write implements stream.
func (s *shared) write(ctx context.Context, bodies ...[]byte) (left [][]byte, err error) {
	for i, b := range bodies {
		for {
			if b = b[s.put(b):]; len(b) == 0 {
				break
			}
			wake(s.wanted)
			if !s.out.Full() {
				continue
			}
			select {
			case <-s.room:
			case <-ctx.Done():
				bodies[i] = b
				return clones(bodies[i:]), nil
			case <-s.closed.Done():
				return nil, net.ErrClosed
			}
		}
	}
	return nil, nil
}

// Read implements io.Reader.
func (s *shared) Read(b []byte) (int, error) {
	var begin time.Time // when the wait began
	for ended := error(nil); ; {
		n, wake, err := s.in.Read(b)
		if wake {
			s.ring()
		}
		if n > 0 && !begin.IsZero() {
			s.soon = time.Since(begin) < soon
		}
		switch {
		case err != nil:
			return n, fmt.Errorf("%w: %w", ErrProtocol, err)
		case n > 0:
			return n, nil
		case ended != nil:
			return 0, ended
		case begin.IsZero():
			begin = time.Now()
			s.look()
		case s.in.Sleep():
			ended = s.listen()
		}
	}
}

// mayLook sets whether the following reads wait for a single answer or request, and so may spin.
func (s *shared) mayLook(yes bool) {
	if s != nil {
		s.looks = yes
	}
}

// look spins instead of sleeping, if the last wait was short: waking a process takes longer than most calls. (Erlang's schedulers
// spin in the same way.)
func (s *shared) look() {
	if !s.looks || !s.soon || !spare || s.backoff.skip() || !looking.CompareAndSwap(false, true) {
		return
	}
	for n := 0; n < tries && s.in.Empty(); n++ {
	}
	looking.Store(false)
	s.backoff.record(!s.in.Empty())
}

// A backoff makes spinning rare while it does not pay. On a busy machine the peer often waits for the very CPU that is spinning,
// and then answers soon after the spin has failed.
type backoff struct {
	failures int // in a row
	left     int // spins to skip
}

const (
	// freeFailures is how many spins may fail in a row before any is skipped. On an idle machine, a few
	// do until both processes are awake.
	freeFailures = 8
	// maxBackoff keeps the cost of failed spins below that of the calls between them.
	maxBackoff = 32
)

// skip reports whether to leave out this spin.
func (b *backoff) skip() bool {
	if b.left == 0 {
		return false
	}
	b.left--
	return true
}

// record lengthens the backoff after a spin that failed, and ends it after one that succeeded.
func (b *backoff) record(succeeded bool) {
	if b.failures++; succeeded {
		b.failures = 0
	}
	b.left = min(4*max(b.failures-freeFailures, 0), maxBackoff)
}

// soon is the longest wait for which sleeping is not worthwhile.
const soon = 100 * time.Microsecond

// tries is the number of iterations of a spin, which take roughly the duration soon. It is a count because time may stand still,
// as in testing/synctest.
const tries = 1 << 16

// looking says whether a goroutine of this process is spinning. A second one would take the CPU from the processes that have to
// answer.
var looking atomic.Bool

// spare says whether this process has a CPU to spare for spinning.
var spare = runtime.NumCPU() > 1 && runtime.GOMAXPROCS(0) > 1

// listen sleeps until the peer has written or read something. It returns an error if that can no longer happen.
func (s *shared) listen() error {
	var b [16]byte
	n, err := s.bell.Read(b[:])
	if junk := bytes.Trim(b[:n], "\x00"); len(junk) > 0 {
		return fmt.Errorf("%w: %q received on a socket that carries only wakeups", ErrProtocol, junk)
	}
	if errors.Is(err, syscall.ECONNRESET) {
		err = io.EOF // the peer exited before it read the bell, which carries no data that the memory lacks
	}
	if err == nil || err == io.EOF {
		wake(s.room)
	}
	return err
}
