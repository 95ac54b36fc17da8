package embedded

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"
)

// This file has the ways in which a server sends a line to an address.

// Say is what any client does.
func Say(addr, line string) error {
	c, err := net.DialTimeout("tcp", addr, time.Second)
	if err != nil {
		return err
	}
	defer c.Close()
	return exchange(c, line)
}

func exchange(c net.Conn, line string) error {
	c.SetDeadline(time.Now().Add(time.Second))
	if _, err := fmt.Fprintln(c, line); err != nil {
		return err
	}
	_, err := c.Read(make([]byte, 1))
	return err
}

// A Sender is what a Server is to its users.
type Sender interface{ Send(addr, line string) error }

// Send does not even use its receiver.
func (*Server) Send(addr, line string) error { return Say(addr, line) }

// SendOnPooled keeps its connection.
func (s *Server) SendOnPooled(addr, line string) (err error) {
	s.mu.Lock()
	c := s.peers[addr]
	s.mu.Unlock()
	if c == nil {
		if c, err = net.DialTimeout("tcp", addr, time.Second); err != nil {
			return err
		}
		s.mu.Lock()
		s.peers[addr] = c
		s.mu.Unlock()
	}
	return exchange(c, line)
}

// SendDatagram sends from the server's own port.
func (s *Server) SendDatagram(addr, line string) error {
	to, err := net.ResolveUDPAddr("udp", addr)
	if err == nil {
		_, err = s.packets.WriteTo([]byte(line), to)
	}
	return err
}

// SendLater uses a timer.
func (s *Server) SendLater(addr, line string) error {
	time.AfterFunc(time.Millisecond, func() { Say(addr, line) })
	return nil
}

// SendFrom is no method.
func SendFrom(s *Server, addr, line string) error { return Say(addr, line) }

// SendFunc hands out a closure.
func (s *Server) SendFunc() func(addr, line string) error {
	return func(addr, line string) error { return Say(addr, line) }
}

// A Handle is a value that stands for a server.
type Handle struct{ server *Server }

// Handle returns a handle of the server.
func (s *Server) Handle() Handle { return Handle{s} }

// Send implements Sender.
func (Handle) Send(addr, line string) error { return Say(addr, line) }

// A Topic is a generic part of a server. It is so small that Go would put several into one block.
type Topic[T any] struct{ sent int32 }

// NewTopic returns a topic of a server.
func NewTopic[T any](s *Server) *Topic[T] { return new(Topic[T]) }

// Send implements Sender for a topic of strings.
func (t *Topic[T]) Send(addr string, line T) error {
	t.sent++
	return Say(addr, fmt.Sprint(line))
}

// jobs starts the worker that all servers share when the first needs it.
var jobs = sync.OnceValue(func() chan<- func() {
	queue := make(chan func())
	go func() {
		for job := range queue {
			job()
		}
	}()
	return queue
})

// SendByWorker uses that worker.
func (s *Server) SendByWorker(addr, line string) error {
	done := make(chan error, 1)
	jobs() <- func() { done <- Say(addr, line) }
	return <-done
}

var connections sync.Pool

// SendFromPool takes a connection from a pool that all servers share. It is for one address.
func (s *Server) SendFromPool(addr, line string) (err error) {
	c, _ := connections.Get().(net.Conn)
	if c == nil {
		if c, err = net.DialTimeout("tcp", addr, time.Second); err != nil {
			return err
		}
	}
	if err = exchange(c, line); err == nil {
		connections.Put(c)
	}
	return err
}

// Ask sends a line by a call of the peer's method.
func (s *Server) Ask(peer *Server, line string) error { return peer.Remember(line, 0) }

// Client returns a client of the standard library.
func (s *Server) Client() *http.Client {
	return &http.Client{Transport: new(http.Transport), Timeout: time.Second}
}

// Pipe returns a connection in memory, as bufconn does.
func (s *Server) Pipe() net.Conn {
	ours, theirs := net.Pipe()
	go func() {
		for lines := bufio.NewScanner(ours); lines.Scan(); fmt.Fprintln(ours) {
			s.hear(lines.Text())
		}
	}()
	return theirs
}

// SendOn uses any connection.
func (s *Server) SendOn(c net.Conn, line string) error { return exchange(c, line) }

// A Buffer is a pipe in memory that is made of a lock and a condition, as the one of bufconn is.
type Buffer struct {
	mu      sync.Mutex
	changed sync.Cond
	lines   []string
}

// NewBuffer returns an empty buffer.
func NewBuffer() *Buffer {
	b := new(Buffer)
	b.changed.L = &b.mu
	return b
}

func (b *Buffer) put(line string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lines = append(b.lines, line)
	b.changed.Signal()
}

func (b *Buffer) take() (line string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.lines) == 0 {
		b.changed.Wait()
	}
	line, b.lines = b.lines[0], b.lines[1:]
	return line
}

// Drain has the server hear the first line of a buffer.
func (s *Server) Drain(b *Buffer) { go func() { s.hear(b.take()) }() }

// Fill writes a line to a buffer.
func (s *Server) Fill(b *Buffer, line string) { b.put(line) }

// A Relay sends lines on a goroutine of its own, as a client of gRPC does.
type Relay struct{ lines chan string }

// NewRelay returns a relay to an address.
func NewRelay(addr string) *Relay {
	r := &Relay{make(chan string)}
	r.start(addr)
	return r
}

func (r *Relay) start(addr string) { go r.run(addr) }

func (r *Relay) run(addr string) {
	for line := range r.lines {
		Say(addr, line)
	}
}

// SendByRelay hands a line to a relay.
func (s *Server) SendByRelay(r *Relay, line string) { r.lines <- line }
