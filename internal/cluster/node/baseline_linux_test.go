package node

import (
	"io"
	"net"
	"path/filepath"
	"testing"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
)

func TestConnectionsAreNotListeners(t *testing.T) {
	for network, address := range map[string]string{"tcp": "127.0.0.1:0", "udp": "127.0.0.1:0", "unix": filepath.Join(t.TempDir(), "s")} {
		t.Run(network, func(t *testing.T) {
			keepOpen := func(c io.Closer, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { c.Close() })
			}
			b := newBaseline()
			connections := 1
			if network == "udp" {
				l, err := net.ListenPacket(network, address)
				keepOpen(l, err)
				keepOpen(net.Dial(network, l.LocalAddr().String()))
			} else {
				l, err := net.Listen(network, address)
				keepOpen(l, err)
				keepOpen(net.Dial(network, l.Addr().String()))
				keepOpen(l.Accept())
				connections++
			}
			var r nodeproto.EndReport
			b.Compare(t.Context(), &r)
			if len(r.Listeners) != 1 || len(r.Connections) != connections {
				t.Errorf("listeners %q, connections %q", r.Listeners, r.Connections)
			}
		})
	}
}
