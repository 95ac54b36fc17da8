package links

import (
	"io"
	"net"
	"testing"

	"github.com/distkit/dist/internal/network/conformance"
)

func TestConformance(t *testing.T) {
	conformance.Run(t, conformance.Backend{
		Open: func(t *testing.T, _ bool) conformance.Network {
			w := newWorld(t, 3)
			return conformance.Network{Faults: w.Network, Connect: func(to int) (client, server net.Conn) { return w.pair(to) }}
		},
		New:   func() (io.Closer, error) { return New(func() []int { return nil }) },
		Burst: 10 << 10,
	})
}
