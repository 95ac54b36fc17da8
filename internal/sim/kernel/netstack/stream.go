//go:build linux && (amd64 || arm64)

package netstack

import (
	"bytes"
	"maps"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/sim/kernel/sched"
)

// This file has connections, of TCP and of Unix sockets.

// Sizes in bytes.
const (
	// MaxBuffer is wmem_max and rmem_max, and what each buffer of TCP and UDP has by default.
	MaxBuffer = 1 << 20

	segmentSize          = 64 << 10
	initialReceiveBuffer = 128 << 10 // the default of tcp_rmem
	fullSendBuffer       = 2*MaxBuffer - initialReceiveBuffer
)

// A Conn is a connection.
type Conn struct {
	ID  uint32 // see sched.Effect
	Tag any    // for the observers of its links

	ends       [2]*Socket // the dialer's, and the server's
	unanswered bool       // the last data that arrived was the dialer's
	isClosing  bool       // some end has sent a FIN or an RST
}

// A stream is the state of one end of a connection.
type stream struct {
	conn     *Conn
	peer     *Socket
	link     *Link // to the peer
	in       bytes.Buffer
	unread   []unreadWrite // of in, and of the peer's out; only with Net.WholeWrites
	labels   []labeled     // of in; only with a sched.Labeler
	dialing  *sched.Effect // of the dialer's end; may be nil
	eof      bool
	out      []segment // not yet delivered
	inFlight int       // the bytes in out
	delivery *sched.Event
	slowed   bool // a fault has delayed something in out
	owesAck  bool // something has arrived whose acknowledgment a cut holds, or that only an RST answers
	stall    stall
	keepAlive
}

type segment struct {
	kind    segmentKind
	data    []byte
	due     time.Duration
	effect  *sched.Effect // of the write that it is part of; may be nil
	isGated bool          // see Link.Gate

	// isFarewell says that it only ends a connection that was closed before any cut, or by the other end. Holding it hits nothing.
	isFarewell bool
}

type segmentKind int

const (
	payload segmentKind = iota
	syn
	synAck
	fin
	rst
)

// MaxBacklog is somaxconn.
const MaxBacklog = 4096

// Listen is listen(2). A backlog beyond its limit is only reported.
func (s *Socket) Listen(backlog int) syscall.Errno {
	if s.Type == syscall.SOCK_DGRAM {
		return syscall.EOPNOTSUPP
	}
	errno := s.autobind()
	switch {
	case s.conn != nil, errno == 0 && !s.isBound:
		return syscall.EINVAL
	case errno != 0, s.conflicts(s.Local):
		return syscall.EADDRINUSE
	}
	s.noteSharing(s.Local)
	s.state = listening
	s.maxBacklog = int(min(uint(backlog), MaxBacklog))
	return 0
}

// resetBacklog resets the connections that have not been accepted.
func (s *Socket) resetBacklog() {
	for _, waiting := range s.backlog {
		waiting.closed = true
		waiting.abort()
	}
	s.backlog = nil
}

// Accept is accept(2).
func (s *Socket) Accept() (*Socket, Addr, syscall.Errno) {
	switch {
	case s.Type == syscall.SOCK_DGRAM:
		return nil, Addr{}, syscall.EOPNOTSUPP
	case s.state != listening:
		return nil, Addr{}, syscall.EINVAL
	case len(s.backlog) == 0:
		return nil, Addr{}, syscall.EAGAIN
	}
	accepted := s.backlog[0]
	s.backlog = s.backlog[1:]
	return accepted, accepted.remote, 0
}

// pair creates the other end of a connection.
func (s *Socket) pair(p path) { s.join(p.host.NewSocket(s.Family, s.Type), p) }

// join makes a new socket the other end of a connection.
func (s *Socket) join(peer *Socket, p path) {
	c := &Conn{ends: [2]*Socket{s, peer}}
	s.stream = stream{conn: c, peer: peer, link: p.there}
	s.state = connecting
	peer.stream = stream{conn: c, peer: s, link: p.back}
	peer.state = embryonic
	peer.Local, peer.remote = p.to, s.Local
}

func (s *Socket) dial(p path) syscall.Errno {
	s.pair(p)
	if l := s.receiverAt(p.host, p.to); l != nil && len(l.backlog) > l.maxBacklog {
		s.host.net.Denied(s.host, "the limit of a listener's backlog")
	}
	if s.Family == syscall.AF_UNIX {
		s.state = connected
		s.remote = p.to
		s.peer.enqueue()
		return 0
	}
	n := s.host.net
	n.dials++
	s.conn.ID = n.dials
	n.conns = append(n.conns, s.conn)
	if len(n.conns) > n.pruneAt {
		n.pruneAt = 2 * len(n.Conns())
	}
	s.dialing = n.queue.Record(s.host.Name, sched.Dials, p.host.Name, nil)
	s.dialing.SetInFlight(true)
	s.noteSend(p.host)
	s.link.dialed()
	s.transmit(segment{kind: syn})
	return syscall.EINPROGRESS
}

