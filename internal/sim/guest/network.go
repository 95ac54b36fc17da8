//go:build linux && (amd64 || arm64)

package guest

import (
	"net/netip"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/links"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/machine"
	"github.com/distkit/dist/internal/sys/simulated"
)

// A simulatedNetwork implements network.Faults.
type simulatedNetwork struct {
	net   *netstack.Net
	hosts []*netstack.Host // from fault.Client on
	links []*link
	meter fault.Meter
}

// A link implements netstack.Observer.
type link struct {
	*netstack.Link
	target fault.Target
	meter  *fault.Meter
}

// A tag is what this package knows of a connection.
type tag struct {
	counted fault.Counted
	watched watched
}

func tagOf(c *netstack.Conn) *tag {
	if c.Tag == nil {
		c.Tag = new(tag)
	}
	return c.Tag.(*tag)
}

func (s *simulator) Declare(addr, listen string) {
	machine.InKernel(func() { s.host.Net.Declare(netip.MustParseAddrPort(addr), netip.MustParseAddrPort(listen)) })
}

func (s *simulator) Addresses() (ips []string) {
	for _, ip := range s.host.Net.Addresses() {
		ips = append(ips, ip.String())
	}
	return ips
}

func (s *simulator) Retire() {
	machine.InKernel(func() { s.host.Net.Retire(simulated.SendPort) })
}

func (s *simulator) Network(engines []placement.Simulator) network.Faults {
	n := &simulatedNetwork{net: machine.Kernel.Net}
	n.hosts = []*netstack.Host{machine.Test.Host.Net}
	for _, e := range engines {
		n.hosts = append(n.hosts, e.(*simulator).host.Net)
	}
	machine.InKernel(func() {
		for i, from := range n.hosts {
			for j, to := range n.hosts {
				l := &link{from.To(to), fault.Target{From: fault.Client + i, To: fault.Client + j}, &n.meter}
				l.Observer = l
				n.links = append(n.links, l)
			}
		}
	})
	return n
}

func (l *link) Dialed() { l.meter.Dial(l.target) }

func (l *link) Sent() { l.meter.Sent(l.target) }

func (l *link) Hit(e netstack.Effect, c *netstack.Conn) {
	var counted *fault.Counted
	if c != nil {
		counted = &tagOf(c).counted
	}
	effects := [...]fault.Effect{
		netstack.Held: fault.Held, netstack.Slowed: fault.Slowed, netstack.Dropped: fault.Dropped, netstack.Broken: fault.Broken,
		netstack.Reordered: fault.Reordered, netstack.Duplicated: fault.Duplicated,
	}
	l.meter.Hit(l.target, effects[e], counted)
}

func (n *simulatedNetwork) Backend() string { return "simulation" }
func (n *simulatedNetwork) Close() error    { return nil }

// Receives is as in package links.
func (n *simulatedNetwork) Receives(func(netip.AddrPort) bool) bool { return n.net.CarriesDatagrams() }

func (n *simulatedNetwork) Set(conditions map[network.Pair]network.Condition) error {
	if err := links.CheckLoss(conditions, n.net.CarriesDatagrams); err != nil {
		return err
	}
	machine.InKernel(func() { n.set(conditions) })
	return nil
}

func (n *simulatedNetwork) set(conditions map[network.Pair]network.Condition) {
	var healed []*netstack.Host
	for _, l := range n.links {
		c := conditions[network.Pair(l.target)]
		if l.Cut && !c.Cut { // as with real nodes, the peers of one that has lost power behind a blocked link find out at the heal
			healed = append(healed, n.hosts[l.target.From-fault.Client], n.hosts[l.target.To-fault.Client])
		}
		l.Condition = netstack.Condition(c)
	}
	n.net.Update()
	for _, h := range healed {
		h.PowerOn()
	}
}

func (n *simulatedNetwork) Reset(pairs []network.Pair) (int, error) {
	return n.reset(func(_ *netstack.Conn, t fault.Target) bool { return slices.Contains(pairs, network.Pair(t)) }), nil
}

// conns returns the open connections of all clusters.
func (n *simulatedNetwork) conns() (all []*netstack.Conn) {
	machine.InKernel(func() { all = n.net.Conns() }) // which drops the others
	return all
}

// has reports whether a link belongs to this cluster's network.
func (n *simulatedNetwork) has(l *netstack.Link) bool {
	observer, ok := l.Observer.(*link)
	return ok && observer.meter == &n.meter
}

// reset resets the connections of which either direction is selected, and returns their number.
func (n *simulatedNetwork) reset(selects func(*netstack.Conn, fault.Target) bool) (count int) {
	for _, c := range n.conns() {
		there, back := c.Links()
		if !n.has(there) { // a probe's, or another cluster's
			continue
		}
		up, down := there.Observer.(*link).target, back.Observer.(*link).target
		spared := up.From == fault.Client && n.meter.SparesIdle(down) && !c.HoldsReply()
		if !spared && (selects(c, up) || selects(c, down)) {
			machine.InKernel(c.Reset)
			count++
		}
	}
	return count
}

// eachHalfOpen calls f for each half-open connection of the cluster's nodes.
func (n *simulatedNetwork) eachHalfOpen(f func(*netstack.Conn)) (count int) {
	for _, c := range n.conns() {
		if c.IsHalfOpen() && slices.ContainsFunc(n.hosts[1:], c.EndsAt) {
			machine.InKernel(func() { f(c) })
			count++
		}
	}
	return count
}

// The methods from here to ResetHalfOpen, and Watch, implement fault.Proxy.

func (n *simulatedNetwork) Meter() *fault.Meter { return &n.meter }

func (n *simulatedNetwork) Tap(fault.Tap) (func(), error) { return nil, n.errNoTap() }

func (n *simulatedNetwork) Untapped() ([]netip.AddrPort, error) { return nil, n.errNoTap() }

func (n *simulatedNetwork) errNoTap() error {
	return &network.Unsupported{Fault: "a tap", Backend: n.Backend(), Why: "Exchanges needs real processes"}
}

func (n *simulatedNetwork) Identify() {
	for _, c := range n.conns() {
		if up, _ := c.Links(); n.has(up) {
			up.Observer.Dialed()
		}
	}
}

func (n *simulatedNetwork) SetSevered(severed map[fault.Target]bool) {
	machine.InKernel(func() {
		for _, l := range n.links {
			l.Severed = severed[l.target]
		}
		n.net.Update()
	})
}

func (n *simulatedNetwork) ResetSevered(healing []fault.Target) error {
	n.reset(func(c *netstack.Conn, t fault.Target) bool { return !c.IsHalfOpen() && slices.Contains(healing, t) })
	return nil
}

// PowerOff does nothing, because the disk has told the host.
func (n *simulatedNetwork) PowerOff(int, time.Time) {}

func (n *simulatedNetwork) HalfOpen() int { return n.eachHalfOpen(func(*netstack.Conn) {}) }

func (n *simulatedNetwork) ExpireKeepAlives() { n.eachHalfOpen((*netstack.Conn).ExpireKeepAlives) }

func (n *simulatedNetwork) ResetHalfOpen() { n.eachHalfOpen((*netstack.Conn).Reset) }

// Package inject finds the proxy by a type assertion.
var _ fault.Proxy = (*simulatedNetwork)(nil)
