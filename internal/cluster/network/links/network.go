package links

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/sockets"
)

// Backend is the name by which [network] faults chooses this one.
const Backend = "links"

// A Network is the links between the nodes of one cluster. It implements
// network.Faults.
type Network struct {
	pids   func() []int       // of the nodes by index; 0 where there is none
	hosts  map[netip.Addr]int // nodes that have addresses of their own, in a network beside that of this process
	finder *finder            // nil if only the client dials the links
	dial   dialFunc

	isLocal bool // all dialers are processes in the network namespace of this one; see SetLocal

	relayed map[netip.AddrPort]netip.AddrPort // see Relayed
	list    func(node int) []sockets.Entry
	looked  struct { // see pastBriefly
		conditions map[network.Pair]network.Condition
		counts     map[sockets.Entry]int
	}

	setting sync.Mutex // conditions change one after the other
	going   sync.WaitGroup

	mu         sync.Mutex
	conditions map[network.Pair]network.Condition
	changing   bool // the conditions are about to change
	listeners  []*listener
	behind     map[netip.AddrPort]int    // what nodes bind: the ends of the links
	fronts     map[netip.AddrPort]int    // what others dial
	advertised map[netip.Addr]netip.Addr // the host of a node's Addr, by the one that it binds
	dialled    map[netip.AddrPort]dials  // by front; see sender
	observed   error                     // a bypass that the next Set reports
	links      map[*link]bool
	severed    map[fault.Target]bool
	nextReview *time.Timer
	tap        *tap // nil if there is none
	closed     bool
	done       chan struct{} // closed, too

	dialing  dialing
	shortage shortage
	owners   owners
	meter    *fault.Meter
	datagrams
}

// New returns a Network without links. pids are the processes of the nodes, by
// index, at the time it is called; their descendants belong to the
// nodes, too. The error is a *network.Unsupported where nobody can
// say which process a connection comes from; where this could not be found out
// because the machine is in trouble it is the system's.
func New(pids func() []int) (*Network, error) {
	f, err := newFinder()
	if err == nil {
		if err = f.try(); err != nil {
			f.close()
		}
	}
	if infra.Is(err) {
		return nil, err
	}
	if err != nil {
		return nil, &network.Unsupported{Fault: "a fault between nodes", Backend: Backend, Why: err.Error()}
	}
	n, err := newNetwork(func(ctx context.Context, _ int, network string, source netip.Addr, to netip.AddrPort) (net.Conn, error) {
		return sockets.DialFrom(ctx, network+"4", source, to)
	})
	if err != nil {
		f.close()
		return nil, err
	}
	n.pids, n.finder = pids, f
	return n, nil
}

// A dialFunc connects to what a node binds, by "tcp" or "udp". source is as sourceFor returns it.
type dialFunc func(ctx context.Context, node int, network string, source netip.Addr, to netip.AddrPort) (net.Conn, error)

func newNetwork(dial dialFunc) (*Network, error) {
	n := &Network{
		dial: dial, dialled: make(map[netip.AddrPort]dials),
		conditions: make(map[network.Pair]network.Condition), links: make(map[*link]bool),
		behind: make(map[netip.AddrPort]int), done: make(chan struct{}),
		fronts: make(map[netip.AddrPort]int), advertised: make(map[netip.Addr]netip.Addr),
		datagrams: newDatagrams(), meter: new(fault.Meter),
	}
	if err := n.shortage.end(); err != nil {
		return nil, err
	}
	return n, nil
}

// CheckLoss returns an error if a condition loses, reorders or duplicates packets, and no node receives datagrams.
func CheckLoss(conditions map[network.Pair]network.Condition, receives func() bool) error {
	name := ""
	for _, c := range conditions {
		if c.Loss > 0 {
			name = "packet loss"
		} else if name == "" && picksDatagrams(c) {
			name = "reordering or duplicating datagrams"
		}
	}
	if name == "" || receives() {
		return nil
	}
	return &network.Unsupported{Fault: name, Backend: Backend, Why: "no node has a UDP socket at its ports (yet), and a TCP stream cannot lose packets: start the UDP receiver first, or delay or cut the link instead"}
}

