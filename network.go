package dist

import (
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/text/nodeset"
)

// Partition splits the network into sides. From now on nodes reach only the
// nodes of their own side. Nodes that are on no side form one more. Partition
// replaces all earlier cuts, whoever made them. Delays, bandwidths and losses
// stay, and so do the faults of [Cluster.Client].
//
// Connections between sides stay open, and nothing arrives on them until
// [Cluster.Heal]. New connections wait. To lose what is sent meanwhile, use [Link.Sever].
//
// The Partition of a [Cluster.Group] is about the links among its nodes.
func (c *Cluster) Partition(sides ...[]*Node) error {
	c.held.T().Helper()
	if err := c.owns(slices.Concat(sides...)...); err != nil {
		return c.refuse(fmt.Errorf("partition: %w", err))
	}
	op := fault.Op{Kind: fault.Partition, Nodes: nodeset.Names(c.nodes)}
	for _, side := range sides {
		op.Sides = append(op.Sides, nodeset.Names(side))
	}
	return c.apply(op)
}

// Isolate cuts a node off from all other nodes, in both directions. Earlier
// cuts stay. The Isolate of a [Cluster.Group] cuts it off from the others in the group.
func (c *Cluster) Isolate(n *Node) error {
	c.held.T().Helper()
	if err := c.owns(n); err != nil {
		return c.refuse(fmt.Errorf("isolate: %w", err))
	}
	return c.apply(fault.Op{Kind: fault.Isolate, Nodes: []string{n.Name()}, Peers: nodeset.Names(c.nodes)})
}

// Heal ends all network faults, those of [Cluster.Client] too. It returns when connections that were held up
// go on; those of severed links are reset. Datagrams that were sent across a cut are lost. The Heal of a [Cluster.Group] ends
// the faults of links among its nodes, and of the client's links to them.
func (c *Cluster) Heal() error {
	c.held.T().Helper()
	return c.apply(fault.Op{Kind: fault.Heal, Nodes: nodeset.Names(c.nodes)})
}

// Link returns the link between two nodes in one direction. The link carries what
// the node from sends to the node to, whichever of them opened the connection.
func (c *Cluster) Link(from, to *Node) *Link { return c.Links([]*Node{from}, []*Node{to}) }

// Links returns all links from some nodes to others as one, in one direction. The nodes may be
// of any group:
//
//	c.Links(brokers.Nodes()[:1], workers.Nodes()).Both().Cut()
func (c *Cluster) Links(from, to []*Node) *Link {
	err := c.owns(slices.Concat(from, to)...)
	if len(from) == 0 || len(to) == 0 {
		err = fault.ErrEmptyLink
	}
	if err != nil {
		return &Link{c: c, err: fmt.Errorf("link: %w", err)}
	}
	return &Link{c: c, ends: &fault.Op{Nodes: nodeset.Names(from), Peers: nodeset.Names(to)}}
}

// owns says why some node is not one of the test's; nil if all are.
func (c *Cluster) owns(nodes ...*Node) error {
	for _, n := range nodes {
		switch {
		case n == nil:
			return fmt.Errorf("the node is nil")
		case n.held != c.held:
			return fmt.Errorf("%s is a node of another cluster", n.Name())
		}
	}
	return nil
}

// A Link is the link between two nodes, or between the [Client] and a node, in one direction or
// both. A fault of a link holds for open connections and for new ones. Its method returns when the
// fault has taken effect. All faults of a link last until [Link.Heal],
// [Cluster.Heal] or the end of the test. The next [Cluster.Partition] replaces
// a cut between nodes as well.
type Link struct {
	c    *Cluster
	ends *fault.Op // nil with err
	err  error
}

// Both returns the link between the same nodes in both directions.
func (l *Link) Both() *Link {
	if l.err != nil {
		return l
	}
	return &Link{c: l.c, ends: &fault.Op{Nodes: l.ends.Nodes, Peers: l.ends.Peers, Both: true}}
}

// Cut stops all traffic in the direction of the link. Traffic in the other
// direction still arrives on open connections. A new connection waits, whoever
// opens it, because it needs both directions; but see [Link.Replies].
func (l *Link) Cut() error {
	l.c.held.T().Helper()
	return l.apply(fault.Cut, fault.Args{})
}

// Sever stops all traffic in the direction of the link, as [Link.Cut] does. When the link heals, what
// was sent meanwhile is lost, instead of arriving late: connections between the two nodes end in a
// reset, at both ends, and new ones work. So a node receives only the messages that the others send
// after healing. TCP keep-alives fail across a severed link. A connection that [Node.PowerOff] has
// left half-open is not reset until its remaining end sends something.
//
// Whole sides are severed by the links between them, and a node by its links to all:
//
//	c.Links(c.Nodes()[:2], c.Nodes()[2:]).Both().Sever()
//	c.Links([]*dist.Node{n}, c.Nodes()).Both().Sever()
//
// A severed link stays severed if it is cut later.
func (l *Link) Sever() error {
	l.c.held.T().Helper()
	return l.apply(fault.Sever, fault.Args{})
}

// Heal ends all faults of this link. Healing a link from [Client.Link] also heals its
// [Link.Replies].
func (l *Link) Heal() error {
	l.c.held.T().Helper()
	if l.err == nil && l.ends.Nodes[0] == fault.ClientName {
		l = l.Both()
	}
	return l.apply(fault.Heal, fault.Args{})
}

// Delay lets everything arrive later: by delay, and by a random time of up to
// jitter on top. Each of the two is an hour at most. The order is kept. Two
// zeros end the delay.
func (l *Link) Delay(delay, jitter time.Duration) error {
	l.c.held.T().Helper()
	return l.apply(fault.Delay, fault.Args{Delay: delay, Jitter: jitter})
}

// Bandwidth limits how many bytes arrive in a second. 0 is no limit. With the
// backend "links" each connection has this bandwidth for itself. With
// "namespaces" all connections of the link share it.
func (l *Link) Bandwidth(bytesPerSecond int64) error {
	l.c.held.T().Helper()
	return l.apply(fault.Bandwidth, fault.Args{Rate: bytesPerSecond})
}

// Loss drops a fraction of the packets at random: 0.3 is 30 %, and 0 is none.
//
// With the backend "links" the packets are datagrams, and connections lose
// nothing. TCP would only become slower, and [Link.Delay] has that effect. While no node receives
// datagrams at its ports, Loss is an error, so start the receivers first. With "namespaces"
// connections lose packets as well and send them again.
//
// The test's log has the seed. With DIST_SEED set to that seed, the same
// packets are lost again, as long as the nodes send the same packets. "namespaces" needs Linux 6.7
// for that.
func (l *Link) Loss(fraction float64) error {
	l.c.held.T().Helper()
	return l.apply(fault.Loss, fault.Args{Fraction: fraction})
}

// Reset ends the open connections between the two nodes, as a router does when it
// has lost its state. New connections are not affected.
func (l *Link) Reset() error {
	l.c.held.T().Helper()
	return l.apply(fault.Reset, fault.Args{})
}

func (l *Link) apply(kind string, args fault.Args) error {
	l.c.held.T().Helper()
	if l.err != nil {
		return l.c.refuse(l.err)
	}
	op := *l.ends
	op.Kind, op.Args = kind, args
	return l.c.apply(op)
}
