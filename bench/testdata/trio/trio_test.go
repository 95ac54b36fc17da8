// Package trio has the small tests with three nodes, with which bench measures what a simulated seed costs. It is
// below testdata so that go test ./... does not build its simulation.
package trio

import (
	"context"
	"io"
	"net"
	"testing"

	"github.com/distkit/dist"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

// greet answers each connection with one line, until the listener is closed.
func greet(l net.Listener) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		io.WriteString(conn, "hello\n")
		conn.Close()
	}
}

func serve(ctx context.Context) error {
	l, err := dist.Self(ctx).Listen("greet")
	if err != nil {
		return err
	}
	go greet(l)
	<-ctx.Done()
	return nil
}

func fetch(_ context.Context, addr string) (string, error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	line, err := io.ReadAll(conn)
	return string(line), err
}

//dist:nodes=3 ports=greet simulate
func TestProcesses(t *testing.T) {
	c := dist.Require(t)
	c.Serve(t.Context(), serve)
	for i, n := range c.Nodes() {
		next := c.Node((i + 1) % c.Size())
		if got, err := dist.Call(t.Context(), n, fetch, next.Addr("greet")); got != "hello\n" {
			t.Errorf("%s got %q, %v", n.Name(), got, err)
		}
	}
}

//dist:nodes=3 embedded simulate
func TestEmbedded(t *testing.T) {
	var addrs []string
	for _, n := range dist.Require(t).Nodes() {
		n.Embed(t.Context(), func(ctx context.Context) error {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				return err
			}
			addrs = append(addrs, l.Addr().String())
			dist.Self(ctx).Cleanup(func() { l.Close() })
			go greet(l)
			return nil
		})
	}
	for _, addr := range addrs {
		if got, err := fetch(t.Context(), addr); got != "hello\n" {
			t.Errorf("got %q, %v from %s", got, err, addr)
		}
	}
}
