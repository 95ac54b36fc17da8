package podnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/links"
)

// Nodes describes the nodes of a cluster that is about to start.
type Nodes struct {
	Cluster string
	Count   int
	Pods    int // the maximum number of pods; nodes are assigned to them round-robin
	Ports   []string
	// Addr is the address by which others reach a port of a node, and Behind is the address that the node binds.
	Addr, Behind func(node int, port string) string
	HostPorts    []int // ports on this machine's 127.0.0.1 that the nodes have to reach from their pods
}

// A Network is the network of a cluster whose nodes are in pods. It implements network.Faults.
type Network struct {
	engine *Engine
	pods   []*pod
	of     []*pod // the pod of each node
	test   *mesh  // the mesh of this process
}

// Join finds pods for the nodes of a cluster, and creates the network between them. Its error is an *engine.Error, unless ctx
// ended.
func (e *Engine) Join(ctx context.Context, nodes Nodes) (*Network, error) {
	pods, err := e.choose(ctx, min(nodes.Count, nodes.Pods), nodes.Pods)
	if err != nil {
		return nil, err
	}
	w := membership{Cluster: nodes.Cluster, Pods: []string{""}, Ports: nodes.Ports, HostPorts: nodes.HostPorts}
	n := &Network{engine: e, pods: pods}
	for _, p := range pods {
		w.Pods = append(w.Pods, p.addr)
	}
	for i := range nodes.Count {
		m := member{Pod: 1 + i%len(pods), Addr: make(map[string]string), Behind: make(map[string]string)}
		for _, port := range nodes.Ports {
			m.Addr[port], m.Behind[port] = nodes.Addr(i, port), nodes.Behind(i, port)
		}
		w.Nodes = append(w.Nodes, m)
		n.of = append(n.of, pods[i%len(pods)])
	}
	n.test = bareMesh(w, func(_ context.Context, addr string, o opening) (net.Conn, error) {
		i := slices.Index(w.Pods, addr)
		return openStream(pods[i-1].mux, o)
	})
	for _, p := range pods {
		p.mu.Lock()
		p.meshes = append(p.meshes, n.test)
		p.mu.Unlock()
	}
	errs := n.each(func(i int, p *pod) error {
		own := w
		own.Pod = i + 1
		_, err := call[nothing](ctx, p.control, methodJoin, own)
		return p.gone("make the network of a pod", err)
	})
	if err := errors.Join(errs...); err != nil {
		n.Close()
		return nil, errs[slices.IndexFunc(errs, func(err error) bool { return err != nil })]
	}
	for _, m := range w.Nodes {
		for _, port := range w.Ports {
			addr, err := netip.ParseAddrPort(m.Addr[port])
			var l *net.TCPListener
			var u *net.UDPConn
			if err == nil {
				l, u, err = network.Listen(addr)
			}
			if err == nil {
				err = n.test.forward(m, port, l, u)
			}
			if err != nil {
				n.Close()
				return nil, fmt.Errorf("set up forwarding from this process to a pod: %w", err)
			}
		}
	}
	return n, nil
}

// each calls act for all pods concurrently.
func (n *Network) each(act func(i int, p *pod) error) []error {
	errs := make([]error, len(n.pods))
	var all sync.WaitGroup
	for i, p := range n.pods {
		all.Go(func() { errs[i] = act(i, p) })
	}
	all.Wait()
	return errs
}

// Away returns where a node runs.
func (n *Network) Away(node int) *engine.Away {
	return &engine.Away{Pod: n.of[node].number, Cluster: n.test.Cluster, Place: node, Dial: dialer(n.test, n.test.Nodes[node].Pod)}
}

// Backend implements network.Faults.
func (n *Network) Backend() string { return "links" }

// faultsTime is how long agents may take to apply a fault.
const faultsTime = 30 * time.Second

func (n *Network) fault(r faultsRequest) (ended int, err error) {
	r.Cluster = n.test.Cluster
	ctx, cancel := context.WithTimeout(context.Background(), faultsTime)
	defer cancel()
	answers := make([]faultsAnswer, len(n.pods))
	errs := n.each(func(i int, p *pod) (err error) {
		if answers[i], err = call[faultsAnswer](ctx, p.control, methodFaults, r); p.isLost() {
			return nil // the pod's nodes have exited, which is reported to their users
		}
		return err
	})
	for _, a := range answers {
		ended += a.Ended
		if a.Unsupported != nil {
			errs = append(errs, a.Unsupported)
		}
	}
	return ended, errors.Join(errs...)
}

// receives reports whether any node has a socket for datagrams.
func (n *Network) receives() bool {
	ctx, cancel := context.WithTimeout(context.Background(), faultsTime)
	defer cancel()
	var any atomic.Bool
	n.each(func(_ int, p *pod) error {
		if bound, err := call[bool](ctx, p.control, methodBound, n.test.Cluster); bound && err == nil {
			any.Store(true)
		}
		return nil
	})
	return any.Load()
}

// Set implements network.Faults.
func (n *Network) Set(conditions map[network.Pair]network.Condition) error {
	if err := links.CheckLoss(conditions, n.receives); err != nil {
		return err
	}
	_, err := n.fault(faultsRequest{Areas: areasOf(conditions)})
	return err
}

// Reset implements network.Faults.
func (n *Network) Reset(pairs []network.Pair) (int, error) {
	if len(pairs) == 0 {
		return 0, nil
	}
	all := make(map[network.Pair]network.Condition, len(pairs))
	for _, p := range pairs {
		all[p] = network.Condition{}
	}
	return n.fault(faultsRequest{Reset: true, Areas: areasOf(all)})
}

// Close implements network.Faults.
func (n *Network) Close() error {
	n.test.close()
	defer n.engine.leave(n.pods)
	ctx, cancel := context.WithTimeout(context.Background(), faultsTime)
	defer cancel()
	n.each(func(_ int, p *pod) error {
		p.mu.Lock()
		p.meshes = slices.DeleteFunc(p.meshes, func(m *mesh) bool { return m == n.test })
		p.mu.Unlock()
		_, err := call[nothing](ctx, p.control, methodLeave, n.test.Cluster)
		return err
	})
	return nil
}

// mayReach reports whether nodes may reach an address of this machine.
func (m *mesh) mayReach(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	number, _ := strconv.Atoi(port)
	return err == nil && host == "127.0.0.1" && slices.Contains(m.HostPorts, number)
}
