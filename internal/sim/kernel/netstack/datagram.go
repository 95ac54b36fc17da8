//go:build linux && (amd64 || arm64)

package netstack

import (
	"net/netip"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// Sizes in bytes.
const (
	maxDatagram      = 65507
	maxDatagram6     = 65527
	datagramOverhead = 512 // of the buffer, for each datagram
)

type datagrams struct {
	queue []*datagram
	used  int // of the buffer
	drops int
	flows map[netip.AddrPort]flow // by the address of the peer

	hasHeaderOptions bool // few sockets do, and the others need not look them up
}

// A flow is how a peer has last reached a socket that has several addresses. Replies take the same way back, as through a NAT:
// the peer would not accept them from another address.
type flow struct {
	dialed      netip.AddrPort
	meetsFaults bool
}

type datagram struct {
	Header
	data   []byte
	effect *sched.Effect // may be nil
	sender *Socket       // whose buffer it counts against; nil for UDP
}

// A Header is what a datagram carries besides its data.
type Header struct {
	From  Addr // a sender may choose the IP address, or leave it zero
	To    Addr
	Class uint8 // the type of service or traffic class, which includes ECN
	Hops  uint8 // the time to live or hop limit
}

// HeaderTo returns the header that the socket's options give to a datagram.
func (s *Socket) HeaderTo(to Addr) Header {
	if !s.datagrams.hasHeaderOptions {
		return Header{To: to, Hops: defaultHops}
	}
	class, hops := class4, hops4
	if to.IP.Addr().Is6() {
		class, hops = class6, hops6
	}
	return Header{To: to, Class: uint8(s.Option(class)), Hops: uint8(s.Option(hops))}
}

func (s *Socket) sendDatagram(b []byte, h *Header) syscall.Errno {
	if h == nil {
		h = new(s.HeaderTo(s.remote))
	}
	if h.To == (Addr{}) {
		return syscall.EDESTADDRREQ
	}
	if errno := s.autobind(); errno != 0 {
		return errno
	}
	limit := maxDatagram
	if h.To.IP.Addr().Is6() {
		limit = maxDatagram6
	}
	var p path
	var errno syscall.Errno
	isBroadcast := s.isBroadcast(h.To.IP.Addr())
	if isBroadcast {
		_, errno = s.destination(h.To.IP)
	} else {
		p, errno = s.pathTo(h.To)
	}
	switch {
	case errno != 0:
		return errno
	case len(b) > limit:
		return syscall.EMSGSIZE
	case h.From.IP.IsValid() && !s.host.canBind(h.From.IP.Addr()):
		return syscall.EINVAL
	case s.err != 0:
		return s.takeError()
	case s.writeShut:
		return syscall.EPIPE
	case p.dialed == NameServer && s.host.net.owners[s.endpointOf(NameServer)] == nil:
		if reply := s.host.answer(b); reply != nil {
			s.queueDatagram(&datagram{Header: Header{From: p.to, To: s.source(&p), Hops: defaultHops}, data: reply})
		}
		return 0
	}
	d := &datagram{Header: *h, data: append([]byte{}, b...)}
	if isBroadcast {
		s.broadcast(d)
	} else {
		s.unicast(d, &p)
	}
	s.Writable.Broadcast() // it has left the send buffer
	return 0
}

// unicast sends a datagram to one host.
func (s *Socket) unicast(d *datagram, p *path) {
	f, isReply := s.datagrams.flows[p.dialed]
	if isReply {
		d.From.IP = f.dialed
	} else {
		d.From = s.sender(&d.Header, p)
	}
	if p.host.isClient && (f.meetsFaults || s.host.net.fronts[d.From.IP].IsValid()) {
		p.exposeToFaults(s.host)
	}
	s.transmitDatagram(d, p)
}

// sender returns the source of a datagram that is not a reply.
func (s *Socket) sender(h *Header, p *path) Addr {
	if h.From.IP.IsValid() {
		return Addr{IP: netip.AddrPortFrom(h.From.IP.Addr(), s.Local.IP.Port())}
	}
	return s.source(p)
}

// recordDatagram adds a datagram to the trace. The result may be nil.
func (s *Socket) recordDatagram(to *Host, b []byte) *sched.Effect {
	return s.host.net.queue.Record(s.host.Name, sched.SendsDatagram, to.Name, b)
}

func (s *Socket) transmitDatagram(d *datagram, p *path) {
	n := s.host.net
	l := p.there
	s.noteSend(p.host)
	d.effect = s.recordDatagram(p.host, d.data)
	if p.meetsFaults() {
		n.carriesDatagrams = true
		if p.isRouted() || p.host.test != nil || p.host.declared[p.dialed.Port()].IsValid() || s.isToFixedPort(p) {
			l.dialed()
		}
	}
	switch {
	case l == s.host.loopback:
		s.deliverDatagram(d, *p)
	case l.Cut:
		l.hit(Held, nil)
	case l.happens(l.Loss):
		l.hit(Dropped, nil)
	case l.happens(l.Reorder):
		s.stray(*d, *p, Reordered)
	default:
		if l.happens(l.Duplicate) {
			s.stray(datagram{Header: d.Header, data: d.data}, *p, Duplicated)
		}
		if !l.isSlow() { // do not queue behind what an earlier fault has delayed
			l.lastDatagram = min(l.lastDatagram, n.queue.Now()+2*l.latency)
		}
		l.lastDatagram = l.arrival(len(d.data), l.lastDatagram, nil)
		s.deliverAt(l.lastDatagram, d, *p)
	}
}

func (s *Socket) deliverAt(when time.Duration, d *datagram, p path) {
	d.effect.SetInFlight(true)
	s.host.net.queue.At(when, func() {
		d.effect.SetInFlight(false)
		s.deliverDatagram(d, p)
	})
}

// happens draws whether a fault hits a datagram.
func (l *Link) happens(fraction float64) bool { return fraction > 0 && l.random.Float64() < fraction }

// stray delivers a datagram late, and lets the others overtake it.
func (s *Socket) stray(d datagram, p path, e Effect) {
	l := p.there
	l.hit(e, nil)
	when := l.arrival(len(d.data), 0, nil) + sched.Between(l.random, 0, l.Lag)
	s.deliverAt(when, &d, p)
}

// accepts reports whether the socket takes datagrams from an address.
func (s *Socket) accepts(from Addr) bool {
	return s.state != connected || s.remote == from
}

func (s *Socket) deliverDatagram(d *datagram, p path) {
	r := s.receiverAt(p.host, p.to)
	if front, ok := s.host.net.fronts[d.From.IP]; ok && r != nil && r.remote != d.From {
		d.From.IP = front
	}
	switch {
	case p.there.Cut:
		p.there.hit(Held, nil)
	case p.broadcast.IsValid():
		s.deliverBroadcast(d, &p)
	case r == nil && p.there.lacksPower(): // nobody sends an ICMP error
	case r == nil, !r.accepts(d.From):
		if s.state == connected && s.remote == p.to { // by ICMP, which no route passes on
			s.err = syscall.ECONNREFUSED
			s.wake()
		}
	default:
		r.admitDatagram(d, r.localFor(p.to), &p, s.host)
	}
}

// admitDatagram queues a datagram that has arrived at an address of the socket, or drops it if the buffer is full.
func (s *Socket) admitDatagram(d *datagram, at Addr, p *path, from *Host) {
	if s.datagrams.used > s.option(syscall.SO_RCVBUF) {
		s.datagrams.drops++
		return
	}
	d.To, s.hasHeardLocally = at, p.there == from.loopback
	s.trackFlow(d.From.IP, p, from)
	s.queueDatagram(d)
	s.host.net.queue.Arrive(d.effect)
}

// trackFlow follows the arrival of a datagram.
func (s *Socket) trackFlow(peer netip.AddrPort, p *path, from *Host) {
	isPlainLoopback := from == s.host && p.dialed.Addr() != from.public
	switch {
	case !p.isByName() && (s.isLeased || isPlainLoopback): // replies have the source that Linux would choose
		delete(s.datagrams.flows, peer)
	default:
		if s.datagrams.flows == nil {
			s.datagrams.flows = make(map[netip.AddrPort]flow)
		}
		s.datagrams.flows[peer] = flow{p.dialed, p.meetsFaults()}
	}
}

// Post gives the socket a datagram from the kernel itself, and takes ownership of data.
func (s *Socket) Post(data []byte) { s.queueDatagram(&datagram{data: data}) }

func (s *Socket) queueDatagram(d *datagram) {
	s.datagrams.queue = append(s.datagrams.queue, d)
	s.datagrams.used += len(d.data) + datagramOverhead
	s.Readable.Broadcast()
}

func (s *Socket) receiveDatagram(b []byte, peek bool) (int, *Header, syscall.Errno) {
	switch {
	case s.err != 0:
		return 0, nil, s.takeError()
	case len(s.datagrams.queue) == 0:
		return 0, nil, syscall.EAGAIN
	}
	d := s.datagrams.queue[0]
	if !peek {
		s.dropDatagram()
	}
	copy(b, d.data)
	return len(d.data), &d.Header, 0
}

// dropDatagram removes the first datagram from the queue.
func (s *Socket) dropDatagram() {
	d := s.datagrams.queue[0]
	s.datagrams.queue = s.datagrams.queue[1:]
	s.datagrams.used -= len(d.data) + datagramOverhead
	if d.sender != nil {
		d.sender.refund(len(d.data))
		s.wakeRefused()
	}
}

func (s *Socket) dropDatagrams() {
	for len(s.datagrams.queue) > 0 {
		s.dropDatagram()
	}
}
