//dist:nodes=3 embedded
package embedded

import (
	"context"
	"testing"

	"github.com/distkit/dist"
)

// A member is a node with its newest server.
type member struct {
	*dist.Node
	*Server
}

// start embeds a server that comes back at the same address.
func start(t testing.TB, n *dist.Node) *member {
	m, addr := &member{Node: n}, "127.0.0.1:0"
	n.Embed(t.Context(), func(context.Context) (err error) {
		if m.Server, err = Open(n.Dir(), addr); err == nil {
			addr = m.Server.Addr
		}
		return err
	})
	return m
}

// open is a start for dist.Embed.
func open(_ context.Context, n *dist.Node) (*Server, error) { return Open(n.Dir(), "127.0.0.1:0") }

func (m *member) addr() string { return m.Server.Addr }

func startAll(t testing.TB) (c *dist.Cluster, a, b, third *member) {
	c = dist.Require(t)
	return c, start(t, c.Node(0)), start(t, c.Node(1)), start(t, c.Node(2))
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
