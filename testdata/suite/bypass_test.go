package suite

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// A route is a way to a node.
type route struct {
	Network string // tcp or udp
	Addr    string // to listen on: "" is the declared port, "own" another one of the same host
	Send    string // sendto or sendmsg; "": over a connection
	Source  string // to send from: "addr", "listen" or ""
	Keep    bool   // the socket stays open
}

// mirror tells each client its address, and returns where it listens.
func mirror(ctx context.Context, r route) (string, error) {
	self := dist.Self(ctx)
	switch r.Addr {
	case "":
		r.Addr = self.ListenAddr("a")
	case "own":
		r.Addr = hostOf(self.ListenAddr("a")) + ":0"
	}
	if r.Network == "udp" {
		c, err := net.ListenPacket("udp", r.Addr)
		if err != nil {
			return "", err
		}
		go func() {
			for {
				_, from, err := c.ReadFrom(make([]byte, 1))
				if err != nil {
					return
				}
				c.WriteTo([]byte(from.String()), from)
			}
		}()
		return c.LocalAddr().String(), nil
	}
	l, err := net.Listen("tcp", r.Addr)
	if err != nil {
		return "", err
	}
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			self.Cleanup(func() { c.Close() })
			fmt.Fprint(c, c.RemoteAddr())
		}
	}()
	return l.Addr().String(), nil
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

// visit returns the host that a mirror sees.
func visit(ctx context.Context, r route) (string, error) {
	var source net.IP
	switch r.Source {
	case "addr":
		source = net.ParseIP(hostOf(dist.Self(ctx).Addr("a")))
	case "listen":
		source = net.ParseIP(hostOf(dist.Self(ctx).ListenAddr("a")))
	}
	c, err := r.open(source)
	if err != nil {
		return "", err
	}
	if r.Keep {
		dist.Self(ctx).Cleanup(func() { c.Close() })
	} else {
		defer c.Close()
	}
	return reflection(c)
}

func reflection(c net.Conn) (string, error) {
	c.SetDeadline(time.Now().Add(time.Minute))
	buf := make([]byte, 100)
	n, err := c.Read(buf)
	return hostOf(string(buf[:n])), err
}

func (r route) open(source net.IP) (net.Conn, error) {
	if r.Network == "tcp" {
		return (&net.Dialer{LocalAddr: &net.TCPAddr{IP: source}}).Dial("tcp", r.Addr)
	}
	to, err := net.ResolveUDPAddr("udp", r.Addr)
	if err != nil {
		return nil, err
	}
	if r.Send == "" {
		c, err := net.DialUDP("udp", &net.UDPAddr{IP: source}, to)
		if err == nil {
			_, err = c.Write([]byte{1})
		}
		return c, err
	}
	c, err := net.ListenUDP("udp", &net.UDPAddr{IP: source})
	if err == nil && r.Send == "sendto" {
		_, err = c.WriteTo([]byte{1}, to)
	} else if err == nil {
		_, _, err = c.WriteMsgUDP([]byte{1}, nil, to)
	}
	return c, err
}

// to starts a mirror on a node, and returns the route to where that listens.
func (r route) to(t *testing.T, n *dist.Node) route {
	t.Helper()
	addr, err := dist.Call(t.Context(), n, mirror, r)
	if err != nil {
		t.Fatal("WRONG: ", err)
	}
	r.Addr = addr
	return r
}

func (r route) from(t *testing.T, n *dist.Node) string {
	t.Helper()
	seen, err := dist.Call(t.Context(), n, visit, r)
	if err != nil {
		t.Fatal("WRONG: ", err)
	}
	return seen
}

var routes = map[string]route{
	"listen":        {Network: "tcp"},
	"own":           {Network: "tcp", Addr: "own"},
	"localhost":     {Network: "tcp", Addr: "127.0.0.1:0"},
	"udp-connected": {Network: "udp", Addr: "own"},
	"udp-sendto":    {Network: "udp", Send: "sendto"},
	"udp-sendmsg":   {Network: "udp", Addr: "own", Send: "sendmsg"},
}

// Every subtest of TestBypassed must fail.
//
//dist:nodes=2 ports=a
func TestBypassed(t *testing.T) {
	try := func(name string, r route, steps func(c *dist.Cluster, l *dist.Link, talk func())) {
		t.Run(name, func(t *testing.T) {
			c := dist.Require(t)
			r := r.to(t, c.Node(1))
			steps(c, c.Link(c.Node(0), c.Node(1)), func() { r.from(t, c.Node(0)) })
		})
	}
	for name, r := range routes {
		try("brief-"+name, r, func(_ *dist.Cluster, l *dist.Link, talk func()) { l.Cut(); talk(); l.Heal() })
		if r.Keep = true; r.Send == "" {
			try("open-"+name, r, func(_ *dist.Cluster, l *dist.Link, talk func()) { talk(); l.Cut() })
		}
	}
	try("open-reset", route{Network: "tcp", Keep: true}, func(_ *dist.Cluster, l *dist.Link, talk func()) { talk(); l.Reset() })
	try("brief-delay", routes["own"], func(_ *dist.Cluster, l *dist.Link, talk func()) { l.Delay(time.Second, 0); talk() })
	try("brief-bandwidth", routes["own"], func(_ *dist.Cluster, l *dist.Link, talk func()) { l.Bandwidth(1); talk() })
	try("brief-loss", routes["udp-sendto"], func(_ *dist.Cluster, l *dist.Link, talk func()) { l.Loss(1); talk() })
	try("brief-restarted", routes["own"], func(c *dist.Cluster, l *dist.Link, talk func()) {
		l.Cut()
		c.Node(0).Restart(t.Context())
		talk()
		c.Node(0).Kill()
	})
}

// TestNoBypass has direct traffic that no fault applies to.
//
//dist:nodes=3 ports=a
func TestNoBypass(t *testing.T) {
	c := dist.Require(t)
	var all []route
	for _, r := range routes {
		all = append(all, r.to(t, c.Node(1)))
	}
	for _, r := range all {
		r.from(t, c.Node(0)) // before the cut
	}
	c.Isolate(c.Node(0))
	for _, r := range all {
		for _, r.Keep = range []bool{false, true} {
			r.from(t, c.Node(1)) // itself
			r.from(t, c.Node(2)) // the same side
			own, err := r.open(nil)
			if err != nil {
				t.Fatal(err)
			}
			defer own.Close()
			if _, err := reflection(own); err != nil {
				t.Fatal(err)
			}
			if !r.Keep {
				own.Close()
			}
		}
	}
	c.Heal()
}

//dist:nodes=2 ports=a
func TestSourceAddress(t *testing.T) {
	c := dist.Require(t)
	_ = c.Isolate // so that the cluster has links
	for _, network := range []string{"tcp", "udp"} {
		route{Network: network}.to(t, c.Node(1))
		for _, source := range []string{"addr", "listen"} {
			got := route{Network: network, Addr: c.Node(1).Addr("a"), Source: source}.from(t, c.Node(0))
			if want := hostOf(c.Node(0).Addr("a")); got != want {
				t.Errorf("%s from the %s host is seen as %s, want %s", network, source, got, want)
			}
		}
	}
}
