package wire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/clock/realtime"
)

// A reader takes frames off the stream. Reading is a role that one goroutine holds at a time. A caller that waits for an answer
// and finds the role free takes it, and reads for all other callers too. A goroutine that has answered a request reads the next
// one. So a frame directly wakes the goroutine that it is for, instead of first waking a dedicated reader. Wakeups are most of
// the cost of a call. (The role passes on as in Leader/Followers, Schmidt et al., 2000.)
//
// Serve reads while no other goroutine does: while no call is waiting, and when the reading caller has its own answer and others
// still wait. It takes over from a goroutine that has been reading for a while, since a reading goroutine does not notice that
// its context has ended. It also reads when many frames arrive at a time.
type reader struct {
	conn   *Conn
	memory *shared // what br reads from, if that is shared memory; otherwise nil
	br     *bufio.Reader
	in     incoming      // the frame that is being read: a reader may be interrupted anywhere
	role   chan struct{} // has a token while no goroutine is reading
	wanted chan struct{} // tells Serve that callers are waiting, and no goroutine is reading

	waiting atomic.Int64  // the number of this side's requests that have no answer yet
	turns   atomic.Uint64 // counts the frames that were read, and the times that a goroutine other than Serve began to read
	slow    atomic.Bool   // the last request took long

	mu     sync.Mutex // guards the stream's read deadline, which interrupts the reader
	ending bool       // the read deadline is the connection's final one: see end
}

// An incoming is a frame that may have arrived only in part.
type incoming struct {
	kind byte // 0: the header has not arrived yet
	id   uint64
	size int
	body []byte // the part of the body that has arrived
}

// restTime is how long Serve leaves reading to other goroutines if none of them starts to read, or if one of them waits for long.
// A request that arrives while an earlier one is being served may wait this long.
const restTime = time.Millisecond

// loneFrames is how many frames in a row, each the only one that was awaited or in progress, show that calls come one at a time.
// Concurrent calls are better served by one goroutine that reads for all. So are requests over a network, where the next request
// takes about as long to arrive as Serve rests.
const loneFrames = 4

// quick is the longest that a request may take if other requests are to wait for it.
const quick = restTime / 10

func (r *reader) init(c *Conn, from io.Reader) {
	r.conn, r.role, r.wanted = c, make(chan struct{}, 1), make(chan struct{}, 1)
	size := 64 << 10
	if r.memory, _ = from.(*shared); r.memory != nil {
		size = 4 << 10 // reading from shared memory costs no system call
	}
	r.br = bufio.NewReaderSize(from, size)
}

// serve reads, or lets other goroutines read, until the stream ends. It begins with the role. If it returns errInterrupted, it
// keeps the role and may be called again.
func (r *reader) serve() error {
	for {
		lone, last := 0, (*request)(nil)
		err := r.read(func(q *request) bool {
			if lone++; r.waiting.Load() > 0 || r.conn.asked.Load() > 1 || r.slow.Load() || q != nil && r.memory == nil {
				lone = 0
			}
			if lone == loneFrames {
				last = q
				return true
			}
			if q != nil {
				go r.conn.serveAll(q)
			}
			return false
		})
		if err == errInterrupted {
			return err
		}
		r.release()
		if err != nil {
			return err
		}
		if last != nil {
			go r.conn.serveAll(last) // that goroutine will read the next request
		}
		if !r.rest() {
			return r.conn.Err()
		}
	}
}

// rest leaves reading to other goroutines. It returns true once it has the role again, or false if the connection has ended.
func (r *reader) rest() bool {
	timer := time.NewTimer(realtime.Local(restTime))
	defer timer.Stop()
	for turns := r.turns.Load(); ; timer.Reset(realtime.Local(restTime)) {
		select {
		case <-r.wanted:
			select {
			case <-r.role:
				return true
			default: // another goroutine has taken the role, and reads for all
			}
		case <-timer.C:
			if now := r.turns.Load(); now != turns { // calls are following each other
				turns = now
				continue
			}
			r.deadline(past) // interrupts the goroutine that is reading
			select {
			case <-r.role:
				r.deadline(never)
				return true
			case <-r.conn.closed.Done():
				return false
			}
		case <-r.conn.closed.Done():
			return false
		}
	}
}

