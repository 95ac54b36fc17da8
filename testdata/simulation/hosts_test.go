package simulation

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// This file has nodes that rely on being hosts, which they are only in a simulation.

// tellHostname answers each connection with the name of its host.
func tellHostname(ctx context.Context) error {
	name, err := os.Hostname()
	if err != nil {
		return err
	}
	_, declared, _ := net.SplitHostPort(dist.Self(ctx).Addrs("tcp")[0])
	for _, addr := range []string{"localhost:6060", ":8080", ":" + declared} {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			return err
		}
		defer l.Close()
		go func() {
			for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
				io.WriteString(conn, name)
				conn.Close()
			}
		}()
	}
	<-ctx.Done()
	return nil
}

// askHostname returns the answer at an address, or why there is none.
func askHostname(_ context.Context, addr string) (string, error) {
	conn, err := net.DialTimeout("tcp", addr, time.Second)
	if e, ok := errors.AsType[*net.DNSError](err); ok && e.IsNotFound {
		return "unknown", nil
	}
	if err != nil {
		return tcpOutcome(err), nil
	}
	defer conn.Close()
	name, err := io.ReadAll(conn)
	return string(name), err
}

//dist:nodes=2 ports=tcp simulate
func TestHosts(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		ctx := t.Context()
		c.Serve(ctx, tellHostname)
		expect := func(want string, addrs ...string) {
			for _, addr := range addrs {
				if got, err := dist.Call(ctx, c.Node(0), askHostname, addr); got != want {
					t.Errorf("%s: got %q, %v; want %q", addr, got, err, want)
				}
			}
		}
		ips, err := net.LookupHost("node-2")
		if len(ips) != 2 {
			t.Fatalf("node-2 is %v, %v; want an address of each version", ips, err)
		}
		declared := c.Node(1).Addr("tcp")
		ip, port, _ := net.SplitHostPort(declared)
		second := []string{declared, ip + ":8080", "node-2:" + port, "node-2:6060", "node-2:8080", net.JoinHostPort(ips[1], "8080")}
		expect("node-2", second...)
		c.Isolate(c.Node(1))
		expect("hangs", second...)
		expect("node-1", "localhost:6060", "[::1]:8080", "node-1:6060")
		expect("unknown", "node-3:8080")
	})
}

//dist:nodes=1 simulate
func TestOwnNameServer(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		dist.Require(t)
		refusal := errors.New("the test's own server was asked")
		r := net.Resolver{Dial: func(context.Context, string, string) (net.Conn, error) { return nil, refusal }}
		_, err := r.LookupHost(t.Context(), "db.test")
		if e, ok := errors.AsType[*net.DNSError](err); !ok || e.Err != refusal.Error() {
			t.Errorf("got %v, want %v", err, refusal)
		}
	})
}
