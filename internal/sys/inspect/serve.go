package inspect

import (
	"bufio"
	"bytes"
	"context"
	"crypto/subtle"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/sys/standby"
	"github.com/distkit/dist/internal/sys/usersocket"
)

// A Server answers for a test binary.
type Server struct {
	record Record
	listen *usersocket.Listener
	answer func(context.Context, Request) Answer
	hello  atomic.Int64 // nanoseconds to wait for a request, for an answer to be read, and in Close

	ctx    context.Context
	cancel context.CancelFunc
	seats  chan struct{} // one for each connection
	wg     sync.WaitGroup
}

// askersMost is how many are answered at a time; there is one for each node that
// dist dump asks for.
const askersMost = 64

// Listen has questions answered, until Close.
func Listen(pkg string, answer func(context.Context, Request) Answer) (*Server, error) {
	fail := func(err error) (*Server, error) {
		return nil, fmt.Errorf("let distkit dump query this test binary: %w", err)
	}
	if !usersocket.Available {
		return fail(errors.ErrUnsupported)
	}
	Tidy()
	s := &Server{answer: answer, seats: make(chan struct{}, askersMost), record: Record{Package: pkg}}
	s.hello.Store(int64(helloTime))
	var err error
	if s.listen, err = Registry.Listen(&s.record); err != nil {
		return fail(err)
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.wg.Add(1)
	standby.Read(s.listen, s.listen.SetDeadline, s.accept, func(error) { s.wg.Done() })
	return s, nil
}

// Close ends all answers and removes what there is in the file system. A nil
// Server has nothing. An answer that ignores its context is abandoned after a few seconds, so
// that it cannot keep the test binary from exiting.
func (s *Server) Close() {
	if s == nil {
		return
	}
	s.cancel()
	s.listen.Close()
	done := make(chan struct{})
	go func() {
		s.wg.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(time.Duration(s.hello.Load())):
	}
}

func (s *Server) accept() error {
	for {
		c, err := s.listen.AcceptUnix()
		if err != nil && (s.ctx.Err() != nil || errors.Is(err, os.ErrDeadlineExceeded)) {
			return err
		}
		if err != nil { // no descriptor left, perhaps: others will give some back
			select {
			case <-s.ctx.Done():
			case <-time.After(50 * time.Millisecond):
			}
			continue
		}
		select {
		case s.seats <- struct{}{}:
			s.wg.Go(func() {
				defer func() { <-s.seats }()
				s.serve(c)
			})
		default:
			c.Close()
		}
	}
}

// serve answers one question. A stranger is not told why it is sent away.
func (s *Server) serve(c *net.UnixConn) {
	defer c.Close()
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { c.SetDeadline(time.Unix(1, 0)) })()
	if usersocket.CheckUser(c) != nil {
		return
	}
	c.SetReadDeadline(time.Now().Add(time.Duration(s.hello.Load())))
	q, err := readRequest(c)
	if err != nil || subtle.ConstantTimeCompare([]byte(q.Secret), []byte(s.record.Secret)) != 1 {
		return
	}
	c.SetReadDeadline(time.Time{})
	// Whoever has gone need not be answered, least of all after a profile of ten
	// minutes.
	go func() {
		io.Copy(io.Discard, c)
		cancel()
	}()
	b, err := json.Marshal(s.answer(ctx, q))
	if err != nil {
		return // strings and numbers: cannot happen
	}
	c.SetWriteDeadline(time.Now().Add(time.Duration(s.hello.Load())))
	c.Write(b)
}

// readRequest reads a line, of no more than what a question may have.
func readRequest(r io.Reader) (q Request, err error) {
	line, err := bufio.NewReader(io.LimitReader(r, requestMost)).ReadBytes('\n')
	if err != nil {
		return q, err
	}
	err = json.Unmarshal(bytes.TrimSpace(line), &q)
	return q, err
}
