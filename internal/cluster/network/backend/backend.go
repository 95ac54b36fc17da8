// Package backend chooses what makes the network faults of a cluster: package
// [github.com/distkit/dist/internal/cluster/network/links] or package
// [github.com/distkit/dist/internal/cluster/network/namespaces].
//
// "auto" takes links wherever they work, for three reasons:
//
//   - Links can delay, slow down and lose on every kernel, not only on one with
//     netem.
//   - Nodes reach everything else on this machine, and the test reaches every
//     port of a node.
//   - Links count the hits of a fault, and heal without waiting for TCP to
//     retransmit.
//
// Namespaces take the place of links where nobody can find out which process a
// connection comes from. If neither works, the tests run all the same, and each
// network fault is refused with the reason.
package backend

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/links"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/sys/nettrace"
)

// Nodes are those of one cluster.
type Nodes struct {
	Count int
	Ports []string
	// Addr is the address by which others reach a port of a node, Behind another
	// one, which the node can bind in its stead.
	Addr, Behind func(node int, port string) string
	HostPorts    []int        // of this machine's 127.0.0.1, that they are to reach wherever they are
	PIDs         func() []int // by index, at the time; 0 where there is none

	// Hosts are nodes with addresses of their own: containers. Their faults can be made by links
	// only.
	Hosts map[netip.Addr]int
}

// A Network is a cluster's network.
type Network struct {
	network.Faults
	Why string // it was not the first choice; "" where it was

	nodes Nodes
	own   *namespaces.Network // nil: the nodes are in that of this process
}

// New makes the network of nodes that are still to be started, by a backend or
// the best of "auto". Its error is a *network.Unsupported where there can be
// none.
func New(backend string, nodes Nodes) (*Network, error) {
	if nodes.Hosts != nil {
		if backend == namespaces.Backend {
			return nil, &network.Unsupported{Fault: "a fault between containers", Backend: backend, Why: `containers have networks of their own: set faults = "links" in [network]`}
		}
		backend = links.Backend
	}
	n := &Network{nodes: nodes}
	if backend != namespaces.Backend {
		l, err := links.Between(nodes.PIDs, nodes.Count, nodes.Ports, nodes.Addr, nodes.Behind, nodes.Hosts)
		if err == nil {
			if n.Faults = l; nodes.Hosts == nil {
				l.SetLocal()
			}
			return n, nil
		}
		why := (*network.Unsupported)(nil)
		if !errors.As(err, &why) || backend == links.Backend {
			return nil, err
		}
		n.Why = fmt.Sprintf("%s: %s", links.Backend, why.Why)
	}
	own, err := namespaces.Between(nodes.Count, nodes.Ports, nodes.Addr, nodes.HostPorts...)
	if err != nil {
		if u := (*network.Unsupported)(nil); n.Why != "" && errors.As(err, &u) {
			u.Why += "; nor by " + n.Why
		}
		return nil, err
	}
	n.Faults, n.own = own, own
	return n, nil
}

// Of returns the network of nodes between which somebody else makes links.
func Of(f network.Faults, nodes Nodes) *Network { return &Network{Faults: f, nodes: nodes} }

// Host is the network that a node is to be started in; nil: that of this process.
func (n *Network) Host(node int) *namespaces.Host {
	if n == nil || n.own == nil {
		return nil
	}
	return n.own.Host(node)
}

// Proxies returns the links through which the test reaches the nodes; nil if there are none in this process.
func (n *Network) Proxies() *links.Network {
	if n == nil {
		return nil
	}
	if behind, ok := n.Faults.(interface{ Front() *links.Network }); ok {
		return behind.Front()
	}
	l, _ := n.Faults.(*links.Network)
	return l
}

// Listen is the address that a node binds for a port.
func (n *Network) Listen(node int, port string) string {
	if n.own == nil {
		return n.nodes.Behind(node, port)
	}
	return n.nodes.Addr(node, port)
}

// String says by what faults are made, and why: "namespaces (links: …)".
func (n *Network) String() string {
	if _, ok := n.Faults.(*links.Network); ok && nettrace.Available() != nil {
		return fmt.Sprintf("%s (brief traffic that bypasses them goes undetected: %v)", n.Backend(), nettrace.Available())
	}
	if n.Why == "" {
		return n.Backend()
	}
	return n.Backend() + " (" + n.Why + ")"
}
