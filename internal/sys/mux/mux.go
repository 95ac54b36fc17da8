// Package mux carries many streams over one connection, and forwards TCP connections through them.
package mux

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

// A Mux carries many streams over one connection, as yamux and smux do. dist has its own because each call to a node crosses it
// twice in each direction. So the goroutine that sends a frame writes it directly, with no other goroutine in between.
//
// A frame consists of its stream's number, its kind, the size of its payload, and the payload. The streams that the connecting
// side opens have odd numbers.
type Mux struct {
	conn   io.ReadWriteCloser
	accept func(net.Conn) // serves a stream that the other side has opened
	heard  atomic.Int64   // when the last frame arrived, as Unix time in nanoseconds

	sending sync.Mutex
	buffer  []byte // guarded by sending

	mu      sync.Mutex
	streams map[uint32]*stream
	last    uint32 // the number of the last stream that this side has opened
	err     error  // why the connection has ended
	done    chan struct{}
}

type frame byte

const (
	frameOpen   frame = iota
	frameData         // at most as many bytes as the other side has given credit for
	frameCredit       // the number of bytes that were read, in four bytes
	frameEnd          // the sender sends no more data
	frameReset        // the sender neither sends nor reads any more data
	frameAlive        // a heartbeat, on stream 0
)

const (
	headSize = 4 + 1 + 3
	dataMost = 32 << 10 // the maximum payload in bytes, so that other streams get their turn
	window   = 1 << 20  // the maximum number of bytes of a stream that may be in flight or unread
)

// alive is the interval between heartbeats. Lost is how long a peer may be silent before it counts as lost.
const (
	alive = 10 * time.Second
	Lost  = 30 * time.Second
)

// New returns a mux that carries nothing until Serve runs. first is 1 on the side that has made the connection, and 2 on the
// other side.
func New(conn io.ReadWriteCloser, first uint32, accept func(net.Conn)) *Mux {
	return &Mux{conn: conn, accept: accept, streams: make(map[uint32]*stream), last: first, done: make(chan struct{})}
}

// Serve returns when the connection has ended.
func (m *Mux) Serve() error {
	m.end(m.receive())
	return m.err
}

// Watch sends heartbeats, and ends the connection if the other side is silent for longer than Lost. Either both sides run Watch,
// or neither does.
func (m *Mux) Watch() {
	m.heard.Store(time.Now().UnixNano())
	t := time.NewTicker(alive)
	defer t.Stop()
	for {
		select {
		case <-t.C:
		case <-m.done:
			return
		}
		if silent := time.Since(time.Unix(0, m.heard.Load())); silent > Lost {
			m.end(fmt.Errorf("nothing was heard for %v", silent.Round(time.Second)))
			return
		}
		if m.sending.TryLock() { // otherwise a frame is being sent anyway
			m.sending.Unlock()
			go m.send(0, frameAlive, nil)
		}
	}
}

// end ends the connection and all streams.
func (m *Mux) end(err error) {
	m.mu.Lock()
	if m.err != nil {
		m.mu.Unlock()
		return
	}
	m.err = err
	streams := m.streams
	m.streams = nil
	m.mu.Unlock()
	close(m.done)
	m.conn.Close()
	for _, s := range streams {
		s.reset(io.ErrClosedPipe)
	}
}

// Close ends the connection.
func (m *Mux) Close() { m.end(net.ErrClosed) }

// Done is closed when the connection has ended.
func (m *Mux) Done() <-chan struct{} { return m.done }

// Ended reports whether the connection has ended.
func (m *Mux) Ended() bool {
	select {
	case <-m.done:
		return true
	default:
		return false
	}
}

func (m *Mux) send(id uint32, k frame, data []byte) error {
	m.sending.Lock()
	defer m.sending.Unlock()
	m.buffer = binary.BigEndian.AppendUint32(m.buffer[:0], id)
	m.buffer = binary.BigEndian.AppendUint32(m.buffer, uint32(k)<<24|uint32(len(data)))
	m.buffer = append(m.buffer, data...)
	if _, err := m.conn.Write(m.buffer); err != nil {
		m.end(err)
		return fmt.Errorf("%w: %w", io.ErrClosedPipe, err)
	}
	return nil
}

// receive dispatches incoming frames to their streams.
func (m *Mux) receive() error {
	r := bufio.NewReaderSize(m.conn, headSize+dataMost)
	for {
		head, err := r.Peek(headSize)
		if err != nil {
			return err
		}
		id, word := binary.BigEndian.Uint32(head), binary.BigEndian.Uint32(head[4:])
		k, size := frame(word>>24), int(word&(1<<24-1))
		if size > dataMost {
			return fmt.Errorf("a frame of %d bytes: at most %d", size, dataMost)
		}
		frame, err := r.Peek(headSize + size)
		if err != nil {
			return err
		}
		m.heard.Store(time.Now().UnixNano())
		if err := m.take(id, k, frame[headSize:]); err != nil {
			return err
		}
		r.Discard(headSize + size)
	}
}

func (m *Mux) take(id uint32, k frame, data []byte) error {
	if k == frameAlive {
		return nil
	}
	m.mu.Lock()
	s := m.streams[id]
	if k == frameOpen {
		if s != nil || id%2 == m.last%2 || m.streams == nil {
			m.mu.Unlock()
			return fmt.Errorf("stream %d is opened again", id)
		}
		s = newStream(m, id)
		m.streams[id] = s
		m.mu.Unlock()
		go m.accept(s)
		return nil
	}
	m.mu.Unlock()
	switch {
	case s == nil && k == frameData: // this side has closed the stream
		go m.send(id, frameReset, nil)
	case s == nil:
	case k == frameData:
		return s.put(data)
	case k == frameCredit && len(data) == 4:
		s.allow(int(binary.BigEndian.Uint32(data)))
	case k == frameEnd:
		s.finish()
	case k == frameReset:
		m.forget(id)
		s.reset(errReset)
	default:
		return fmt.Errorf("a frame of kind %d with %d bytes", k, len(data))
	}
	return nil
}

func (m *Mux) forget(id uint32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.streams, id)
}

// Open opens a stream.
func (m *Mux) Open() (*stream, error) {
	m.mu.Lock()
	if m.err != nil {
		m.mu.Unlock()
		return nil, errors.Join(io.ErrClosedPipe, m.err)
	}
	m.last += 2
	s := newStream(m, m.last)
	m.streams[s.id] = s
	m.mu.Unlock()
	if err := m.send(s.id, frameOpen, nil); err != nil {
		return nil, err
	}
	return s, nil
}