// enqueue passes the server's end of a new connection to its listener, and reports whether there is one.
func (s *Socket) enqueue() bool {
	listener := s.receiverAt(s.host, s.Local)
	if listener == nil {
		return false
	}
	s.state = connected
	s.host = listener.host
	s.Family = listener.Family
	s.Local = listener.localFor(s.Local)
	if s.IsInternet() {
		s.options, s.growsBuffer = maps.Clone(listener.options), listener.growsBuffer
	}
	listener.hasHeardLocally = s.hasHeardLocally
	listener.hasHadPeer = true
	listener.backlog = append(listener.backlog, s)
	listener.Readable.Broadcast()
	return true
}

// window returns how many more bytes the buffers of both ends can take.
func (s *Socket) window() int {
	return s.sendCapacity() + s.peer.receiveCapacity() - s.inFlight - s.peer.in.Len()
}

// sendCapacity returns how many bytes TCP holds that the peer has not accepted. Linux enlarges the buffer unless its size is set.
func (s *Socket) sendCapacity() int {
	if size, ok := s.options[Option{syscall.SOL_SOCKET, syscall.SO_SNDBUF}]; ok {
		return size
	}
	return fullSendBuffer
}

// LetBufferGrow has TCP enlarge the send buffer from the size that it has now, unless a program sets that.
func (s *Socket) LetBufferGrow() { s.growsBuffer = true }

// grow follows a read of the peer for which a write has had to wait. So the buffer doubles in each round trip, as in a slow start.
func (s *Socket) grow(by int) {
	if s.growsBuffer {
		s.options[Option{syscall.SOL_SOCKET, syscall.SO_SNDBUF}] = min(s.sendCapacity()+by, fullSendBuffer)
	}
}

// receiveCapacity returns how many unread bytes TCP accepts. What s.in has beyond that would still be in the sender's buffer on
// Linux, which enlarges a receive buffer only for a program that reads.
func (s *Socket) receiveCapacity() int {
	if size, ok := s.options[Option{syscall.SOL_SOCKET, syscall.SO_RCVBUF}]; ok {
		return size
	}
	return initialReceiveBuffer
}

// dropUnaccepted discards the data that the peer's buffer has no room for, and any FIN behind it.
func (s *Socket) dropUnaccepted() {
	capacity := s.peer.receiveCapacity()
	if s.hasZeroWindow() {
		s.peer.in.Truncate(capacity)
		s.peer.eof = false
		s.discard()
		return
	}
	room := max(capacity-s.peer.in.Len(), 0)
	for s.inFlight > room {
		last := &s.out[len(s.out)-1]
		excess := min(s.inFlight-room, len(last.data))
		last.data = last.data[:len(last.data)-excess]
		s.inFlight -= excess
		if len(last.data) == 0 {
			last.effect.SetInFlight(false)
			s.out = s.out[:len(s.out)-1]
		}
	}
}

func (s *Socket) write(b []byte) (int, syscall.Errno) {
	switch {
	case s.state == connecting:
		return 0, syscall.EAGAIN
	case s.state != connected:
		return 0, syscall.EPIPE
	case s.isDirect():
		return s.writeDirectly(b)
	case len(b) == 0:
		return 0, 0
	case s.window() <= 0:
		return 0, syscall.EAGAIN
	}
	b = b[:min(len(b), s.window())]
	s.noteSend(s.peer.host)
	s.peer.noteWrite(len(b))
	effect := s.record(b)
	gate := s.conn.ends[0].link.Gate
	size := segmentSize
	if rate := s.link.Bandwidth; rate > 0 { // so that the bytes trickle
		size = int(min(rate/20+1, segmentSize))
	}
	for rest := bytes.Clone(b); len(rest) > 0; rest = rest[min(len(rest), size):] {
		s.transmit(segment{data: rest[:min(len(rest), size)], effect: effect, isGated: gate != nil})
	}
	if gate != nil {
		gate(s)
	}
	return len(b), 0
}

