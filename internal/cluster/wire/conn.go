package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/wire/ring"
	"github.com/distkit/dist/internal/fault/clock/realtime"
	"github.com/distkit/dist/internal/sys/standby"
)

// MaxFrame is the largest frame either side sends or accepts, in bytes. A peer
// that announces more is cut off: the stream cannot be trusted any longer.
const MaxFrame = 1 << 30

const (
	headerSize = 4 + 1 + 8
	maxMethod  = 1 << 12
	// What is copied behind the header to go out in one write.
	smallBody = 16 << 10
	// What is allocated on a peer's word alone; more is allocated as it arrives.
	trustedBody = 4 << 20
	// How many requests of the peer may be unanswered. Each costs a goroutine,
	// also where the answer is there and the peer does not read it.
	maxRequests = 1 << 20
)

const (
	kindRequest = 1 + iota
	kindResponse
	kindFailure
	kindCancel
	kindNotice
)

// ErrClosed is returned by calls on a connection that has ended, by either
// side. The cause, where there is one, is wrapped beside it.
var ErrClosed = errors.New("control channel closed")

// ErrProtocol is why a connection has ended whose other side sent something that
// is no frame.
var ErrProtocol = errors.New("not a frame")

// A Handler answers one request. Its context ends with the request: when the
// caller gives up, its deadline passes or the connection ends. body is the
// handler's to keep; the goroutine may have answered another request before. An
// error crosses as its text; see RemoteError.
type Handler func(ctx context.Context, method string, body []byte) ([]byte, error)

// A Listener hears what the peer tells, before anything that the peer sends afterwards. Nothing is read
// meanwhile.
type Listener func(method string, body []byte)

// A Conn is one end of a control channel. It is safe for concurrent use.
type Conn struct {
	rw      net.Conn
	free    func() // frees the memory of the stream; nil: it has none
	handler Handler
	hears   Listener // nil: the peer has nothing to tell
	write   writer
	read    reader
	most    int64 // bytes in a frame's body that comes in
	crowd   int64 // requests that may be unanswered

	nextID  atomic.Uint64
	asking  atomic.Int64 // our requests that are not answered yet
	asked   atomic.Int64 // the peer's
	last    atomic.Bool  // see Finish
	mu      sync.Mutex
	pending map[uint64]chan reply              // requests we sent
	serving map[uint64]context.CancelCauseFunc // requests we answer

	closed context.Context // ends with the connection
	close  context.CancelCauseFunc
}

type reply struct {
	kind byte
	body []byte
}

// New makes a Conn of a stream. Nothing is read until Serve runs.
func New(rw net.Conn, h Handler) *Conn { return NewShared(rw, Memory{}, h) }

// NewShared makes a Conn of memory that both sides have, beside a stream that tells when something
// is there. Both have to, or none. Without memory it is New.
func NewShared(rw net.Conn, m Memory, h Handler) *Conn {
	c := &Conn{
		rw: rw, handler: h, most: MaxFrame, crowd: maxRequests,
		pending: make(map[uint64]chan reply),
		serving: make(map[uint64]context.CancelCauseFunc),
	}
	c.closed, c.close = context.WithCancelCause(context.Background())
	c.write = writer{conn: c, lock: make(chan struct{}, 1)}
	if m.In == nil {
		c.write.to = newPlain(rw)
		c.read.init(c, rw)
		return c
	}
	s := &shared{bell: rw, in: ring.New(m.In), out: ring.New(m.Out), room: make(chan struct{}, 1), closed: c.closed}
	c.write.to, c.free = s, m.Free
	c.read.init(c, s)
	s.wanted = c.read.wanted
	return c
}

// Limit sets the largest frame that is accepted, in bytes, and how many requests
// may be unanswered at a time, where the peer never has reason to send what it
// may by default. It is to be called before Serve.
func (c *Conn) Limit(frame, requests int) {
	c.most, c.crowd = int64(min(frame, MaxFrame)), int64(min(requests, maxRequests))
}

// Hear sets who hears what the peer tells. It is to be called before Serve.
func (c *Conn) Hear(l Listener) { c.hears = l }

// Serve reads frames until the stream ends and returns why it did; io.EOF is
// the peer's orderly end. Requests that come at a time are answered at a time.
func (c *Conn) Serve() error {
	err := c.read.serve()
	if err == errInterrupted { // by a deadline of the stream's owner
		c.read.release()
	}
	return c.end(err)
}

