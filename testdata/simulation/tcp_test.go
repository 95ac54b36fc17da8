package simulation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has the ways in which TCP fails.

const (
	tcpTimeout   = 8 * time.Second // after which a call counts as hanging; the timeouts take at most 3 s
	tcpReplySize = 256 << 10       // bytes: more than a new receive buffer takes
)

// Options of Linux, which package unix lacks on other systems.
const (
	tcpSynCount    = 7
	tcpUserTimeout = 18
)

// The nodes of TestTCP. The servers are named for their links to the client.
const (
	tcpHealthy = iota
	tcpSevered
	tcpWayBackSevered
	tcpClient
)

// The first byte of a connection tells the server what to do.
const (
	tcpIgnore        = iota // never read again
	tcpReply                // send a long reply, and close
	tcpReplyNoLinger        // the same with SO_LINGER 0
)

type tcpScenario struct {
	name        string
	server      int
	request     []byte // sent before the fault; nil to dial during the fault
	write       int    // bytes, during the fault
	probes      int    // TCP_KEEPCNT, with a probe each second; 0 for no keep-alives
	userTimeout int    // milliseconds
	synRetries  int
	want        string
}

func tcpScenarios() []tcpScenario {
	ignore := []byte{tcpIgnore}
	all := []tcpScenario{
		{name: "healthy", request: ignore, write: 1, probes: 2, userTimeout: 2000, want: "hangs"},
		{name: "zero window", request: ignore, write: tcpReplySize, probes: 2, want: "hangs"},
		{name: "zero window, user timeout", request: ignore, write: tcpReplySize, userTimeout: 2000, want: "ETIMEDOUT"},
		{name: "orderly close", request: []byte{tcpReply}, want: "whole reply, EOF"},
		{name: "close with unread input", request: []byte{tcpReply, 0}, want: "partial reply, ECONNRESET"},
		{name: "close with linger 0", request: []byte{tcpReplyNoLinger}, want: "partial reply, ECONNRESET"},
	}
	for _, s := range []tcpScenario{
		{name: "idle, user timeout", request: ignore, userTimeout: 2000, want: "hangs"},
		{name: "idle, keep-alives", request: ignore, probes: 2, want: "ETIMEDOUT"},
		{name: "idle, keep-alives, short user timeout", request: ignore, probes: 100, userTimeout: 2000, want: "ETIMEDOUT"},
		{name: "idle, keep-alives, long user timeout", request: ignore, probes: 2, userTimeout: 60_000, want: "hangs"},
		{name: "data, keep-alives", request: ignore, write: 1, probes: 2, want: "hangs"},
		{name: "data, user timeout", request: ignore, write: 1, userTimeout: 2000, want: "ETIMEDOUT"},
		{name: "dial", want: "hangs"},
		{name: "dial, one retry", synRetries: 1, want: "ETIMEDOUT"},
		{name: "dial, user timeout", userTimeout: 2000, want: "ETIMEDOUT"},
	} {
		for _, server := range []int{tcpSevered, tcpWayBackSevered} {
			s.server = server
			all = append(all, s)
		}
	}
	return all
}

func tcpServe(ctx context.Context) error {
	l, err := dist.Self(ctx).Listen("tcp")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	for ctx.Err() == nil {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		go tcpAnswer(ctx, conn.(*net.TCPConn))
	}
	return nil
}

// tcpReplied gets a value for each connection that the server has closed after a reply.
var tcpReplied = make(chan struct{}, len(tcpScenarios()))

func tcpAnswer(ctx context.Context, conn *net.TCPConn) {
	conn.SetKeepAlive(false)
	request := make([]byte, 1)
	conn.Read(request)
	conn.Write(request)
	switch request[0] {
	case tcpIgnore:
		context.AfterFunc(ctx, func() { conn.Close() })
		return
	case tcpReplyNoLinger:
		conn.SetLinger(0)
	}
	conn.SetWriteBuffer(tcpReplySize)
	conn.Write(make([]byte, tcpReplySize))
	conn.Close()
	tcpReplied <- struct{}{}
}

func tcpAwaitReply(_ context.Context, timeout time.Duration) error {
	select {
	case <-tcpReplied:
		return nil
	case <-time.After(timeout):
		return errors.New("the server has not finished its reply")
	}
}

func (s tcpScenario) dial(ctx context.Context) (net.Conn, error) {
	d := net.Dialer{Timeout: tcpTimeout, KeepAlive: -1}
	d.Control = func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, tcpUserTimeout, s.userTimeout)
			if s.synRetries > 0 {
				unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, tcpSynCount, s.synRetries)
			}
		})
	}
	return d.Dial("tcp", dist.Self(ctx).Addrs("tcp")[s.server])
}

