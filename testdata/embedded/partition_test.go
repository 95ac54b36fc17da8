package embedded

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
)

type send func(addr, line string) error

// A way returns a function by which the test has a member send a line.
type way struct {
	name string
	of   func(t *testing.T, m *member) send
}

var ways = []way{
	{"method", func(_ *testing.T, m *member) send { return func(addr, line string) error { return m.Send(addr, line) } }},
	{"method value", func(_ *testing.T, m *member) send { return m.Server.Send }},
	{"interface", func(_ *testing.T, m *member) send { return Sender(m.Server).Send }},
	{"value receiver", func(_ *testing.T, m *member) send { return m.Handle().Send }},
	{"value in an interface", func(_ *testing.T, m *member) send { return Sender(m.Handle()).Send }},
	{"generic type", func(_ *testing.T, m *member) send { return NewTopic[string](m.Server).Send }},
	{"closure", func(_ *testing.T, m *member) send { return m.SendFunc() }},
	{"pooled connection", func(_ *testing.T, m *member) send { return m.SendOnPooled }},
	{"datagram", func(_ *testing.T, m *member) send { return m.SendDatagram }},
	{"timer", func(_ *testing.T, m *member) send { return m.SendLater }},
	{"lazy worker", func(_ *testing.T, m *member) send { return m.SendByWorker }},
	{"sync.Pool", func(_ *testing.T, m *member) send { return m.SendFromPool }},
	{"plain function", func(_ *testing.T, m *member) send {
		return func(addr, line string) error { return SendFrom(m.Server, addr, line) }
	}},
	{"Run", func(t *testing.T, m *member) send {
		return func(addr, line string) error {
			return m.Run(t.Context(), func(context.Context) error { return Say(addr, line) })
		}
	}},
	{"context.AfterFunc", func(t *testing.T, m *member) send {
		return func(addr, line string) error {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			m.Watch(ctx, func() { Say(addr, line) })
			return nil
		}
	}},
	{"server in a test file", func(t *testing.T, m *member) send {
		var s *testServer
		must(t, m.Run(t.Context(), func(context.Context) error { s = new(testServer); return nil }))
		return s.send
	}},
}

type testServer struct{ sent int }

func (s *testServer) send(addr, line string) error {
	s.sent++
	return Say(addr, line)
}

// crosses reports whether a line arrives, by what the receiver has heard.
func crosses(s send, to *member, line string) bool {
	s(to.addr(), line)
	time.Sleep(2 * time.Second)
	return to.HasHeard(line)
}

func TestNothingCrossesAPartition(t *testing.T) {
	skipOnRealGo(t, "it would wait for a minute before its faults")
	for _, w := range ways {
		t.Run(w.name, func(t *testing.T) {
			connections = sync.Pool{}
			c, a, b, receiver := startAll(t)
			fromA, fromB := w.of(t, a), w.of(t, b)
			if !crosses(fromA, receiver, "first") || !crosses(fromB, receiver, "second") {
				t.Fatal("a line is lost without a fault")
			}
			c.Isolate(b.Node)
			if !crosses(fromA, receiver, "beside") || !crosses(Say, b, "client") {
				t.Error("the partition affects others")
			}
			if crosses(fromB, receiver, "isolated") {
				t.Error("a line has crossed the partition")
			}
			c.Heal()
			if !crosses(fromB, receiver, "healed") {
				t.Error("a line is lost after the partition")
			}
		})
	}
}

func TestSharedTransport(t *testing.T) {
	for _, version := range []int{1, 2} {
		t.Run(fmt.Sprint("HTTP", version), func(t *testing.T) {
			c, ctx := dist.Require(t), t.Context()
			var server *httptest.Server
			c.Node(2).Embed(ctx, func(context.Context) error {
				server = httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
				server.EnableHTTP2 = version == 2
				server.StartTLS()
				return nil
			})
			transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, ForceAttemptHTTP2: true}
			client := &http.Client{Transport: transport, Timeout: time.Second}
			get := func(context.Context) error {
				r, err := client.Get(server.URL)
				if err != nil {
					return err
				}
				defer r.Body.Close()
				if r.ProtoMajor != version {
					t.Errorf("the protocol is %s", r.Proto)
				}
				_, err = io.Copy(io.Discard, r.Body)
				return err
			}
			must(t, errors.Join(get(ctx), c.Node(0).Run(ctx, get)))
			c.Isolate(c.Node(1))
			if c.Node(1).Run(ctx, get) == nil {
				t.Error("the isolated node has used another's connection")
			}
			must(t, errors.Join(get(ctx), c.Node(0).Run(ctx, get)))
			c.Node(0).Kill()
			must(t, get(ctx))
			transport.CloseIdleConnections()
			c.Node(2).Kill()
			server.Close() // the standard library's methods do not run as the node
		})
	}
}

func TestListenerOfTheTest(t *testing.T) {
	c := dist.Require(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	a, b := start(t, c.Node(0)), &member{Node: c.Node(1)}
	a.SendOnPooled(l.Addr().String(), "early") // its connection waits in the backlog
	b.Embed(t.Context(), func(context.Context) error {
		b.Server = New()
		return b.Server.Start(b.Dir(), l)
	})
	time.Sleep(time.Second)
	c.Isolate(b.Node)
	if !b.HasHeard("early") || crosses(a.Send, b, "new") || crosses(a.SendOnPooled, b, "pooled") {
		t.Error("the listener does not belong to its node")
	}
	b.Kill()
	l.Close()
}

func TestClosureCallsOtherNodes(t *testing.T) {
	c := dist.Require(t)
	a, b := start(t, c.Node(0)), start(t, c.Node(1))
	c.Isolate(a.Node)
	c.Node(2).Embed(t.Context(), func(context.Context) error {
		if crosses(a.Send, b, "isolated") || !crosses(Say, b, "own") {
			t.Error("a method does not run as its receiver's node")
		}
		return nil
	})
}

func TestLinksOfUndeclaredPorts(t *testing.T) {
	c, a, b, _ := startAll(t)
	c.Link(a.Node, b.Node).Delay(200*time.Millisecond, 0)
	began := time.Now()
	if must(t, a.Send(b.addr(), "slow")); time.Since(began) < 400*time.Millisecond {
		t.Errorf("a slow exchange has taken %v", time.Since(began))
	}
	c.Heal()
	c.Client().Link(b.Node).Cut()
	if crosses(Say, b, "client") || !crosses(a.Send, b, "member") {
		t.Error("the link of the client is not cut, or not only that")
	}
}

//dist:group=member nodes=1 embedded
//dist:group=process nodes=1 ports=line
func TestBesideAProcess(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	m, p := start(t, c.Group("member").Node(0)), c.Group("process").Node(0)
	p.Serve(ctx, serve)
	must(t, m.Send(p.Addr("line"), "first"))
	c.Isolate(m.Node)
	if m.Send(p.Addr("line"), "isolated") == nil {
		t.Error("a line has crossed the partition")
	}
}

func serve(ctx context.Context) error {
	_, err := Open(dist.Self(ctx).Dir(), dist.Self(ctx).ListenAddr("line"))
	return err
}