// record adds a write to the trace. The result may be nil.
func (s *Socket) record(b []byte) *sched.Effect {
	q := s.host.net.queue
	if s.isUnixStream() { // the control channel carries logs, which are no part of a fingerprint
		return q.Record(s.host.Name, "writes locally to", s.peer.host.Name, nil)
	}
	e := q.Record(s.host.Name, "sends to", s.peer.host.Name, b)
	if e != nil {
		e.Conn = s.conn.ID
		e.IsReply = s.IsServer()
	}
	return e
}

func (s *Socket) read(b []byte, peek bool) (int, syscall.Errno) {
	switch {
	case s.conn == nil && s.isUnixStream():
		return 0, syscall.EINVAL
	case s.conn == nil:
		return 0, syscall.ENOTCONN
	case s.in.Len() > 0 && peek:
		return copy(b, s.in.Bytes()), 0
	case s.in.Len() > 0 && s.isDirect():
		n := copy(b, s.in.Next(len(b)))
		s.consume(n)
		return n, 0
	case s.in.Len() > 0:
		return s.take(b), 0
	case s.eof && !s.isUnixStream():
		return 0, 0
	case s.eof, s.err != 0, s.state == ended, s.readShut:
		return 0, s.takeError()
	}
	return 0, syscall.EAGAIN
}

// take moves input to b, and signals what the room that this makes has changed.
func (s *Socket) take(b []byte) int {
	wasWritable, wasHeldUp := s.peer.isWritable(), s.peer.hasZeroWindow()
	n := copy(b, s.in.Next(len(b)))
	s.noteRead(n)
	s.passLabel(n)
	if !wasWritable {
		s.peer.grow(n)
	}
	if !wasWritable && s.peer.isWritable() {
		s.peer.Writable.Broadcast()
	}
	if wasHeldUp { // on Linux, more would arrive only now
		s.Readable.Broadcast()
	}
	s.peer.windowOpened()
	return n
}

// transmit sends a segment behind the others.
func (s *Socket) transmit(seg segment) {
	if s.isDirect() {
		s.peer.receive(seg)
		return
	}
	if s.IsLoopback() {
		s.peer.hasHeardLocally = true
		s.peer.receive(seg)
		s.updateTimers()
		return
	}
	var previous time.Duration
	if len(s.out) > 0 {
		previous = s.out[len(s.out)-1].due
	}
	seg.due = s.link.arrival(len(seg.data), previous, s.conn)
	if seg.kind == syn && s.link.isSlow() { // a dial that times out never gets to send data
		s.link.hit(Slowed, s.conn)
	}
	if seg.kind == fin || seg.kind == rst {
		seg.isFarewell, s.conn.isClosing = s.conn.isClosing || !s.link.Cut, true
	}
	s.out = append(s.out, seg)
	s.inFlight += len(seg.data)
	seg.effect.SetInFlight(true)
	s.slowed = s.slowed || s.link.isSlow()
	s.schedule()
}

// blocker returns the cut link that holds the next segment, or nil. As with real nodes, a new connection needs both directions,
// unless it is a client's.
func (s *Socket) blocker() *Link {
	switch kind := s.out[0].kind; {
	case kind == synAck && s.peer.host.isClient:
	case s.link.Cut:
		return s.link
	case kind == syn && s.peer.link.Cut && !s.host.isClient:
		return s.peer.link
	}
	return nil
}

// canDeliver reports whether there is a segment that nothing holds.
func (s *Socket) canDeliver() bool {
	return len(s.out) > 0 && !s.out[0].isGated && s.blocker() == nil && !s.link.lacksPower()
}

func (s *Socket) schedule() {
	if len(s.out) == 0 {
		s.slowed = false
	} else if cut := s.blocker(); cut != nil {
		if !s.out[0].isFarewell {
			cut.hit(Held, s.conn)
		}
	} else if !s.delivery.Pending() && s.canDeliver() {
		s.delivery = s.host.net.queue.At(s.out[0].due, s.deliver)
	}
	s.updateTimers()
}

// resume follows a change of the link. What a cut has held, or a fault that has ended has delayed, is sent again.
func (s *Socket) resume() {
	s.owesAck = s.owesAck && (s.link.Cut || s.state == ended)
	wasHeld := !s.delivery.Pending()
	spedUp := s.slowed && !s.link.isSlow()
	if s.canDeliver() && (wasHeld || spedUp) {
		held := s.out
		s.discard()
		for _, seg := range held {
			s.transmit(seg)
		}
	}
	s.schedule()
}

func (s *Socket) discard() {
	s.host.net.queue.Cancel(s.delivery)
	for _, seg := range s.out {
		seg.effect.SetInFlight(false)
	}
	s.out = nil
	s.inFlight = 0
	s.slowed = false
}

