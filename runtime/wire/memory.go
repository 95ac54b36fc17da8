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

	"github.com/distkit/dist/runtime/wire/ring"
)

// A Memory is what two processes have in common: a ring for each direction. Its zero value is none.
type Memory struct {
	In, Out []byte // see ring.New; what is In on one side is Out on the other
	Free    func() // is called when nobody uses them any more
}

// A shared stream is memory, beside a socket that wakes whoever sleeps, and that ends with the peer.
type shared struct {
	bell    net.Conn
	in, out *ring.Ring
	room    chan struct{} // tells a writer that the peer has read
	closed  context.Context
	wanted  chan<- struct{} // has Serve read, while a writer waits
	looks   bool            // it is a single answer or request that is read for
	soon    bool            // the last one came soon
	backoff backoff         // of look
}

// piece is how much is written before the peer is told, in bytes, so that both sides copy at a time.
const piece = 64 << 10

// try implements stream.
func (s *shared) try(b []byte) (int, error) { return s.put(b), nil }

// put writes what there is room for, and returns how much that was.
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

// ring wakes the peer. That this fails is for the reader to notice: the peer may have read, and answered,
// and ended the connection before.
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
	var begin time.Time // of waiting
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

// mayLook says whether it is for a single answer or request that is read from now on.
func (s *shared) mayLook(yes bool) {
	if s != nil {
		s.looks = yes
	}
}

// look waits without sleeping, if the last wait was over soon: to wake a process takes longer than most
// calls. (Erlang's schedulers look for work for a while likewise.)
func (s *shared) look() {
	if !s.looks || !s.soon || !spare || s.backoff.skip() || !looking.CompareAndSwap(false, true) {
		return
	}
	for n := 0; n < tries && s.in.Empty(); n++ {
	}
	looking.Store(false)
	s.backoff.record(!s.in.Empty())
}

// A backoff makes spinning rare while it does not pay. On a busy machine the peer often waits for the
// very processor that spins, and then answers soon after the spin has failed.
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

// soon is how long a wait takes at most before which it is not worth while to sleep.
const soon = 100 * time.Microsecond

// tries is how often one looks: for about as long. It is no time, since there may be none that passes, see
// testing/synctest.
const tries = 1 << 16

// looking is whether somebody in this process does. A second one would take the processor from those
// who are to answer.
var looking atomic.Bool

// spare is whether this process has a processor for that.
var spare = runtime.NumCPU() > 1 && runtime.GOMAXPROCS(0) > 1

// listen sleeps until the peer has written or read something, and returns why that will not
// happen any more.
func (s *shared) listen() error {
	var b [16]byte
	n, err := s.bell.Read(b[:])
	if junk := bytes.Trim(b[:n], "\x00"); len(junk) > 0 {
		return fmt.Errorf("%w: %q, where the other side only wakes this one", ErrProtocol, junk)
	}
	if errors.Is(err, syscall.ECONNRESET) {
		err = io.EOF // the peer has ended before it looked at the bell, which says nothing that memory does not
	}
	if err == nil || err == io.EOF {
		wake(s.room)
	}
	return err
}
