package mux

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// errReset is the error of a stream whose peer has reset it.
var errReset = syscall.ECONNRESET

// A stream is one stream of a Mux. It implements net.Conn.
type stream struct {
	mux *Mux
	id  uint32

	mu       sync.Mutex
	unread   []byte
	read     int   // bytes that were read, and that the other side has not yet received credit for
	over     bool  // the other side sends no more data
	err      error // why nothing can be read or written any more
	credit   int   // bytes that may be sent
	finished bool  // this side sends no more data

	readable, writable   chan struct{} // signaled when a waiting Read or Write should check again
	readUntil, sendUntil deadline
}

func newStream(m *Mux, id uint32) *stream {
	return &stream{mux: m, id: id, credit: window, readable: make(chan struct{}, 1), writable: make(chan struct{}, 1)}
}

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// put buffers data that has arrived.
func (s *stream) put(data []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.read+len(s.unread)+len(data) > window {
		return fmt.Errorf("stream %d exceeded its flow-control window", s.id)
	}
	s.unread = append(s.unread, data...)
	wake(s.readable)
	return nil
}

// allow adds credit for sending.
func (s *stream) allow(bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.credit += bytes
	wake(s.writable)
}

// finish records that the other side sends no more data.
func (s *stream) finish() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.over = true
	wake(s.readable)
}

// reset ends both directions. Data that has already arrived can still be read.
func (s *stream) reset(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err == nil {
		s.err = err
	}
	wake(s.readable)
	wake(s.writable)
}

// Read implements net.Conn.
func (s *stream) Read(b []byte) (int, error) {
	for {
		if s.readUntil.passed() {
			return 0, os.ErrDeadlineExceeded
		}
		s.mu.Lock()
		n := copy(b, s.unread)
		if n > 0 {
			if s.unread = s.unread[n:]; len(s.unread) == 0 {
				s.unread = nil
			}
			s.read += n
			credit := 0
			if s.read >= window/2 {
				credit, s.read = s.read, 0
			}
			s.mu.Unlock()
			if credit > 0 {
				s.mux.send(s.id, frameCredit, binary.BigEndian.AppendUint32(nil, uint32(credit)))
			}
			return n, nil
		}
		over, err := s.over, s.err
		s.mu.Unlock()
		switch {
		case over:
			return 0, io.EOF
		case err != nil:
			return 0, err
		case len(b) == 0:
			return 0, nil
		}
		if err := s.readUntil.wait(s.readable); err != nil {
			return 0, err
		}
	}
}

// Write implements net.Conn.
func (s *stream) Write(b []byte) (sent int, err error) {
	for sent < len(b) {
		if s.sendUntil.passed() {
			return sent, os.ErrDeadlineExceeded
		}
		s.mu.Lock()
		if s.err != nil || s.finished {
			defer s.mu.Unlock()
			if s.err == nil {
				return sent, io.ErrClosedPipe
			}
			return sent, s.err
		}
		n := min(len(b)-sent, s.credit, dataMost)
		if s.credit -= n; s.credit > 0 {
			wake(s.writable) // another writer may be waiting, too
		}
		s.mu.Unlock()
		if n == 0 {
			if err := s.sendUntil.wait(s.writable); err != nil {
				return sent, err
			}
			continue
		}
		if err := s.mux.send(s.id, frameData, b[sent:sent+n]); err != nil {
			return sent, err
		}
		sent += n
	}
	return sent, nil
}

// CloseWrite makes the other side read EOF.
func (s *stream) CloseWrite() error {
	s.mu.Lock()
	ended := s.finished || s.err != nil
	s.finished = true
	s.mu.Unlock()
	if ended {
		return nil
	}
	return s.mux.send(s.id, frameEnd, nil)
}

// Close implements net.Conn. As with TCP, the other side reads EOF, or gets a reset if it has sent data that this side has not
// read.
func (s *stream) Close() error {
	s.mu.Lock()
	unread := len(s.unread) > 0
	s.mu.Unlock()
	if unread {
		return s.abort()
	}
	err := s.CloseWrite()
	s.mux.forget(s.id)
	s.reset(net.ErrClosed)
	return err
}

// abort resets the stream on both sides.
func (s *stream) abort() error {
	s.mu.Lock()
	ended := s.err != nil
	s.mu.Unlock()
	s.mux.forget(s.id)
	s.reset(net.ErrClosed)
	if ended {
		return nil
	}
	return s.mux.send(s.id, frameReset, nil)
}

// LocalAddr implements net.Conn.
func (s *stream) LocalAddr() net.Addr { return streamAddr{} }

// RemoteAddr implements net.Conn.
func (s *stream) RemoteAddr() net.Addr { return streamAddr{} }

type streamAddr struct{}

func (streamAddr) Network() string { return "dist" }
func (streamAddr) String() string  { return "pod" }

// SetDeadline implements net.Conn.
func (s *stream) SetDeadline(t time.Time) error {
	s.readUntil.set(t)
	s.sendUntil.set(t)
	return nil
}

// SetReadDeadline implements net.Conn.
func (s *stream) SetReadDeadline(t time.Time) error {
	s.readUntil.set(t)
	return nil
}

// SetWriteDeadline implements net.Conn. A write that has begun to send is not interrupted.
func (s *stream) SetWriteDeadline(t time.Time) error {
	s.sendUntil.set(t)
	return nil
}

// A deadline limits waits, including waits that are already in progress when it is set.
type deadline struct {
	mu      sync.Mutex
	until   time.Time     // zero: none
	changed chan struct{} // closed when until has changed
}

func (d *deadline) set(t time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.until = t
	if d.changed != nil {
		close(d.changed)
	}
	d.changed = nil
}

func (d *deadline) passed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.until.IsZero() && !time.Now().Before(d.until)
}

// wait waits for a value from c, or for the deadline.
func (d *deadline) wait(c chan struct{}) error {
	for {
		d.mu.Lock()
		if d.changed == nil {
			d.changed = make(chan struct{})
		}
		until, changed := d.until, d.changed
		d.mu.Unlock()
		var over <-chan time.Time
		if !until.IsZero() {
			if !time.Now().Before(until) {
				return os.ErrDeadlineExceeded
			}
			t := time.NewTimer(time.Until(until))
			defer t.Stop()
			over = t.C
		}
		select {
		case <-c:
			return nil
		case <-over:
			return os.ErrDeadlineExceeded
		case <-changed:
		}
	}
}