// Between returns a Network with a link to every port of every node: from addr
// to listen, which are addresses by node and port. What it cannot serve is given
// back. A node in hosts, which may be nil, has an address of its own, by which it is known
// wherever it connects to.
func Between(pids func() []int, nodes int, ports []string, addr, listen func(node int, port string) string, hosts map[netip.Addr]int) (*Network, error) {
	n, err := New(pids)
	if err != nil {
		return nil, err
	}
	n.hosts = hosts
	for i := range nodes {
		for _, port := range ports {
			if err := n.Serve(i, addr(i, port), listen(i, port)); err != nil {
				n.Close()
				return nil, err
			}
		}
	}
	return n, nil
}

// try has the finder find this process: that sockets can be asked for does not
// mean that it is allowed to see whose they are.
func (f *finder) try() error {
	l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return err
	}
	defer l.Close()
	c, err := net.DialTCP("tcp4", nil, l.Addr().(*net.TCPAddr))
	if err != nil {
		return err
	}
	defer c.Close()
	if err := canLook(); scarce(err) {
		return err
	}
	if f.find(tcp, addrPort(c.LocalAddr()), addrPort(c.RemoteAddr()), func() []int { return []int{os.Getpid()} }) != 0 {
		return errNoSources
	}
	return nil
}

func addrPort(a net.Addr) netip.AddrPort { return a.(*net.TCPAddr).AddrPort() }

// SetLocal says that all dialers are processes in the network namespace of this one, unlike containers and pods. Only then can dials be
// held or refused. Call it before any node starts.
func (n *Network) SetLocal() { n.isLocal = true }

// Backend implements network.Faults.
func (n *Network) Backend() string { return Backend }

