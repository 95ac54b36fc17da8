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

	"github.com/distkit/dist/internal/clock/realtime"
	"github.com/distkit/dist/internal/stack"
)

// A reader takes frames off the stream. To read is a role that one goroutine has at a time:
// whoever waits for an answer and finds that nobody reads does it, for all others too, and whoever has
// answered a request reads the next one. So a frame wakes the goroutine that it is for, and not first
// a reader that then wakes that goroutine. To wake somebody is most of what a call costs. (The role
// passes on as in Leader/Followers, Schmidt et al., 2000.)
//
// Serve reads while nobody else does: while there is nothing to wait for, when a caller's own answer
// has come and others wait, and instead of somebody who has read for a while, since who reads does
// not notice the end of a context. It also reads where much comes at a time.
type reader struct {
	conn   *Conn
	memory *shared // what br reads, if it is that
	br     *bufio.Reader
	in     incoming      // the frame that is being read: a reader may be interrupted anywhere
	role   chan struct{} // has a token while nobody reads
	wanted chan struct{} // tells Serve that others wait, and nobody reads

	waiting atomic.Int64  // requests of ours that have no answer yet
	turns   atomic.Uint64 // frames that were read, and others than Serve that began to read
	slow    atomic.Bool   // the last request took long

	mu     sync.Mutex // the stream's read deadline, which interrupts
	ending bool       // it is the connection's last: see end
}

// An incoming frame may have come in part.
type incoming struct {
	kind byte // 0: its head has not come yet
	id   uint64
	size int
	body []byte // what has come of it
}

// restTime is how long Serve leaves reading to others when none has come since, or when one of them
// waits for long. For so long, a request may wait that comes while an earlier one is being served.
const restTime = time.Millisecond

// loneFrames is how many in a row, each of them all that there was to wait for or to do, show that
// calls come one at a time. Several at a time are better served by one who reads for all, and so are
// requests over a network: the next one takes about as long as Serve rests.
const loneFrames = 4

// quick is how long a request takes at most that others may wait for.
const quick = restTime / 10

func (r *reader) init(c *Conn, from io.Reader) {
	r.conn, r.role, r.wanted = c, make(chan struct{}, 1), make(chan struct{}, 1)
	size := 64 << 10
	if r.memory, _ = from.(*shared); r.memory != nil {
		size = 4 << 10 // to read from there costs no system call
	}
	r.br = bufio.NewReaderSize(from, size)
}

// serve reads, or has others read, until the stream ends. It begins with the role, and keeps it if it
// returns errInterrupted: it may be called again then.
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
			go r.conn.serveAll(last) // who is going to read the next one
		}
		if !r.rest() {
			return r.conn.Err()
		}
	}
}

// rest leaves reading to others. It returns with the role, or false if the connection has ended.
func (r *reader) rest() bool {
	timer := time.NewTimer(realtime.Local(restTime))
	defer timer.Stop()
	for turns := r.turns.Load(); ; timer.Reset(realtime.Local(restTime)) {
		select {
		case <-r.wanted:
			select {
			case <-r.role:
				return true
			default: // somebody has come, and reads for all
			}
		case <-timer.C:
			if now := r.turns.Load(); now != turns { // one call follows the other
				turns = now
				continue
			}
			r.deadline(past) // for who reads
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

// lead reads until an answer is there, unless somebody else reads.
func (r *reader) lead(answer <-chan reply) {
	select {
	case <-r.role:
	default:
		return
	}
	defer r.release()
	if len(answer) > 0 { // it has come just before
		return
	}
	r.readFor(func(q *request) bool {
		if q != nil {
			go r.conn.serveAll(q)
		}
		return len(answer) > 0
	})
}

// request reads one frame for this goroutine, which has answered a request. It returns nil if that is
// not another request, or if somebody else reads.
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

// readFor reads for somebody who waits for one thing.
func (r *reader) readFor(enough func(*request) bool) {
	r.turns.Add(1)
	r.memory.mayLook(true)
	if err := r.read(enough); err != nil && err != errInterrupted {
		r.conn.shut(err)
	}
	r.memory.mayLook(false)
}

// release gives the role away. Who has found it taken a moment ago waits now.
func (r *reader) release() {
	r.role <- struct{}{}
	if r.waiting.Load() > 0 {
		wake(r.wanted)
	}
}

// wake tells who waits for a channel, or is about to, to look again.
func wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// errInterrupted is why somebody has stopped reading before the end of the stream.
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

// failed is what an error of the stream means to who reads.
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

// read reads frames, and hands them to whom they concern, until there are enough after an answer, or
// after a request, which enough gets.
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

// next reads what there is not yet of a frame.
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
			return fmt.Errorf("%w: one of %d bytes announced, at most %d", ErrProtocol, size, r.conn.most)
		}
		if head[4] == 0 {
			return fmt.Errorf("%w: one of unknown kind 0", ErrProtocol)
		}
		*in = incoming{kind: head[4], id: binary.BigEndian.Uint64(head[5:]), size: int(size), body: make([]byte, 0, min(size, trustedBody))}
		r.br.Discard(headerSize)
	}
	for len(in.body) < in.size {
		if len(in.body) == cap(in.body) { // as much again as the peer has kept its word for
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
