package links

import (
	"io"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/conformance"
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

func TestEachFieldOfAConditionHasAnEffect(t *testing.T) {
	w := newWorld(t, 2)
	conformance.CheckFields(t, func(t *testing.T, c network.Condition) (any, error) {
		w.Network.mu.Lock()
		clear(w.chances)
		d := w.direction(0, 1, c)
		w.Network.mu.Unlock()
		return arrivals(t, c, d), nil
	})
}

// arrivals sends numbered datagrams along a route, in fake time. It returns the numbers that arrive at once, and in each
// 100 ms of the next three seconds.
func arrivals(t *testing.T, c network.Condition, d *direction) (numbers [][]byte) {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(patience))
	synctest.Test(t, func(t *testing.T) {
		r := newRoute(conn, conn.LocalAddr().(*net.UDPAddr).AddrPort())
		defer r.end()
		r.set(c, d)
		for i := range byte(20) {
			r.send([]byte{i})
		}
		for range 31 {
			synctest.Wait()
			r.write(nil) // an empty datagram ends the interval
			var got []byte
			for b := make([]byte, 1); ; got = append(got, b[0]) {
				n, err := conn.Read(b)
				if err != nil {
					t.Fatal(err)
				}
				if n == 0 {
					break
				}
			}
			slices.Sort(got)
			numbers = append(numbers, got)
			time.Sleep(100 * time.Millisecond)
		}
	})
	return numbers
}
