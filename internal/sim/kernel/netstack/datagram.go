//go:build linux && (amd64 || arm64)

package netstack

import (
	"syscall"
)

// Sizes in bytes.
const (
	maxDatagram      = 65507
	datagramOverhead = 512 // of the buffer, for each datagram
)

type datagrams struct {
	queue []datagram
	used  int // of the buffer
}

type datagram struct {
	data []byte
	from Addr
}

func (s *Socket) sendDatagram(b []byte, to *Addr) syscall.Errno {
	switch {
	case to != nil:
	case s.state == connected:
		to = &s.remote
	case s.Family == syscall.AF_UNIX:
		return syscall.ENOTCONN
	default:
		return syscall.EDESTADDRREQ
	}
	if errno := s.autobind(anyAddr); errno != 0 {
		return errno
	}
	p, errno := s.pathTo(*to)
	switch {
	case errno != 0:
		return errno
	case len(b) > maxDatagram:
		return syscall.EMSGSIZE
	case s.Family == syscall.AF_UNIX && s.receiverAt(p.to) == nil:
		return syscall.ECONNREFUSED
	case s.Family == syscall.AF_UNIX && !s.receiverAt(p.to).accepts(s.Local):
		return syscall.EPERM
	}
	n := s.host.net
	l := p.there
	d := datagram{append([]byte{}, b...), s.source()}
	n.queue.Record(s.host.Name, "sends a datagram to", p.host.Name, b)
	if p.routed {
		n.routedDatagrams = true
		l.dialed()
	}
	switch {
	case l.Cut:
		l.hit(Held, nil)
	case l.Loss > 0 && l.random.Float64() < l.Loss:
		l.hit(Dropped, nil)
	default:
		if !l.isSlow() { // do not queue behind what an earlier fault has delayed
			l.lastDatagram = min(l.lastDatagram, n.queue.Now()+2*n.latency)
		}
		l.lastDatagram = l.arrival(len(b), l.lastDatagram, nil)
		n.queue.At(l.lastDatagram, func() { s.deliverDatagram(d, p) })
	}
	return 0
}

// accepts reports whether the socket takes datagrams from an address.
func (s *Socket) accepts(from Addr) bool {
	sameFile := from.Inode != 0 && s.remote.Inode == from.Inode
	return s.state != connected || s.remote == from || sameFile
}

func (s *Socket) deliverDatagram(d datagram, p path) {
	r := s.receiverAt(p.to)
	if front, ok := s.host.net.fronts[d.from.IP]; ok && r != nil && r.remote != d.from {
		d.from.IP = front
	}
	switch {
	case p.there.Cut:
		p.there.hit(Held, nil)
	case r == nil && p.there.lacksPower(): // nobody sends an ICMP error
	case r == nil, !r.accepts(d.from):
		if s.state == connected && s.remote == p.to { // by ICMP, which no route passes on
			s.err = syscall.ECONNREFUSED
			s.wake()
		}
	case r.datagrams.used <= r.option(syscall.SO_RCVBUF):
		r.queueDatagram(d)
	}
}

// Post gives the socket a datagram from the kernel itself, and takes ownership of data.
func (s *Socket) Post(data []byte) { s.queueDatagram(datagram{data: data}) }

func (s *Socket) queueDatagram(d datagram) {
	s.datagrams.queue = append(s.datagrams.queue, d)
	s.datagrams.used += len(d.data) + datagramOverhead
	s.Readable.Broadcast()
}

func (s *Socket) receiveDatagram(b []byte, peek bool) (int, Addr, syscall.Errno) {
	switch {
	case s.err != 0:
		return 0, Addr{}, s.takeError()
	case len(s.datagrams.queue) == 0 && s.readShut:
		return 0, Addr{}, 0
	case len(s.datagrams.queue) == 0:
		return 0, Addr{}, syscall.EAGAIN
	}
	d := s.datagrams.queue[0]
	if !peek {
		s.datagrams.queue = s.datagrams.queue[1:]
		s.datagrams.used -= len(d.data) + datagramOverhead
	}
	copy(b, d.data)
	return len(d.data), d.from, 0
}