// Serve has connections and datagrams to addr lead to node, which listens on
// another address.
func (n *Network) Serve(node int, addr, to string) error {
	a, err := netip.ParseAddrPort(addr)
	if err != nil {
		return err
	}
	end, err := netip.ParseAddrPort(to)
	if err != nil {
		return err
	}
	l, u, err := network.Listen(a)
	if err != nil {
		return fmt.Errorf("link to node-%d: %w", node+1, err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		l.Close()
		u.Close()
		return net.ErrClosed
	}
	entrance := &listener{TCPListener: l, node: node, flushed: make(chan struct{}, 1), addr: a, behind: end, resumed: make(chan struct{}, 1)}
	n.listeners = append(n.listeners, entrance)
	n.behind[end], n.fronts[a] = node, node
	if a.Addr().IsLoopback() {
		n.advertised[end.Addr()] = a.Addr()
	}
	n.post(&mailbox{node: node, conn: u, addr: a, behind: end})
	n.going.Go(func() { n.accept(entrance) })
	return nil
}

// connect gives a new link its conditions, and works on it until it has ended.
func (n *Network) connect(l *link, to netip.AddrPort) {
	client, node := l.client, l.to
	n.mu.Lock()
	if n.distinguishes(node) || n.tap != nil || n.meter.Surveys() || len(n.dialled[addrPort(client.LocalAddr())]) > 0 { // no dial may be left over
		n.mu.Unlock()
		n.identifyLink(l, n.look)
		n.mu.Lock()
	}
	if n.closed {
		l.end(true)
	}
	l.set(n.direct(l))
	n.attach(l)
	source := n.sourceFor(addrPort(client.RemoteAddr()), to)
	n.mu.Unlock()
	err := l.work(func(ctx context.Context) (net.Conn, error) { return n.dial(ctx, node, "tcp", source, to) })
	n.mu.Lock()
	delete(n.links, l)
	n.mu.Unlock()
	l.past.mu.Lock()
	l.past.drop()
	l.past.mu.Unlock()
	if err != nil {
		n.fail(fmt.Sprintf("a connection to node-%d was reset", node+1), err)
	}
}

// sourceFor returns the address from which the proxy passes on a client's traffic, or zero for the
// kernel's choice. Peers compare it with member lists and certificates, so it is the client's
// own, with the host that a node binds replaced by the one that it advertises. n.mu is held.
func (n *Network) sourceFor(client, to netip.AddrPort) netip.Addr {
	source := client.Addr().Unmap()
	if !source.IsLoopback() || !to.Addr().IsLoopback() || source == netip.AddrFrom4([4]byte{127, 0, 0, 1}) {
		return netip.Addr{}
	}
	return cmp.Or(n.advertised[source], source)
}

// A failure is what this process had too few descriptors for, mostly.
type failure struct {
	what string
	err  error
}

// fail has the next Set tell what went wrong, once where it does again and again.
func (n *Network) fail(what string, err error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed || slices.ContainsFunc(n.failed, func(f failure) bool { return f.what == what }) {
		return
	}
	err = fmt.Errorf("%s: %w", what, err)
	if scarce(err) {
		err = fmt.Errorf("%w: raise the limit of open files (ulimit -n) for the test", err)
	}
	n.failed = append(n.failed, failure{what, err})
}

// distinguishes reports whether it matters where connections to a node come from. To
// find that out takes longer than all else about a connection. n.mu is held.
func (n *Network) distinguishes(node int) bool {
	if n.changing {
		return true
	}
	for p, c := range n.conditions {
		if (p.From == node || p.To == node) && c != (network.Condition{}) {
			return true
		}
	}
	return false
}

// look looks at the nodes of now.
func (n *Network) look() *look { return n.finder.look(n.pids) }

// lookOnce returns what looks when it is first called, and has the same answers
// from then on.
func (n *Network) lookOnce() func() *look { return sync.OnceValue(n.look) }

// whence returns where a connection, or a datagram, to a node comes from: by its address, or as
// the finder says.
func (n *Network) whence(to int, p protocol, client, server netip.AddrPort, looked func() *look) int {
	if n.finder == nil {
		return outside
	}
	if i, ok := n.hosts[client.Addr()]; ok {
		return i
	}
	if n.hosts != nil && client.Addr() != server.Addr() && !client.Addr().IsLoopback() {
		n.fail(fmt.Sprintf("somebody at %v has reached node-%d", client.Addr(), to+1), errors.New("no node of the cluster has this address, so dist cannot tell whether the fault applies to the connection"))
		return unknown
	}
	from := n.finder.findIn(looked, p, client, server)
	if from == foreign || from == command {
		n.checkHidden(p, client, server)
	}
	if from == command {
		return outside
	}
	return from
}

// identifyLinks finds out where connections come from that nobody has asked about, or
// that were foreign: what was a stranger's may be one of a node, whose process was
// not known yet.
func (n *Network) identifyLinks() {
	var links []*link
	n.mu.Lock()
	for l := range n.links {
		if l.from == foreign || l.from == unasked {
			links = append(links, l)
		}
	}
	n.mu.Unlock()
	looked := n.lookOnce()
	for _, l := range links {
		n.identifyLink(l, looked)
	}
}

// identifyLink does that for one link, unless it was done meanwhile: a second answer could differ.
func (n *Network) identifyLink(l *link, looked func() *look) {
	l.identifying.Lock()
	defer l.identifying.Unlock()
	if l.from != foreign && l.from != unasked {
		return
	}
	from := n.sender(l.to, tcp, addrPort(l.client.RemoteAddr()), addrPort(l.client.LocalAddr()), looked)
	n.mu.Lock()
	defer n.mu.Unlock()
	l.from = from
}

// between returns the conditions of both directions of a connection. What comes
// from nobody knows where is cut wherever one that comes from a node is.
func (n *Network) between(from, to int) (up, down network.Condition) {
	if from != unknown {
		return n.conditions[network.Pair{From: from, To: to}], n.conditions[network.Pair{From: to, To: from}]
	}
	for p, c := range n.conditions {
		up.Cut = up.Cut || c.Cut && p.To == to && p.From != outside
		down.Cut = down.Cut || c.Cut && p.From == to && p.To != outside
	}
	return up, down
}

// Set implements network.Faults.
func (n *Network) Set(conditions map[network.Pair]network.Condition) error {
	n.setting.Lock()
	defer n.setting.Unlock()
	type change struct {
		*link
		up, down network.Condition
	}
	var changes []change
	if err := CheckLoss(conditions, func() bool { return n.finder == nil || n.Receives(nil) }); err != nil {
		return err
	}
	for p := range conditions {
		n.expectClient(p)
	}
	// Connections that come from now on are asked about as they come.
	n.change(true)
	defer n.change(false)
	n.identifyLinks()
	n.lookAgainAtFlows()
	n.drain()
	n.holdDials(n.conditions) // for the hits of the dials that have only just begun
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		return net.ErrClosed
	}
	before := n.conditions
	n.conditions = maps.Clone(conditions)
	maps.DeleteFunc(n.chances, func(p network.Pair, _ *chance) bool { return !random(conditions[p]) })
	for l := range n.links {
		if l.from != unasked { // or it is being identified, and then gets its conditions
			up, down := n.direct(l)
			changes = append(changes, change{l, up, down})
		}
	}
	for _, f := range n.flows {
		n.apply(f)
	}
	n.mu.Unlock()
	n.holdDials(n.conditions)
	n.mu.Lock()
	var errs []error
	for _, f := range n.failed {
		errs = append(errs, f.err)
	}
	bypass := n.observed
	n.failed, n.observed = nil, nil
	n.mu.Unlock()
	for _, c := range changes { // all of them at once,
		c.set(c.up, c.down)
	}
	for _, c := range changes { // and then see that they have
		c.settle()
	}
	if bypass == nil && n.finder != nil && len(before)+len(conditions) > 0 {
		bypass = n.openBypass(scopeOf(before, conditions))
	}
	return errors.Join(append(errs, bypass)...)
}

