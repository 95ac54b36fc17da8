package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// A writer puts frames on the stream one after the other. It never keeps a
// caller longer than the caller's context: a peer that is stopped (SIGSTOP)
// does not read, and what the socket has not taken by then is written by a
// goroutine that holds the lock until it is through.
//
// Small frames of those who come while the lock is held are queued for the one
// who holds it, and go out in one write, as in grpc-go.
type writer struct {
	conn *Conn
	to   stream
	lock chan struct{}
	over bool   // there is no stream any more; under lock
	next []byte // goes out before the next frame; under lock

	mu    sync.Mutex
	held  bool  // somebody has the lock, and is going to look at the queue
	queue batch // empty unless held
	spare batch // to queue in while the queue is being written; empty
}

// precede has a frame go out with the next one, before that.
func (w *writer) precede(ctx context.Context, frame []byte) error {
	if w.conn.closed.Err() != nil {
		return w.conn.closedError()
	}
	if err := w.take(ctx); err != nil {
		return err
	}
	w.next = append(w.next, frame...)
	<-w.lock
	return nil
}

// take takes the lock, unless the connection or ctx ends before.
func (w *writer) take(ctx context.Context) error {
	select {
	case w.lock <- struct{}{}:
		return nil
	case <-ctx.Done():
		if w.conn.closed.Err() == nil {
			return ctx.Err()
		}
	case <-w.conn.closed.Done():
	}
	return w.conn.closedError()
}

// A batch is frames that go out in one write.
type batch struct {
	frames  []byte
	one     func()   // called when they are written, or cannot be; or nil
	written []func() // likewise
}

// maxQueue is how many bytes are queued at most. Beyond it callers wait for the
// lock: a peer that does not read must not cost memory.
const maxQueue = 64 << 10

// frame writes head and body, or queues them: if they cannot be written then,
// the connection ends. head must have room for a small body behind it. Neither
// is read any more when frame has returned. written, if not nil, is called when
// the peer will have them, whatever becomes of this process, or never will.
func (w *writer) frame(ctx context.Context, head, body []byte, written func()) error {
	if w.conn.closed.Err() != nil { // the stream itself may take it for another moment
		batch{one: written}.done()
		return w.conn.closedError()
	}
	if len(body) <= cap(head)-len(head) {
		head, body = append(head, body...), nil
		if w.enqueue(head, written) {
			return nil
		}
	}
	b := batch{frames: head, one: written}
	if err := w.take(ctx); err != nil {
		b.done()
		return err
	}
	w.mu.Lock()
	w.held = true
	w.mu.Unlock()
	queued := body == nil && w.conn.asking.Load()+w.conn.asked.Load() > 1
	if queued {
		runtime.Gosched() // the others may be about to write, too
		w.mu.Lock()
		w.queue.add(head, written)
		w.mu.Unlock()
	} else if done, err := w.send(ctx, b, body); done {
		return err
	}
	// Others have queued meanwhile. Once is enough to do for them.
	for range 2 {
		b := w.dequeue()
		if b.frames == nil {
			return nil
		}
		if done, err := w.send(ctx, b, nil); done {
			if queued {
				return err
			}
			return nil // it is not ours that is lost
		}
		queued = false
		w.recycle(b)
	}
	go w.flush()
	return nil
}

// enqueue reports whether the one who holds the lock is going to write a frame.
func (w *writer) enqueue(frame []byte, written func()) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.held || len(w.queue.frames)+len(frame) > maxQueue {
		return false
	}
	w.queue.add(frame, written)
	return true
}

func (b *batch) add(frame []byte, written func()) {
	b.frames = append(b.frames, frame...)
	if written != nil {
		b.written = append(b.written, written)
	}
}

// dequeue returns what is queued, or unlocks and returns nothing.
func (w *writer) dequeue() batch {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.queue.frames) == 0 {
		w.held = false
		<-w.lock
		return batch{}
	}
	b := w.queue
	w.queue, w.spare = w.spare, batch{}
	return b
}

func (b batch) done() {
	if b.one != nil {
		b.one()
	}
	for _, f := range b.written {
		f()
	}
}

// recycle has a queue's memory used again.
func (w *writer) recycle(b batch) {
	clear(b.written)
	w.mu.Lock()
	w.spare = batch{frames: b.frames[:0], written: b.written[:0]}
	w.mu.Unlock()
}

// flush writes what is queued until nothing is, and unlocks.
func (w *writer) flush() {
	for {
		b := w.dequeue()
		if b.frames == nil {
			return
		}
		left, err := w.to.write(w.conn.closed, b.frames)
		if left != nil {
			err = w.conn.closedError()
		}
		b.done()
		if err != nil {
			w.fail(err)
			return
		}
		w.recycle(b)
	}
}

// fail ends the connection, and unlocks. Where it is the peer that has ended it,
// what came from there before is still to be read: the answers to calls. The
// reader finds the end itself, or is interrupted.
func (w *writer) fail(err error) error {
	w.mu.Lock()
	b := w.queue
	w.held, w.queue = false, batch{}
	w.mu.Unlock()
	<-w.lock
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) {
		w.conn.read.end(time.Second)
	} else {
		w.conn.shut(err)
	}
	b.done()
	return fmt.Errorf("%w: %w", ErrClosed, err)
}

// send writes a batch and a body, with the lock held. It is done, and the caller
// has no lock any more, if it has failed, or if ctx has ended: then a
// goroutine writes what is left.
func (w *writer) send(ctx context.Context, b batch, body []byte) (done bool, err error) {
	if w.over {
		b.done()
		return true, w.fail(net.ErrClosed)
	}
	if w.next != nil {
		b.frames, w.next = append(w.next, b.frames...), nil
	}
	head := b.frames
	if len(body) == 0 {
		n, err := w.to.try(head)
		if err != nil {
			b.done()
			return true, w.fail(err)
		}
		if head = head[n:]; len(head) == 0 {
			b.done()
			return false, nil
		}
	}
	left, err := w.to.write(ctx, head, body)
	if err != nil {
		b.done()
		return true, w.fail(err)
	}
	if left == nil {
		b.done()
		return false, nil
	}
	go func() {
		_, err := w.to.write(w.conn.closed, left...)
		b.done()
		if err != nil {
			w.fail(err)
			return
		}
		w.flush()
	}()
	return true, nil
}
