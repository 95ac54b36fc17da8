// Package nodes makes a group of nodes the subject of a sweep.
package nodes

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/text/secret"
	"github.com/distkit/dist/runtime/manager"
)

// A Group implements [exchange.Subject], for one sweep.
type Group struct {
	test    string
	group   *dist.Cluster
	faults  *fault.Injector
	proxy   fault.Proxy
	members []int

	reviewed []int64 // by node, how many bytes of its log have been searched for panics
}

// New returns the subject for the nodes of a group.
func New(t testing.TB, group *dist.Cluster) *Group {
	// Hundreds of kills would bury the result. They are still among the recorded events.
	faults := private.Get(group).Logging(fault.Log{T: t, Logf: func(string, ...any) {}})
	return &Group{test: t.Name(), group: group, faults: faults}
}

// Bind returns the request that calls f with a member's node, whose methods return their errors. It returns nil if f is nil.
func (g *Group) Bind(f func(ctx context.Context, n *dist.Node, id string) error) exchange.Request {
	if f == nil {
		return nil
	}
	return func(ctx context.Context, member int, id string) error { return f(ctx, g.handle(member).Try(), id) }
}

// BindStarted is like Bind, for the function that follows a restart.
func (g *Group) BindStarted(f func(context.Context, *dist.Node) error) func(ctx context.Context, member int) error {
	if f == nil {
		return nil
	}
	return func(ctx context.Context, member int) error { return f(ctx, g.handle(member).Try()) }
}

func (g *Group) handle(member int) *dist.Node {
	nodes := g.group.Nodes()
	return nodes[slices.IndexFunc(nodes, func(n *dist.Node) bool { return n.Name() == g.Node(member).Name })]
}

// ownServers is the remedy for a server that a sweep of nodes cannot see.
const ownServers = "run the database as a node and a fake with stub.Serve, or else sweep with explore.InProcess, which works with any server"

// Attach implements [exchange.Subject].
func (g *Group) Attach(_ context.Context, tap *tap.Tap) (detach func(), err error) {
	if g.proxy, err = g.faults.Proxy(); err != nil {
		if all := g.leased(); all != nil && !slices.ContainsFunc(all, func(n *manager.Node) bool { return len(n.Ports()) > 0 }) {
			err = errors.New("no node has a port, so the service's server is not a node, and its exchanges cannot be seen: " + ownServers)
		}
		return nil, err
	}
	all := g.faults.Nodes()
	var indexes []int
	for _, n := range g.group.Nodes() {
		i := slices.IndexFunc(all, func(other fault.Node) bool { return other.Name == n.Name() })
		indexes = append(indexes, i)
		if all[i].Group != all[indexes[0]].Group {
			return nil, errors.New("the cluster has several groups: pass the service's, as c.Group(name)")
		}
		if n.Running() {
			g.members = append(g.members, i)
		}
	}
	if g.members == nil {
		return nil, errors.New("no node of the group is running: start them first")
	}
	g.skipLogs()
	hooks := fault.Tap{Nodes: indexes, Open: tap.Open, Refuses: tap.Refuses}
	if tap.WantsOthers {
		hooks.OpenOther = tap.OpenOther
	}
	return g.proxy.Tap(hooks)
}

// leased returns all nodes of the cluster; nil if they are unknown.
func (g *Group) leased() []*manager.Node {
	if h := tenant.Current.Get(scope.Named(g.faults.Test())); h != nil {
		return h.Lease.Nodes
	}
	return nil
}

// Members implements [exchange.Subject].
func (g *Group) Members() []int { return g.members }

// FindSharing implements [exchange.Subject]. Processes share no client.
func (g *Group) FindSharing(context.Context, func() error) (exchange.Sharing, error) {
	return exchange.Sharing{}, nil
}

// Node implements [exchange.Subject].
func (g *Group) Node(end int) fault.Node { return g.faults.Nodes()[end] }

// Unseen implements [exchange.Subject].
func (g *Group) Unseen() (exchange.Unseen, error) {
	unseen := exchange.Unseen{Advice: "send the request to the node that it is given, and dial each server by its Addr; " + ownServers}
	unseen.Others = g.otherTransports()
	elsewhere, err := g.proxy.Untapped()
	unseen.Servers = make(map[string]string)
	for _, addr := range elsewhere {
		unseen.Servers[addr.String()] = fmt.Sprintf("the group also dials %v, which is not a node", addr)
	}
	return unseen, err
}

// Conceal implements [exchange.Subject].
func (g *Group) Conceal(text string) string { return secret.Mask(text) }

// Kill implements [exchange.Subject].
func (g *Group) Kill(ctx context.Context, member int) error {
	_, err := g.faults.Apply(ctx, fault.Op{Kind: fault.Kill, Nodes: []string{g.Node(member).Name}})
	return err
}

// Restart implements [exchange.Subject].
func (g *Group) Restart(ctx context.Context, member int) error {
	if err := g.faults.Restart(ctx, g.Node(member).Name); err != nil {
		return err
	}
	g.proxy.Identify() // it may have dialed before its process was known
	return nil
}

// Serves implements [exchange.Subject].
func (g *Group) Serves() bool { return slices.Contains(g.faults.Servers(), g.Node(g.members[0]).Name) }

// MongoDB implements [exchange.Subject].
func (g *Group) MongoDB() (servers []string) {
	for _, n := range g.leased() {
		if u, err := url.Parse(n.URL()); err == nil && u.Scheme == "mongodb" && isAddrOf(n, u.Host) {
			servers = append(servers, u.Host)
		}
	}
	return servers
}

// isAddrOf keeps the reaper away from a server that a node's URL merely points to.
func isAddrOf(n *manager.Node, addr string) bool {
	return slices.ContainsFunc(n.Ports(), func(port string) bool { return n.Addr(port) == addr })
}

// HasLinks reports whether the test has a cluster whose connections a proxy in this process passes on.
func HasLinks(t testing.TB) bool {
	h := tenant.Current.Inherited(scope.Of(t))
	if h == nil {
		return false
	}
	_, err := h.Faults().Proxy()
	return err == nil
}
