package dist

import (
	"errors"
	"fmt"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/nodeset"
)

// A Client is the test as a network endpoint. Its traffic is the TCP and UDP that the test process,
// and commands it starts with os/exec, exchange with a [Node.Addr]. Calls, readiness probes and
// [Node.Exec] are not affected.
//
// [Cluster.Partition] and [Cluster.Isolate] neither cut nor heal the client's links; [Cluster.Heal]
// heals them. They are always implemented by dist's proxy, even if the network faults of the nodes
// use namespaces. Links to pods are not supported.
type Client struct{ c *Cluster }

// Client returns the test's own end of the network:
//
//	c.Client().Link(n).Cut()             // requests wait
//	c.Client().Link(n).Replies().Sever() // requests arrive, their replies are lost
func (c *Cluster) Client() *Client { return &Client{c} }

// Link returns the link that carries the client's traffic to a node. [Link.Replies] selects the
// other direction, and [Link.Both] selects both directions.
func (cl *Client) Link(to *Node) *Link { return cl.Links([]*Node{to}) }

// Links returns the client's links to the given nodes as one Link.
func (cl *Client) Links(to []*Node) *Link {
	err := cl.c.owns(to...)
	if len(to) == 0 {
		err = fault.ErrEmptyLink
	}
	if err != nil {
		return &Link{c: cl.c, err: fmt.Errorf("link of the client: %w", err)}
	}
	return &Link{c: cl.c, ends: &fault.Op{Nodes: []string{fault.ClientName}, Peers: nodeset.Names(to)}}
}

// Replies returns the direction of a [Client]'s link from the node to the client. If only that
// direction is cut or severed, requests still arrive, even on new connections, and the client
// blocks until its own deadline. Healing delivers the replies after [Link.Cut], and resets the
// connections instead after [Link.Sever].
//
// If l is a link between nodes, any fault on the result fails the test.
func (l *Link) Replies() *Link {
	switch {
	case l.err != nil:
		return l
	case l.ends.Nodes[0] == fault.ClientName:
		return &Link{c: l.c, ends: &fault.Op{Nodes: l.ends.Peers, Peers: l.ends.Nodes}}
	case l.ends.Peers[0] == fault.ClientName:
		return &Link{c: l.c, ends: &fault.Op{Nodes: l.ends.Nodes, Peers: l.ends.Peers}}
	}
	return &Link{c: l.c, err: errors.New("select the replies of a link: only the links of c.Client() have replies: between nodes, c.Link(b, a) carries all that b sends to a, replies included")}
}
