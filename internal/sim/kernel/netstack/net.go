//go:build linux && (amd64 || arm64)

// Package netstack is the network of a simulation: TCP and UDP on IPv4 and IPv6, and Unix sockets.
//
// An IP address is of one of three kinds. A leased one is from [Host.Declare], and exists once, as for real nodes. That of a name,
// or a private one, stands for all addresses of its host. Each host has all other loopback addresses for itself.
//
// What a socket sends crosses the [Link] from its host to that of the receiver. No method blocks: it returns EAGAIN, and the
// socket signals when to try again. None keeps a slice that it is given.
package netstack

import (
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// A Net has the sockets of all hosts.
type Net struct {
	// Denied is told, during the call, what a host has asked for and the model lacks.
	Denied func(h *Host, what string)
	// Sends, unless it is nil, is told of each dial, write and datagram, during the call.
	Sends func(from, to *Host)
	// WholeWrites is the size of a write, in bytes, that Socket.EndOfWholeWrite keeps in one piece within a host; 0 for none.
	WholeWrites int
	// ScattersPorts keeps ephemeral ports far apart, as Linux does, so that a test can take the neighbours of a port to be unused.
	// Otherwise they are consecutive, which saved plans rely on.
	ScattersPorts bool

	queue   *sched.Queue
	latency time.Duration // the least between two hosts
	direct  *Link         // of all Unix sockets; it has no latency
	conns   []*Conn       // of TCP, the oldest first
	dials   uint32
	pruneAt int // a length of conns

	names       map[string]int         // numbers from 1, by host names in lower case
	named       map[netip.Addr][]*Host // by the addresses of their names, the oldest first
	leased      map[netip.Addr]*Host
	leasedPorts map[netip.AddrPort]*Host // of localhost, for nodes without addresses of their own
	routes      map[netip.AddrPort]route // by the address that is dialed
	fronts      map[netip.AddrPort]netip.AddrPort

	bound  map[binding][]*Socket
	owners map[endpoint]*Host   // the last to bind each
	fixed  map[endpoint][]*Host // the nodes that have ever bound each by its port's number

	takeovers        []takeover
	carriesDatagrams bool
}

// New returns a Net without hosts.
func New(q *sched.Queue) *Net {
	return &Net{
		direct:      new(Link),
		Denied:      func(*Host, string) {},
		queue:       q,
		latency:     sched.Between(q.Stream("latency"), 200*time.Microsecond, 800*time.Microsecond),
		names:       make(map[string]int),
		named:       make(map[netip.Addr][]*Host),
		leased:      make(map[netip.Addr]*Host),
		leasedPorts: make(map[netip.AddrPort]*Host),
		routes:      make(map[netip.AddrPort]route),
		fronts:      make(map[netip.AddrPort]netip.AddrPort),
		bound:       make(map[binding][]*Socket),
		owners:      make(map[endpoint]*Host),
		fixed:       make(map[endpoint][]*Host),
	}
}

// IsLoopback reports whether the socket is connected within its host.
func (s *Socket) IsLoopback() bool { return s.link == s.host.loopback }

// wakeTime is the least time in which a goroutine wakes up for what its own host has sent. It lets other goroutines overtake.
const wakeTime = 10 * time.Microsecond

// WakeTime draws how long a goroutine takes to wake up that has waited for the socket. What comes from another host has had the
// latency of its link instead.
func (s *Socket) WakeTime() time.Duration {
	if !s.hasHeardLocally {
		return 0
	}
	return sched.Between(s.host.loopback.random, wakeTime, 2*wakeTime)
}

// MaxQueue returns max_dgram_qlen: a Unix socket that has more datagrams than this makes their senders wait.
func (n *Net) MaxQueue() int {
	const linuxDefault = 10
	if _, small := n.queue.Varies(vary.SmallBuffer); small {
		return linuxDefault
	}
	return defaultMaxQueue
}

// CarriesDatagrams reports whether UDP is in use where a fault can affect it.
func (n *Net) CarriesDatagrams() bool { return n.carriesDatagrams }

// A Condition is the state of a link. The zero Condition has no faults.
//
// It has the fields of network.Condition, whose package a kernel should not depend on. Package guest converts one type to the
// other, which does not compile if they differ.
type Condition struct {
	Cut           bool // TCP is held until the cut ends, and datagrams are lost
	Delay, Jitter time.Duration
	Bandwidth     int64   // bytes a second for each connection; 0: unlimited
	Loss          float64 // of datagrams, from 0 to 1
	Seed          uint64  // unused: the trial's seed decides all chances

	// These fractions of the datagrams are up to Lag late, or arrive again then.
	Reorder, Duplicate float64
	Lag                time.Duration
}

// An Effect is what a fault has done to traffic.
type Effect int

// The effects.
const (
	Held Effect = iota
	Slowed
	Dropped
	Broken
	Reordered
	Duplicated
)

// An Observer is told of the traffic on a link. It is called in any process, and must not block.
type Observer interface {
	// Dialed is called for a new connection, and for a datagram to a declared or fixed port.
	Dialed()
	// Sent is called for data.
	Sent()
	// Hit is called with a nil Conn for a datagram.
	Hit(Effect, *Conn)
}

// A Link carries what one host sends to another. After a change of Condition or Severed, call Net.Update.
type Link struct {
	Condition
	Severed  bool     // with Cut: TCP's timers run, so dials and connections time out
	Observer Observer // may be nil
	// Gate, unless it is nil, is told of each write at either end of the connections that were dialed over this link. The data then
	// waits for Socket.Admit. Gate is called like an Observer.
	Gate func(*Socket)

	net          *Net
	from, to     *Host         // nil for a link that no fault affects
	latency      time.Duration // the least
	random       *rand.Rand
	lastDatagram time.Duration // when it arrives
}

func (n *Net) newLink(name string) *Link {
	return &Link{net: n, latency: n.latency, random: n.queue.Stream("link " + name)}
}

// To returns the link to another host.
func (h *Host) To(other *Host) *Link {
	if h.links[other] == nil {
		l := h.net.newLink(h.Name + " to " + other.Name)
		l.from, l.to = h, other
		h.links[other] = l
	}
	return h.links[other]
}

func (l *Link) hit(e Effect, c *Conn) {
	if l.Observer != nil {
		l.Observer.Hit(e, c)
	}
}

func (l *Link) dialed() {
	if l.Observer != nil {
		l.Observer.Dialed()
	}
}

// arrival returns when something of a size arrives that is sent now, behind something that arrives at previous.
func (l *Link) arrival(size int, previous time.Duration, c *Conn) time.Duration {
	when := max(previous, l.net.queue.Now()+l.Delay+sched.Between(l.random, l.latency, 2*l.latency+l.Jitter))
	if l.Bandwidth > 0 {
		when += time.Duration(int64(size) * int64(time.Second) / l.Bandwidth)
	}
	if size > 0 && l.Observer != nil {
		l.Observer.Sent()
	}
	if size > 0 && l.isSlow() {
		l.hit(Slowed, c)
	}
	return when
}

func (l *Link) isSlow() bool { return l.Delay+l.Jitter > 0 || l.Bandwidth > 0 }

// Update applies the conditions of the links to the open connections.
func (n *Net) Update() {
	for _, c := range n.Conns() {
		for _, s := range c.ends {
			s.resume()
		}
		for _, s := range c.ends { // they depend on both ends
			s.updateTimers()
		}
	}
}

// Conns returns the TCP connections that either end still knows of.
func (n *Net) Conns() []*Conn {
	n.conns = slices.DeleteFunc(n.conns, func(c *Conn) bool { return c.ends[0].isFinished() && c.ends[1].isFinished() })
	return n.conns
}
