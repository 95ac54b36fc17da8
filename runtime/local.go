package runtime

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sort"
	"strings"

	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/failure/misuse"
	"github.com/distkit/dist/internal/text/spelling"
	"github.com/distkit/dist/runtime/diagnostics"
)

// Local is a node as the functions that run on it see it. It lasts as long as
// the test has the cluster, which is called the lease. It is safe for
// concurrent use.
type Local node.Lease

// Local is a defined type rather than an alias, so that its methods are documented here and
// those of node.Lease stay internal.
func (l *Local) lease() *node.Lease { return (*node.Lease)(l) }

func (l *Local) id() *nodeproto.Identity { return l.lease().Identity() }

// Name returns the node's name, "node-1" for index 0. If the test has groups of nodes, it is
// "worker-1" for the first of the group worker.
func (l *Local) Name() string { return l.id().Name }

// Index returns the node's place in its group, from 0. If the test names no groups, all nodes
// of the cluster are one group, here and in the other methods.
func (l *Local) Index() int { return l.id().Index }

// Size returns the number of nodes in this node's group.
func (l *Local) Size() int { return l.id().Size }

// Names returns the names of the nodes in this node's group, by index, this node's included.
func (l *Local) Names() []string { return l.id().Names() }

// Group returns a group of the cluster by its name: to reach its nodes, not to do anything to
// them. It panics if the test has no such group.
func (l *Local) Group(name string) *LocalGroup {
	var names []string
	for i := range l.id().Groups {
		g := &l.id().Groups[i]
		if g.Group == name {
			return &LocalGroup{g}
		}
		names = append(names, g.Group)
	}
	if names == nil {
		misuse.Panic(node.Misuse(fmt.Sprintf("dist: Local.Group(%q): the test names no groups: add group=NAME to its directives", name)))
	}
	misuse.Panic(node.Misuse(fmt.Sprintf("dist: Local.Group(%q): there is no such group; %sthe test has %s", name, spelling.DidYouMean(name, names), strings.Join(names, ", "))))
	return nil // not reached
}

// A LocalGroup is a group of nodes as the functions on any node of the cluster see it.
type LocalGroup struct{ id *nodeproto.GroupIdentity }

// Size returns the number of nodes in the group.
func (g *LocalGroup) Size() int { return g.id.Size }

// Names returns the names of the group's nodes, by index.
func (g *LocalGroup) Names() []string { return g.id.Names() }

// Addrs returns the addresses of a named port on the group's nodes, by index. It panics if the
// test has not asked for the port in this group.
func (g *LocalGroup) Addrs(port string) []string {
	addrs, ok := g.id.Addrs[port]
	if !ok {
		unknownPort("LocalGroup.Addrs", port, g.id)
	}
	return slices.Clone(addrs)
}

// URL returns what clients connect to on the group's first node, as dist.Node.URL does. It panics if there is no such URL.
func (g *LocalGroup) URL() string {
	if g.id.URL == "" {
		misuse.Panic(node.Misuse("dist: LocalGroup.URL: group " + g.id.Group + " has no URL: set url in the section of its program, or use Addrs"))
	}
	return g.id.URL
}

// Dir returns a directory for the node's data. The directory is empty when the
// lease begins, kept through a restart, and removed when the lease ends. Dir
// panics if the directory cannot be created.
func (l *Local) Dir() string {
	if !l.lease().Ended() {
		// Only now: see Node.DirName of package manager.
		if err := os.MkdirAll(l.id().Dir, 0o700); err != nil {
			panic(fmt.Sprintf("dist: Local.Dir: %v", err))
		}
	}
	return l.id().Dir
}

// Context returns a context that ends with the lease. The ctx of a function
// ends with the call. So use Context for what goes on between calls, for
// example a server.
func (l *Local) Context() context.Context { return l.lease().Context() }

// ListenAddr returns the address, as host:port, that this node binds for a
// named port. With network faults it differs from [Local.Addr]. It panics if
// the test has not asked for the port.
func (l *Local) ListenAddr(port string) string { return l.listenAddr("ListenAddr", port) }

func (l *Local) listenAddr(method, port string) string {
	addr, ok := l.id().Listen[port]
	if !ok {
		unknownPort("Local."+method, port, &l.id().GroupIdentity)
	}
	return addr
}