func (s *Socket) deliver() {
	for s.canDeliver() && s.out[0].due <= s.host.net.queue.Now() {
		seg := s.out[0]
		s.out = s.out[1:]
		s.inFlight -= len(seg.data)
		seg.effect.SetInFlight(false)
		s.peer.receive(seg)
	}
	s.schedule()
}

func (s *Socket) receive(seg segment) {
	s.heard = s.host.net.queue.Now()
	s.unanswered = 0
	bothShut := s.readShut && s.writeShut
	switch {
	case seg.kind == rst:
		s.reset()
	case s.state == ended && s.isUnixStream(): // its RST cannot be lost
	case s.state == ended, seg.kind == payload && s.closed:
		s.owesAck = true
		s.abort()
	case seg.kind == payload && bothShut && !s.isUnixStream(): // see tcp_rcv_state_process in Linux
		s.reset()
		s.abort()
	case seg.kind == syn:
		if s.enqueue() {
			s.transmit(segment{kind: synAck})
		} else {
			s.abort()
		}
	case seg.kind == synAck:
		s.host.net.queue.Answer(s.dialing, false)
		s.state = connected
		s.updateTimers()
		s.Writable.Broadcast()
	case seg.kind == fin:
		s.owesAck = s.link.Cut
		s.eof = true
		s.Readable.Broadcast()
	default:
		s.conn.unanswered = s.IsServer()
		s.host.net.queue.Arrive(seg.effect)
		s.owesAck = s.link.Cut
		s.in.Write(seg.data)
		s.labelInput(len(seg.data), seg.effect)
		s.Readable.Broadcast()
	}
}

// abort forgets the connection, and tells the peer.
func (s *Socket) abort() {
	if s.state == connected && !s.isUnixStream() {
		s.dropUnaccepted()
	}
	s.state = ended
	s.dialing.SetInFlight(false)
	if len(s.out) == 0 || s.out[len(s.out)-1].kind != rst {
		s.transmit(segment{kind: rst})
	}
}

// reset acts on an RST, as tcp_reset does in Linux. What has been received can still be read.
func (s *Socket) reset() {
	switch {
	case s.isUnixStream(): // it stays connected
		s.eof = true
		s.err = syscall.ECONNRESET
		s.charged = 0
		s.discard()
		s.wake()
	case s.state == connecting:
		s.host.net.queue.Answer(s.dialing, true)
		s.end(syscall.ECONNREFUSED)
	case s.eof:
		s.end(syscall.EPIPE)
	default:
		s.end(syscall.ECONNRESET)
	}
}

func (s *Socket) end(errno syscall.Errno) {
	if s.state != ended {
		s.state = ended
		s.err = errno
	}
	s.dialing.SetInFlight(false)
	s.discard()
	s.updateTimers()
	s.wake()
}

// hangUp ends the connection of a socket that has been closed.
func (s *Socket) hangUp() {
	zeroLinger := s.option(syscall.SO_LINGER) == 0 && !s.isUnixStream()
	switch {
	case s.state == ended:
	case s.peer.state == embryonic: // the SYN is not sent again
		s.end(0)
		s.peer.end(0)
	case s.state == connected && !s.isConnected(): // both ends have sent their FIN
	case s.state == connecting, s.hasInput(), zeroLinger:
		s.abort()
	case !s.writeShut:
		s.transmit(segment{kind: fin})
	}
	wasWritable := s.peer.isWritable()
	s.in = bytes.Buffer{}
	if !wasWritable || s.isUnixStream() {
		s.peer.Writable.Broadcast()
	}
}

func (s *Socket) isFinished() bool { return (s.closed || s.state == ended) && len(s.out) == 0 }

// Links returns the link from the dialer to the server, and the one back.
func (c *Conn) Links() (up, down *Link) { return c.ends[0].link, c.ends[1].link }

// EndsAt reports whether either end is on a host.
func (c *Conn) EndsAt(h *Host) bool { return c.ends[0].host == h || c.ends[1].host == h }

// HoldsReply reports whether something from the server has not arrived yet.
func (c *Conn) HoldsReply() bool { return len(c.ends[1].out) > 0 }

// Reset ends the connection at once, as if both ends had received an RST.
func (c *Conn) Reset() {
	up, down := c.Links()
	up.hit(Broken, c)
	if !c.ends[0].host.isClient || c.unanswered { // an idle client has lost no reply
		down.hit(Broken, c)
	}
	for _, s := range c.ends {
		s.end(syscall.ECONNRESET)
	}
}
