// Package embedded has a small server for the tests of embedded nodes, and each way to reach it.
package embedded

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// A Server remembers the lines that it receives, and appends values to a file.
type Server struct {
	Addr string

	listener net.Listener
	packets  net.PacketConn
	file     *os.File
	mapped   []byte
	stop     chan struct{}
	stopping sync.Once
	wg       sync.WaitGroup
	requests chan request

	mu     sync.Mutex
	heard  []string
	values []string
	peers  map[string]net.Conn
}

type request struct {
	value string
	done  chan error
}

// Open listens at an address, and starts a server there.
func Open(dir, addr string) (*Server, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	s := New()
	return s, s.Start(dir, l)
}

// New returns a server that does not run yet.
func New() *Server {
	return &Server{stop: make(chan struct{}), requests: make(chan request), peers: make(map[string]net.Conn)}
}

// Start starts the server, which takes ownership of the listener.
func (s *Server) Start(dir string, l net.Listener) (err error) {
	s.Addr, s.listener = l.Addr().String(), l
	if s.packets, err = net.ListenPacket("udp", s.Addr); err != nil {
		return err
	}
	if s.file, err = os.OpenFile(filepath.Join(dir, "log"), os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o600); err != nil {
		return err
	}
	if err := syscall.Flock(int(s.file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return fmt.Errorf("lock the log: %w", err)
	}
	s.wg.Go(s.accept)
	s.wg.Go(s.receive)
	s.wg.Go(s.commit)
	return errors.Join(s.file.Sync(), syncDir(dir))
}

// ListenAndStart is Start at any free port. Like package net, it uses a package's sync.Once first.
func (s *Server) ListenAndStart(dir string) error {
	initialized.Do(func() {})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	return s.Start(dir, l)
}

var initialized sync.Once

// A Future is the result of Shutdown.
type Future struct{ server *Server }

// Shutdown is Close for callers that wait later.
func (s *Server) Shutdown() *Future {
	go s.Close()
	return &Future{s}
}

// Error waits for the shutdown.
func (f *Future) Error() error {
	f.server.wg.Wait()
	return nil
}

func syncDir(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	defer dir.Close()
	return dir.Sync()
}

func (s *Server) accept() {
	for {
		c, err := s.listener.Accept()
		if err != nil {
			return
		}
		go func() {
			defer c.Close()
			for lines := bufio.NewScanner(c); lines.Scan(); fmt.Fprintln(c) {
				s.hear(lines.Text())
			}
		}()
	}
}

func (s *Server) receive() {
	for b := make([]byte, 100); ; {
		n, _, err := s.packets.ReadFrom(b)
		if err != nil {
			return
		}
		s.hear(string(b[:n]))
	}
}

func (s *Server) commit() {
	for {
		select {
		case r := <-s.requests:
			r.done <- s.Append(r.value, true)
		case <-s.stop:
			return
		}
	}
}

func (s *Server) hear(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heard = append(s.heard, line)
}

// HasHeard reports whether a line has arrived.
func (s *Server) HasHeard(line string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.heard, line)
}

// Every calls f on a goroutine of the server's, until Close.
func (s *Server) Every(d time.Duration, f func()) {
	s.wg.Go(func() {
		for {
			select {
			case <-s.stop:
				return
			case <-time.After(d):
				f()
			}
		}
	})
}

// Append writes a line to the log.
func (s *Server) Append(value string, sync bool) error {
	if _, err := s.file.WriteString(value + "\n"); err != nil || !sync {
		return err
	}
	return s.file.Sync()
}

// Commit has the server's own goroutine append a line.
func (s *Server) Commit(value string) error {
	r := request{value, make(chan error, 1)}
	s.requests <- r
	return <-r.done
}

// MustAppend panics if the disk fails, as many stores do.
func (s *Server) MustAppend(value string) error {
	if err := s.Append(value, true); err != nil {
		panic(err)
	}
	return nil
}

// Submit is MustAppend for a caller that waits later. Its result is never nil.
func (s *Server) Submit(value string) interface{ Await() error } {
	return finished{s.MustAppend(value)}
}

type finished struct{ err error }

func (f finished) Await() error { return f.err }

// Remember keeps a value in memory, after some time.
func (s *Server) Remember(value string, after time.Duration) error {
	time.Sleep(after)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.values = append(s.values, value)
	return nil
}

// Map maps the file of that name, which has to exist.
func (s *Server) Map(name string) error {
	f, err := os.OpenFile(name, os.O_RDWR, 0)
	if err == nil {
		s.mapped, err = syscall.Mmap(int(f.Fd()), 0, 1, syscall.PROT_READ|syscall.PROT_WRITE, syscall.MAP_SHARED)
	}
	return err
}

// Store changes the mapped byte.
func (s *Server) Store(b byte) { s.mapped[0] = b }

// CloseAccount is Remember, under a name that sounds like a shutdown.
func (s *Server) CloseAccount(value string) error { return s.Remember(value, 0) }

// Finish is Close, under a name that does not.
func (s *Server) Finish() error { return s.Close() }

// Await returns once the server has been closed, which nothing but its own goroutine would tell.
func (s *Server) Await() { <-s.stop }

// A Status is plain data.
type Status struct{ addr string }

// Status describes the server.
func (s *Server) Status() *Status { return &Status{s.Addr} }

// Port returns the port of the server.
func (s *Status) Port() (string, error) {
	_, port, err := net.SplitHostPort(fmt.Sprint(s.addr))
	return port, err
}

// Exit ends the process.
func (s *Server) Exit(status int) error {
	os.Exit(status)
	return nil
}

// Close stops the server, and marks its log as clean.
func (s *Server) Close() (err error) {
	s.stopping.Do(func() {
		close(s.stop)
		s.listener.Close()
		s.packets.Close()
		s.wg.Wait()
		err = errors.Join(s.Append("clean", true), s.file.Close())
	})
	return err
}

// Lines returns the log in a directory.
func Lines(dir string) []string {
	text, _ := os.ReadFile(filepath.Join(dir, "log"))
	return strings.Fields(string(text))
}

// Watch calls f once a context has ended.
func (s *Server) Watch(ctx context.Context, f func()) { context.AfterFunc(ctx, f) }