// tcpConns has the client's connections, by the index of their scenario.
var tcpConns sync.Map

func tcpConnect(ctx context.Context, i int) error {
	s := tcpScenarios()[i]
	conn, err := s.dial(ctx)
	if err != nil {
		return err
	}
	tcpConns.Store(i, conn)
	conn.SetDeadline(time.Now().Add(time.Minute))
	conn.Write(s.request)
	_, err = conn.Read(make([]byte, 1)) // so that the request is acknowledged before the fault
	return err
}

// tcpObserve runs the part of a scenario that follows the fault, and returns its outcome.
func tcpObserve(ctx context.Context, i int) (string, error) {
	s := tcpScenarios()[i]
	if s.request == nil {
		_, err := s.dial(ctx)
		return tcpOutcome(err), nil
	}
	stored, _ := tcpConns.Load(i)
	conn := stored.(*net.TCPConn)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(tcpTimeout))
	conn.SetKeepAliveConfig(net.KeepAliveConfig{Enable: s.probes > 0, Idle: time.Second, Interval: time.Second, Count: s.probes})
	if s.write > 0 { // even an empty write would consume a pending error
		if _, err := conn.Write(make([]byte, s.write)); err != nil {
			return tcpOutcome(err), nil
		}
	}
	n, err := io.CopyN(io.Discard, conn, tcpReplySize+1)
	switch n {
	case 0:
		return tcpOutcome(err), nil
	case tcpReplySize:
		return "whole reply, " + tcpOutcome(err), nil
	}
	return "partial reply, " + tcpOutcome(err), nil
}

func tcpOutcome(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return unix.ErrnoName(errno)
	}
	if os.IsTimeout(err) {
		return "hangs"
	}
	return fmt.Sprint(err)
}

// TestTCP has to pass both in a simulation and with the namespaces backend.
//
//dist:nodes=4 ports=tcp simulate
func TestTCP(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		ctx := t.Context()
		client := c.Node(tcpClient)
		for _, n := range c.Nodes()[:tcpClient] {
			n.Serve(ctx, tcpServe)
		}
		for i, s := range tcpScenarios() {
			if s.request == nil {
				continue
			}
			err := dist.Do(ctx, client, tcpConnect, i)
			if err == nil && s.request[0] != tcpIgnore {
				err = dist.Do(ctx, c.Node(s.server), tcpAwaitReply, time.Minute)
			}
			if err != nil {
				t.Fatalf("%s: %v", s.name, err)
			}
		}
		c.Link(client, c.Node(tcpSevered)).Both().Sever()
		c.Link(c.Node(tcpWayBackSevered), client).Sever()
		var wg sync.WaitGroup
		for i, s := range tcpScenarios() {
			wg.Go(func() {
				if got, err := dist.Call(ctx, client, tcpObserve, i); got != s.want {
					t.Errorf("%s, with server %d: got %q, %v; want %q", s.name, s.server, got, err, s.want)
				}
			})
		}
		wg.Wait()
	})
}

// tcpDial returns the outcome of a dial to a node.
func tcpDial(ctx context.Context, server int) (string, error) {
	_, err := tcpScenario{server: server}.dial(ctx)
	return tcpOutcome(err), nil
}

// TestPeerWithoutPower passes only in a simulation: the kernel of a real node stays up, and answers.
//
//dist:nodes=2 ports=tcp simulate
func TestPeerWithoutPower(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		ctx := t.Context()
		server, client := c.Node(0), c.Node(1)
		server.Serve(ctx, tcpServe)
		const withUserTimeout = 0 // the index of a scenario
		if err := dist.Do(ctx, client, tcpConnect, withUserTimeout); err != nil {
			t.Fatal(err)
		}
		server.PowerOff(ctx)
		if got, err := dist.Call(ctx, client, tcpObserve, withUserTimeout); got != "ETIMEDOUT" {
			t.Errorf("a request: got %q, %v; want ETIMEDOUT", got, err)
		}
		if got, err := dist.Call(ctx, client, tcpDial, 0); got != "hangs" {
			t.Errorf("a dial: got %q, %v; want it to hang", got, err)
		}
		server.Restart(ctx)
		if err := dist.Do(ctx, client, tcpConnect, withUserTimeout); err != nil {
			t.Errorf("after the restart: %v", err)
		}
		server.PowerOff(ctx)
		t.Cleanup(func() {
			if got, err := dist.Call(context.Background(), client, tcpDial, 0); got != "ECONNREFUSED" {
				t.Errorf("a dial in a cleanup: got %q, %v; want ECONNREFUSED", got, err)
			}
		})
	})
}
