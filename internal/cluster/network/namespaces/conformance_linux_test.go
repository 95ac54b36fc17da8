package namespaces

import (
	"io"
	"net"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/conformance"
)

func TestConformance(t *testing.T) {
	bothWays(t, func(t *testing.T) {
		conformance.Run(t, conformance.Backend{
			Open:   openListening,
			New:    func() (io.Closer, error) { return Between(1, []string{"a"}, addresses()) },
			Burst:  64 << 10,
			Aborts: true,
		})
	})
}

// This looks at what the kernel is asked for, because many kernels lack netem.
func TestEachFieldOfAConditionHasAnEffect(t *testing.T) {
	conformance.CheckFields(t, func(_ *testing.T, c network.Condition) (any, error) {
		shape := shapeOf(c)
		return []any{netemOf(shape), shape.Seed}, needsProxy(c)
	}, "Cut") // it is not netem's job
}

func openListening(t *testing.T, shaped bool) conformance.Network {
	openNetwork := open
	if shaped {
		openNetwork = openShaped
	}
	n := openNetwork(t, 3)
	listeners := map[int]net.Listener{1: listen(t, n.Host(1)), 2: listen(t, n.Host(2))}
	return conformance.Network{Faults: n, Connect: func(to int) (client, server net.Conn) {
		t.Helper()
		client, err := n.Host(0).Dial(t.Context(), "tcp", n.Host(to).at())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		if server, err = listeners[to].Accept(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { server.Close() })
		return client, server
	}}
}

// listen returns a TCP listener in a node's network.
func listen(t *testing.T, h *Host) net.Listener {
	t.Helper()
	f := h.bind(t, unix.SOCK_STREAM)
	if err := unix.Listen(int(f.Fd()), 100); err != nil {
		t.Fatal(err)
	}
	l, err := net.FileListener(f)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}
