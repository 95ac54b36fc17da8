package podnode

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/links"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/mux"
)

// A mesh is the network of one cluster, as seen from one pod or from the test process. All nodes are reachable there at their
// usual addresses. Nodes in other pods are reached through a forwarder.
type mesh struct {
	membership
	open  func(ctx context.Context, addr string, o opening) (net.Conn, error) // opens a stream to the agent at an address
	links *links.Network                                                      // nil in the test process, which faults do not affect

	forwarders map[netip.AddrPort]*forwarder // by the address that the node binds
	ctx        context.Context               // ends when the mesh is closed
	cancel     context.CancelFunc

	idle  time.Duration // see idleFlow
	mu    sync.Mutex
	pipes map[int]*pipe // for datagrams, by pod
	flows map[flowKey]*net.UDPConn
}

// A forwarder accepts connections and datagrams for a port of a node that is in another pod.
type forwarder struct {
	pod    int
	behind netip.AddrPort
	tcp    *net.TCPListener
	udp    *net.UDPConn
}

// newMesh creates a mesh with links, in a pod. pids returns the process IDs of the pod's nodes, by node index.
func newMesh(w membership, open func(context.Context, string, opening) (net.Conn, error), pids func() []int) (*mesh, error) {
	m := bareMesh(w, open)
	addrs := make(map[string]string) // the forwarders' addresses, by the address that the node binds
	for _, n := range w.Nodes {
		for _, port := range w.Ports {
			if n.Pod == w.Pod {
				continue
			}
			l, u, err := mux.Listen(netip.AddrFrom4([4]byte{127, 0, 0, 1}))
			if err == nil {
				err = m.forward(n, port, l, u)
			}
			if err != nil {
				m.close()
				return nil, fmt.Errorf("make a way to another pod: %w", err)
			}
			addrs[n.Behind[port]] = l.Addr().String()
		}
	}
	var err error
	m.links, err = links.Between(pids, len(w.Nodes), w.Ports,
		func(i int, port string) string { return w.Nodes[i].Addr[port] },
		func(i int, port string) string {
			if to, ok := addrs[w.Nodes[i].Behind[port]]; ok {
				return to
			}
			return w.Nodes[i].Behind[port]
		}, nil)
	if err != nil {
		m.close()
		return nil, err
	}
	return m, nil
}

func bareMesh(w membership, open func(context.Context, string, opening) (net.Conn, error)) *mesh {
	m := &mesh{
		membership: w, open: open, forwarders: make(map[netip.AddrPort]*forwarder), pipes: make(map[int]*pipe), flows: make(map[flowKey]*net.UDPConn), idle: idleFlow,
	}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// forward forwards the traffic that arrives at a TCP listener and a UDP socket to a port of a node.
func (m *mesh) forward(n member, port string, l *net.TCPListener, u *net.UDPConn) error {
	behind, err := netip.ParseAddrPort(n.Behind[port])
	if err != nil {
		return err
	}
	f := &forwarder{pod: n.Pod, behind: behind, tcp: l, udp: u}
	m.forwarders[behind] = f
	go mux.Forward(l, func(netip.AddrPort) (net.Conn, error) { return m.dial(m.ctx, f.pod, behind.String()) })
	go m.takeDatagrams(f)
	return nil
}

// isForwarder reports whether an address belongs to one of the mesh's forwarders, and so not to a node.
func (m *mesh) isForwarder(listen netip.AddrPort) bool {
	for _, f := range m.forwarders {
		if f.tcp.Addr().(*net.TCPAddr).AddrPort() == listen {
			return true
		}
	}
	return false
}

// dial connects to an address in a pod. If the dial fails in the pod, the error is ECONNREFUSED.
func (m *mesh) dial(ctx context.Context, pod int, addr string) (net.Conn, error) {
	c, err := m.open(ctx, m.Pods[pod], opening{Kind: kindDial, Cluster: m.Cluster, Addr: addr})
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { c.SetReadDeadline(time.Unix(1, 0)) })
	defer stop()
	var status [1]byte
	if _, err := io.ReadFull(c, status[:]); err != nil {
		c.Close()
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		return nil, syscall.ECONNREFUSED
	}
	return c, nil
}

// accept serves a stream from another pod, or from the test process.
func (m *mesh) accept(c net.Conn, o opening) {
	if o.Kind == kindDatagrams {
		m.readDatagrams(c, o.Pod)
		c.Close()
		return
	}
	ctx, cancel := context.WithTimeout(m.ctx, mux.Lost)
	defer cancel()
	there, err := (&net.Dialer{}).DialContext(ctx, "tcp4", o.Addr)
	if err != nil {
		c.Close()
		return
	}
	if _, err := c.Write([]byte{1}); err != nil {
		there.Close()
		c.Close()
		return
	}
	mux.Join(c, there)
}

// openStream opens a stream, and sends the opening that says what it is for.
func openStream(m *mux.Mux, o opening) (net.Conn, error) {
	s, err := m.Open()
	if err != nil {
		return nil, err
	}
	if err := wire.Greet(s, o); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// faults sets conditions, or resets connections, on the pairs that include a node in this pod. Only connections of those nodes
// begin here.
func (m *mesh) faults(r faultsRequest) (a faultsAnswer, err error) {
	here := func(node int) bool { return m.Nodes[node].Pod == m.Pod }
	if r.Reset {
		var pairs []network.Pair
		for _, area := range r.Areas {
			area.pairs(here, func(p network.Pair) { pairs = append(pairs, p) })
		}
		a.Ended, err = m.links.Reset(pairs)
		return a, err
	}
	conditions := make(map[network.Pair]network.Condition)
	for _, area := range r.Areas {
		area.pairs(here, func(p network.Pair) { conditions[p] = area.Condition })
	}
	err = m.links.Set(conditions)
	if u, ok := errors.AsType[*network.Unsupported](err); ok {
		return faultsAnswer{Unsupported: u}, nil
	}
	return a, err
}

func (m *mesh) close() {
	m.cancel()
	if m.links != nil {
		m.links.Close()
	}
	for _, f := range m.forwarders {
		f.tcp.Close()
		f.udp.Close()
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.pipes {
		p.close()
	}
	for _, c := range m.flows {
		c.Close()
	}
}