func (n *Network) change(changing bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changing = changing
}

// Reset implements network.Faults.
func (n *Network) Reset(pairs []network.Pair) (int, error) {
	return n.reset(pairs, func(*link) bool { return false })
}

// ResetSevered implements fault.Proxy.ResetSevered.
func (n *Network) ResetSevered(links []fault.Target) error {
	var pairs []network.Pair
	for _, t := range links {
		pairs = append(pairs, network.Pair(t))
	}
	_, err := n.reset(pairs, n.staysHalfOpen)
	return err
}

// reset is Reset, except for the links that are exempt. exempt is called with n.mu held.
func (n *Network) reset(pairs []network.Pair, exempt func(*link) bool) (int, error) {
	n.setting.Lock()
	defer n.setting.Unlock()
	for _, p := range pairs {
		n.expectClient(p)
	}
	n.flush(pairs)
	n.identifyLinks()
	n.mu.Lock()
	if n.closed {
		n.mu.Unlock()
		return 0, net.ErrClosed
	}
	var links []*link
	for l := range n.links {
		if exempt(l) || l.from == outside && n.meter.SparesIdle(fault.Target{From: l.to, To: outside}) && !l.holdsReply() {
			continue
		}
		for _, p := range pairs {
			if p == (network.Pair{From: l.from, To: l.to}) || p == (network.Pair{From: l.to, To: l.from}) {
				n.direct(l) // for its hits
				links = append(links, l)
				break
			}
		}
	}
	reported := scopeOf(n.conditions) // by Set
	n.mu.Unlock()
	count := 0
	for _, l := range links {
		if l.end(true) {
			count++
			l.up.hit(fault.Broken)
			if l.down.direction.Load().link.To != outside || l.unanswered.Load() { // an idle client has lost no reply
				l.down.hit(fault.Broken)
			}
		}
	}
	if n.finder == nil {
		return count, nil
	}
	return count, n.openBypass(func(p protocol, a, b int) bool {
		return p == tcp && !reported(p, a, b) && (slices.Contains(pairs, network.Pair{From: a, To: b}) || slices.Contains(pairs, network.Pair{From: b, To: a}))
	})
}

// Close implements network.Faults.
func (n *Network) Close() error {
	n.mu.Lock()
	if !n.closed {
		close(n.done)
	}
	n.closed = true
	for _, l := range n.listeners {
		l.Close()
	}
	n.closeDatagrams()
	links := maps.Clone(n.links)
	n.mu.Unlock()
	for l := range links {
		l.end(true)
	}
	n.setting.Lock() // a change that is under way may still start goroutines
	defer n.setting.Unlock()
	n.going.Wait()
	n.dialing.close()
	n.shortage.lend()
	if n.finder != nil {
		n.finder.close()
	}
	return nil
}