// Start is Serve in the background. In a test process, it needs no goroutine while no test has a cluster.
func (c *Conn) Start() {
	file, ok := c.rw.(syscall.Conn)
	if !ok {
		go c.Serve()
		return
	}
	standby.Read(file, c.read.deadline, func() error {
		if err := c.read.serve(); err != errInterrupted {
			c.end(err)
			return nil
		}
		return os.ErrDeadlineExceeded
	}, func(error) {})
}

// end follows the last read.
func (c *Conn) end(cause error) error {
	c.shut(cause)
	if c.free != nil {
		c.write.lock <- struct{}{}
		c.write.over = true
		<-c.write.lock
		<-c.read.role // for good
		c.free()
	}
	return c.Err()
}

// Close ends the connection. Calls in progress return ErrClosed, handlers'
// contexts end.
func (c *Conn) Close() error {
	c.shut(net.ErrClosed)
	return nil
}

// Finish, called by a handler, has the connection end as soon as that and all
// other requests of the peer are answered, and not only when the peer has read
// the answers and closes it.
func (c *Conn) Finish() { c.last.Store(true) }

// Done is closed when the connection has ended.
func (c *Conn) Done() <-chan struct{} { return c.closed.Done() }

// Err is why the connection has ended, in the words of Serve; nil if it has not.
func (c *Conn) Err() error { return context.Cause(c.closed) }

func (c *Conn) shut(cause error) {
	c.close(cause)
	c.rw.Close()
}

func (c *Conn) closedError() error {
	if cause := context.Cause(c.closed); cause != nil && cause != io.EOF && !errors.Is(cause, net.ErrClosed) {
		return fmt.Errorf("%w: %w", ErrClosed, cause)
	}
	return ErrClosed
}

// Call sends a request and waits for its answer. It returns the handler's
// result; a *RemoteError or *PanicError if the handler failed; an error that
// wraps ErrClosed if the connection ended; or ctx's error as soon as ctx ends,
// which also ends the handler's context.
func (c *Conn) Call(ctx context.Context, method string, body []byte) ([]byte, error) {
	return c.CallLate(ctx, method, body, 0)
}

// Ask is [Conn.Call] with values: it encodes a request and decodes the answer.
func Ask[Out, In any](ctx context.Context, c *Conn, method string, in In) (Out, error) {
	var none Out
	b, err := Marshal(in)
	if err != nil {
		return none, err
	}
	if b, err = c.Call(ctx, method, b); err != nil {
		return none, err
	}
	return Unmarshal[Out](b)
}