// Addr returns the address, as host:port, under which others reach a named port
// of this node. A node that tells others its address has to tell this one. It
// panics if the test has not asked for the port.
func (l *Local) Addr(port string) string { return l.addrs("Addr", port)[l.id().Index] }

// Addrs returns the addresses of a named port on the nodes of this node's group, by
// index, this node's included. It panics if the test has not asked for the port.
func (l *Local) Addrs(port string) []string { return slices.Clone(l.addrs("Addrs", port)) }

func (l *Local) addrs(method, port string) []string {
	addrs, ok := l.id().Addrs[port]
	if !ok {
		unknownPort("Local."+method, port, &l.id().GroupIdentity)
	}
	return addrs
}

func unknownPort(method, port string, g *nodeproto.GroupIdentity) {
	var known []string
	for name := range g.Addrs {
		known = append(known, name)
	}
	sort.Strings(known)
	has := "it asked for none"
	if len(known) > 0 {
		has = "it asked for " + strings.Join(known, ", ")
	}
	of := ""
	if g.Group != "" {
		of = " in group " + g.Group
	}
	misuse.Panic(node.Misuse(fmt.Sprintf("dist: %s(%q): the test did not ask for this port%s (%s): %s", method, port, of, has, nodeproto.AskForPort)))
}

// Listen listens on a named port, over TCP. dist closes the listener when the
// lease ends. If the address is taken, the error says by whom. Listen panics if
// the test has not asked for the port.
func (l *Local) Listen(port string) (net.Listener, error) {
	return listen(l, "listen on", port, l.listenAddr("Listen", port), net.Listen, "tcp")
}

// ListenPacket is [Local.Listen] for UDP. A port can be used for both. The node
// should also send from this socket: then receivers see the node's Addr as the
// sender.
func (l *Local) ListenPacket(port string) (net.PacketConn, error) {
	return listen(l, "receive datagrams on", port, l.listenAddr("ListenPacket", port), net.ListenPacket, "udp")
}

func listen[T io.Closer](l *Local, op, port, addr string, listen func(network, address string) (T, error), network string) (T, error) {
	c, err := listen(network, addr)
	if err != nil {
		f := diagnostics.Failure{
			Phase: diagnostics.PhaseCall, Op: fmt.Sprintf("%s port %q of %s", op, port, l.id().Name),
			Node: l.id().Name, Name: port, Address: addr, Err: err, PID: os.Getpid(),
		}
		diagnostics.Gather(l.Context(), &f)
		var none T
		return none, diagnostics.Diagnose(f)
	}
	l.Cleanup(func() { c.Close() })
	return c, nil
}

// Cleanup calls f when the lease ends, or before the node is stopped or
// restarted. Functions that were added last are called first. A node that is
// killed calls none.
func (l *Local) Cleanup(f func()) { l.lease().Cleanup(f) }

// Barrier waits until every node in this node's group, or in the cluster if it has no groups, has
// called Barrier with the same name. It also waits for the test after
// [github.com/distkit/dist.Cluster.Join], and does not wait for nodes passed to
// [github.com/distkit/dist.Cluster.Leave]. Barriers of different tests are independent.
//
// A name can be reused, for example in a loop: the next call waits until all nodes arrive again.
// Concurrent calls on one node count as one arrival.
//
// A failed barrier returns a *BarrierError, which lists who arrived, who is missing, and where the
// missing nodes are:
//
//   - If ctx is done, only this caller gets the error, which wraps ctx.Err(). Its arrival is
//     withdrawn, and the others keep waiting.
//   - If a node exits, on its own or by a fault, all waiters immediately get an error that says
//     how. So do those that arrive before it is restarted. All nodes must then arrive again.
//   - If a function returns without reaching the barrier while another from the same CallAll or
//     CallNodes is waiting, all waiters immediately get the error, with that function's result.
//   - If the test and all of its nodes wait for each other, and no deadline or timer could still
//     end the wait, all waiters get the error, and the test fails at once.
//   - Barrier waits for paused nodes, and has no timeout of its own.
//
// In a function that has called [github.com/distkit/dist.T], a failed Barrier does not return: it
// ends the function and passes the error to the test, so there is no need to check it.
//
// When the test ends, any remaining waiters get an error saying that the lease has ended.
//
// Barrier is modeled on enterBarrier in the test conductor of Akka and Pekko, where a timeout fails
// the barrier for everyone.
func (l *Local) Barrier(ctx context.Context, name string) error { return l.lease().Barrier(ctx, name) }