// lead reads until an answer has arrived, unless another goroutine is reading.
func (r *reader) lead(answer <-chan reply) {
	select {
	case <-r.role:
	default:
		return
	}
	defer r.release()
	if len(answer) > 0 { // the answer has just arrived
		return
	}
	r.readFor(func(q *request) bool {
		if q != nil {
			go r.conn.serveAll(q)
		}
		return len(answer) > 0
	})
}

// request reads one frame for this goroutine, which has answered a request. It returns nil if the frame is not a request, or if
// another goroutine is reading.
func (r *reader) request() (next *request) {
	select {
	case <-r.role:
	default:
		return nil
	}
	if !stack.IsLockedToThread() { // or the next handler would inherit the lock
		r.readFor(func(q *request) bool {
			next = q
			return true
		})
	}
	r.release()
	if next == nil {
		wake(r.wanted)
	}
	return next
}

// readFor reads for a goroutine that waits for a single answer or request.
func (r *reader) readFor(enough func(*request) bool) {
	r.turns.Add(1)
	r.memory.mayLook(true)
	if err := r.read(enough); err != nil && err != errInterrupted {
		r.conn.shut(err)
	}
	r.memory.mayLook(false)
}

// release gives up the role. A caller that found the role taken a moment ago is now waiting, so Serve is woken for it.
func (r *reader) release() {
	r.role <- struct{}{}
	if r.waiting.Load() > 0 {
		wake(r.wanted)
	}
}

// wake signals a channel without blocking, so that a goroutine that waits on it, or is about to, checks again.
func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// errInterrupted means that a reader has stopped before the end of the stream.
var errInterrupted = errors.New("interrupted")

// end leaves the reader some time to find the end of the stream by itself.
func (r *reader) end(after time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ending = true
	r.conn.rw.SetReadDeadline(time.Now().Add(realtime.Local(after)))
}

func (r *reader) deadline(t time.Time) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ending {
		return nil
	}
	return r.conn.rw.SetReadDeadline(t)
}

// failed translates an error of the stream for the reading goroutine.
func (r *reader) failed(err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if errors.Is(err, os.ErrDeadlineExceeded) && !r.ending {
		return errInterrupted
	}
	if err == io.EOF && r.in.kind != 0 {
		return io.ErrUnexpectedEOF
	}
	return err
}

// read reads frames and dispatches them until enough returns true. It calls enough after each answer, with nil, and after each
// request, with that request.
func (r *reader) read(enough func(*request) bool) error {
	for {
		if err := r.next(); err != nil {
			return err
		}
		r.turns.Add(1)
		f := r.in
		r.in = incoming{}
		q, err := r.conn.take(f)
		if err != nil {
			return err
		}
		if f.kind != kindCancel && f.kind != kindNotice && enough(q) {
			return nil
		}
	}
}

// next reads the rest of the current frame.
func (r *reader) next() error {
	in := &r.in
	if in.kind == 0 {
		head, err := r.br.Peek(headerSize)
		if err != nil {
			if err == io.EOF && len(head) > 0 {
				err = io.ErrUnexpectedEOF
			}
			return r.failed(err)
		}
		size := int64(binary.BigEndian.Uint32(head)) - (headerSize - 4)
		if size < 0 || size > r.conn.most {
			return fmt.Errorf("%w: a frame declares %d bytes, and the limit is %d", ErrProtocol, size, r.conn.most)
		}
		if head[4] == 0 {
			return fmt.Errorf("%w: one of unknown kind 0", ErrProtocol)
		}
		*in = incoming{kind: head[4], id: binary.BigEndian.Uint64(head[5:]), size: int(size), body: make([]byte, 0, min(size, trustedBody))}
		r.br.Discard(headerSize)
	}
	for len(in.body) < in.size {
		if len(in.body) == cap(in.body) { // grow only by as much as the peer has actually sent
			in.body = append(make([]byte, 0, min(in.size, 2*len(in.body))), in.body...)
		}
		n, err := r.br.Read(in.body[len(in.body):cap(in.body)])
		in.body = in.body[:len(in.body)+n]
		if err != nil {
			return r.failed(err)
		}
	}
	return nil
}