// CallLate is Call where the handler may have something to say of a deadline that
// it runs into: who waits hears it if it comes no later than that.
func (c *Conn) CallLate(ctx context.Context, method string, body []byte, late time.Duration) ([]byte, error) {
	if len(method) > maxMethod {
		return nil, fmt.Errorf("method name of %d bytes: at most %d", len(method), maxMethod)
	}
	if len(body) > MaxFrame-headerSize-10-maxMethod {
		return nil, fmt.Errorf("argument of %d bytes: at most %d cross the control channel", len(body), MaxFrame-headerSize-10-maxMethod)
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	var timeout uint64
	if deadline, ok := ctx.Deadline(); ok {
		timeout = uint64(max(realtime.Until(deadline), 1))
	}
	id := c.nextID.Add(1)
	answer := make(chan reply, 1)
	c.mu.Lock()
	c.pending[id] = answer
	c.mu.Unlock()
	c.read.waiting.Add(1)
	c.asking.Add(1)
	defer c.asking.Add(-1)

	if err := c.write.frame(ctx, requestHead(kindRequest, id, timeout, method, len(body)), body, nil); err != nil {
		c.forget(id)
		return nil, err
	}

	c.read.lead(answer)
	select {
	case r := <-answer:
		return c.answer(ctx, r)
	case <-ctx.Done():
		if late > 0 && ctx.Err() == context.DeadlineExceeded {
			select {
			case r := <-answer:
				return c.answer(ctx, r)
			case <-time.After(late):
			case <-c.closed.Done():
			}
		}
		c.forget(id)
		c.cancel(id)
		return nil, ctx.Err()
	case <-c.closed.Done():
		c.forget(id)
		// The answer may have come just before the end.
		select {
		case r := <-answer:
			return c.answer(ctx, r)
		default:
			return nil, c.closedError()
		}
	}
}

// Tell sends what needs no answer. Unlike Call it does not need Serve to run.
func (c *Conn) Tell(method string, body []byte) error {
	return c.write.frame(c.closed, requestHead(kindNotice, 0, 0, method, len(body)), body, nil)
}

// TellFirst is Tell, at the beginning of what is sent next: a peer that sleeps is not woken for it.
func (c *Conn) TellFirst(ctx context.Context, method string, body []byte) error {
	return c.write.precede(ctx, append(requestHead(kindNotice, 0, 0, method, len(body)), body...))
}

func requestHead(kind byte, id, timeout uint64, method string, size int) []byte {
	head := make([]byte, headerSize+10, headerSize+10+len(method)+min(size, smallBody))
	putHeader(head, kind, id, 10+len(method)+size)
	binary.BigEndian.PutUint64(head[headerSize:], timeout)
	binary.BigEndian.PutUint16(head[headerSize+8:], uint16(len(method)))
	return append(head, method...)
}

func (c *Conn) answer(ctx context.Context, r reply) ([]byte, error) {
	if r.kind == kindResponse {
		return r.body, nil
	}
	err := decodeFailure(r.body)
	// The deadline travels with the request, so the far side may notice first;
	// to the caller it is the same event, unless there is more to say of it.
	if over := ended(ctx); over != nil {
		if err.Error() == over.Error() {
			return nil, over
		}
		if over == context.DeadlineExceeded && !errors.Is(err, over) { // a time-out that has followed, perhaps
			return nil, fmt.Errorf("%w: %w", over, err)
		}
	}
	return nil, err
}

// ended is ctx.Err as of now: a context notices its deadline a moment after the
// deadline, and the far side's may have been first.
func ended(ctx context.Context) error {
	if deadline, ok := ctx.Deadline(); ok && ctx.Err() == nil && !time.Now().Before(deadline) {
		return context.DeadlineExceeded
	}
	return ctx.Err()
}

func (c *Conn) forget(id uint64) { c.waits(id) }

// waits returns where an answer is waited for, which it is no more; nil if nobody does.
func (c *Conn) waits(id uint64) chan reply {
	c.mu.Lock()
	defer c.mu.Unlock()
	answer := c.pending[id]
	if answer != nil {
		delete(c.pending, id)
		c.read.waiting.Add(-1)
	}
	return answer
}

// cancel tells the far side that nobody waits for id any more. It never blocks
// its caller, whose context has ended already.
func (c *Conn) cancel(id uint64) {
	head := make([]byte, headerSize)
	putHeader(head, kindCancel, id, 0)
	go c.write.frame(c.closed, head, nil, nil)
}

func putHeader(b []byte, kind byte, id uint64, rest int) {
	binary.BigEndian.PutUint32(b, uint32(headerSize-4+rest))
	b[4] = kind
	binary.BigEndian.PutUint64(b[5:], id)
}

// take hands a frame to whom it concerns, and returns it if it is a request.
func (c *Conn) take(f incoming) (*request, error) {
	switch f.kind {
	case kindRequest:
		return c.request(f.id, f.body)
	case kindResponse, kindFailure:
		if answer := c.waits(f.id); answer != nil { // nil: the caller has given up
			answer <- reply{f.kind, f.body}
		}
	case kindCancel:
		c.mu.Lock()
		cancel := c.serving[f.id]
		c.mu.Unlock()
		if cancel != nil {
			cancel(context.Canceled)
		}
	case kindNotice:
		_, method, body, err := parseRequest(f.body)
		if err != nil {
			return nil, err
		}
		if c.hears == nil {
			return nil, fmt.Errorf("%w: one-way message %q sent to a side that only handles requests", ErrProtocol, method)
		}
		c.hears(method, body)
	default:
		return nil, fmt.Errorf("%w: one of unknown kind %d", ErrProtocol, f.kind)
	}
	return nil, nil
}

// A request is one of the peer's.
type request struct {
	ctx     serving
	id      uint64
	method  string
	body    []byte
	release func() // its context
}

// parseRequest takes a frame apart that requestHead has begun.
func parseRequest(b []byte) (timeout uint64, method string, body []byte, err error) {
	if len(b) >= 10 {
		if n := int(binary.BigEndian.Uint16(b[8:])); n <= maxMethod && len(b) >= 10+n {
			return binary.BigEndian.Uint64(b), string(b[10 : 10+n]), b[10+n:], nil
		}
	}
	return 0, "", nil, fmt.Errorf("%w: a request cut short", ErrProtocol)
}

func (c *Conn) request(id uint64, frame []byte) (*request, error) {
	timeout, method, body, err := parseRequest(frame)
	if err != nil {
		return nil, err
	}
	if c.asked.Load() >= c.crowd {
		return nil, fmt.Errorf("%w: more than %d requests that are not answered yet", ErrProtocol, c.crowd)
	}
	var ctx context.Context
	var cancel context.CancelCauseFunc
	if timeout > 0 && timeout < uint64(1<<62) {
		ctx, cancel = realtime.WithTimeout(c.closed, time.Duration(timeout))
	} else {
		ctx, cancel = context.WithCancelCause(c.closed)
	}
	c.mu.Lock()
	twice := c.serving[id] != nil
	if !twice {
		c.serving[id] = cancel
	}
	c.mu.Unlock()
	if twice { // two answers by one number, and nobody could tell them apart
		cancel(nil)
		return nil, fmt.Errorf("%w: request %d comes twice", ErrProtocol, id)
	}
	c.asked.Add(1)
	return &request{ctx: serving{Context: ctx}, id: id, method: method, body: body, release: func() { cancel(nil) }}, nil
}

// serveAll answers a request, and then those that follow at once.
func (c *Conn) serveAll(r *request) {
	for r != nil {
		begin := time.Now()
		if !c.serve(r) {
			wake(c.read.wanted)
			return
		}
		pprof.SetGoroutineLabels(context.Background()) // the handler may have set some
		c.read.slow.Store(time.Since(begin) > quick)
		r = c.read.request()
	}
}

// A serving is the context of a handler.
type serving struct {
	context.Context
	exit error // see Exit
}

type exitKey struct{}

// Value implements context.Context.
func (s *serving) Value(key any) any {
	if key == (exitKey{}) {
		return s
	}
	return s.Context.Value(key)
}

// Exit ends the handler that a context belongs to, with an error as its answer. It must be called
// on the goroutine that runs the handler; on another one, only that one ends. No code of the
// handler can keep it from ending.
func Exit(ctx context.Context, err error) {
	if s, ok := ctx.Value(exitKey{}).(*serving); ok {
		s.exit = err
	}
	runtime.Goexit()
}

// serve runs the handler and answers. All of that happens on the way out, so that a panic and
// runtime.Goexit are answered as well. It reports whether the handler has returned.
func (c *Conn) serve(r *request) (returned bool) {
	ctx, id := &r.ctx, r.id
	var result []byte
	var err error
	defer func() {
		if !returned {
			value := "runtime.Goexit called (FailNow, Fatal and Skip of a testing.T do that; on a node use those of dist.T(ctx))"
			if v := recover(); v != nil {
				value, ctx.exit = panicText(v), nil
			}
			if err = ctx.exit; err == nil {
				err = &PanicError{Value: value, Stack: string(debug.Stack())}
			}
		}
		c.mu.Lock()
		delete(c.serving, id)
		c.mu.Unlock()
		kind := byte(kindResponse)
		if err == nil && len(result) > MaxFrame-headerSize {
			err = fmt.Errorf("result of %d bytes: at most %d cross the control channel", len(result), MaxFrame-headerSize)
		}
		if err != nil {
			kind, result = kindFailure, encodeFailure(err)
		}
		head := make([]byte, headerSize, headerSize+min(len(result), smallBody))
		putHeader(head, kind, id, len(result))
		// Only the connection's own end keeps an answer back.
		c.write.frame(c.closed, head, result, func() {
			// Before: another one that was the last to be answered when it came here
			// must not end the connection over one that has come, and said so, since.
			last := c.last.Load()
			left := c.asked.Add(-1)
			// Only now: what waits for the context to end may end the process.
			r.release()
			if last && left == 0 {
				c.shut(io.EOF)
			}
		})
	}()
	if c.handler == nil {
		err = fmt.Errorf("nobody here answers %q", r.method)
	} else {
		result, err = c.handler(ctx, r.method, r.body)
	}
	return true
}

func panicText(v any) string {
	switch v := v.(type) {
	case error:
		if _, ok := v.(runtime.Error); ok {
			return v.Error()
		}
		return fmt.Sprintf("%T: %v", v, v) // v.Error may panic, too
	default:
		return fmt.Sprint(v)
	}
}
