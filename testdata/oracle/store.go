// Package oracle has a store with a primary and a backup. Its tests run it on processes, and embedded in many harnesses.
package oracle

import (
	"bufio"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// A Flaw is a way in which a store can lose a value that it has acknowledged.
type Flaw string

// The flaws.
const (
	None     Flaw = "none"
	Forgets  Flaw = "forgets"  // it does not read its log at a start
	Unsynced Flaw = "unsynced" // it does not sync its log
	Alone    Flaw = "alone"    // it ignores the errors of its backup
	Careless Flaw = "careless" // it ignores the errors of its disk
)

// Timeout bounds each request.
const Timeout = time.Second

// A Store keeps a set of values.
type Store struct {
	Flaw      Flaw
	Replicate func(value string) error // sends a value to the backup

	listener net.Listener
	file     *os.File
	inbox    chan request
	stop     chan struct{}
	stopping sync.Once
	wg       sync.WaitGroup

	mu     sync.Mutex
	values []string
}

type request struct {
	value string
	done  chan error
}

// Start reads the log in a directory, and serves at an address.
func (s *Store) Start(dir, addr string) (err error) {
	name := filepath.Join(dir, "log")
	if text, _ := os.ReadFile(name); s.Flaw != Forgets {
		s.values = strings.Fields(string(text))
	}
	if s.file, err = os.OpenFile(name, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
		return err
	}
	if s.listener, err = net.Listen("tcp", addr); err != nil {
		return err
	}
	s.inbox, s.stop = make(chan request), make(chan struct{})
	s.wg.Go(s.accept)
	s.wg.Go(s.drain)
	return s.file.Sync()
}

// Finish stops the store.
func (s *Store) Finish() (err error) {
	s.stopping.Do(func() {
		close(s.stop)
		s.listener.Close()
		s.wg.Wait()
		err = s.file.Close()
	})
	return err
}

// Put adds a value to both stores. The methods after it do the same, under names that sound like a shutdown.
func (s *Store) Put(value string) error {
	if err := s.Replicate(value); err != nil && s.Flaw != Alone {
		log.Print(err)
		return err
	}
	return s.Apply(value)
}

func (s *Store) CreateArticle(value string) error { return s.Put(value) }
func (s *Store) Close(value string) error         { return s.Put(value) }
func (s *Store) Shutdown(value string) error      { return s.Put(value) }
func (s *Store) StopOrder(value string) error     { return s.Put(value) }

// Apply adds a value to this store.
func (s *Store) Apply(value string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, err := s.file.WriteString("\n" + value + "\n")
	if err == nil && s.Flaw != Unsynced {
		err = s.file.Sync()
	}
	switch {
	case err == nil:
		s.values = append(s.values, value)
	case s.Flaw == Careless:
		return nil
	}
	return err
}

// Has reports whether the store has a value.
func (s *Store) Has(value string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(s.values, value)
}

// Post has a peer's own goroutine apply a value, by way of a channel.
func (s *Store) Post(peer *Store, value string) error {
	r, timeout := request{value, make(chan error, 1)}, time.After(Timeout)
	select {
	case peer.inbox <- r:
	case <-timeout:
		return os.ErrDeadlineExceeded
	}
	select {
	case err := <-r.done:
		return err
	case <-timeout:
		return os.ErrDeadlineExceeded
	}
}

func (s *Store) drain() {
	for {
		select {
		case r := <-s.inbox:
			r.done <- s.Apply(r.value)
		case <-s.stop:
			return
		}
	}
}

func (s *Store) accept() {
	for {
		c, err := s.listener.Accept()
		if err != nil {
			return
		}
		go s.serve(c)
	}
}

func (s *Store) serve(c net.Conn) {
	defer c.Close()
	var verb, value string
	fmt.Fscanln(bufio.NewReader(c), &verb, &value)
	if verb == "put" && s.Put(value) == nil || verb == "apply" && s.Apply(value) == nil || verb == "has" && s.Has(value) {
		fmt.Fprintln(c, "yes")
	}
}

// Ask sends the request put, apply or has to a store.
func Ask(addr, verb, value string, timeout time.Duration) error {
	c, err := net.DialTimeout("tcp", addr, timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	c.SetDeadline(time.Now().Add(timeout))
	fmt.Fprintln(c, verb, value)
	if reply, _ := bufio.NewReader(c).ReadString('\n'); reply != "yes\n" {
		return errors.New(verb + " has failed")
	}
	return nil
}
