package dist

import (
	"errors"
	"fmt"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/nodeset"
)

// A Client is the test as one more end of links. Its traffic is what the test process, and the
// commands that it starts with package os/exec, exchange with the [Node.Addr] of a node, by TCP or
// UDP. Calls, readiness probes and [Node.Exec] are no part of it.
//
// [Cluster.Partition] and [Cluster.Isolate] neither cut nor heal the client's links.
// [Cluster.Heal] ends their faults. They behave as with the backend "links", whichever is in use.
// Links to pods are refused.
type Client struct{ c *Cluster }

// Client returns the test's own end of the network:
//
//	c.Client().Link(n).Cut()             // requests wait
//	c.Client().Link(n).Replies().Sever() // requests arrive, their replies are lost
func (c *Cluster) Client() *Client { return &Client{c} }

// Link returns the link that carries what the client sends to a node. [Link.Replies] selects the
// other direction, and [Link.Both] both.
func (cl *Client) Link(to *Node) *Link { return cl.Links([]*Node{to}) }

// Links returns the links from the client to some nodes as one.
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

// Replies returns the direction of a [Client]'s link that carries what the node sends back.
// While only that is cut or severed, requests still arrive, on new connections too, and the
// client waits for an answer until its own deadline. When the link heals, the replies arrive
// late after [Link.Cut]. After [Link.Sever] they never do: the connections are reset.
//
// On a link between nodes, any fault of the result fails the test.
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
