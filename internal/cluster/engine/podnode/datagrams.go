package podnode

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"time"
)

// Datagrams travel between two pods, or between a pod and the test process, in one stream. Each has a header of 14 bytes: its
// size (uint16), its source and its destination, each an address and a port.
//
// The source decides how a datagram is delivered:
//
//   - a node's public address: from that address;
//   - the address that a node binds: it is a reply, and comes from the forwarder for that node;
//   - any other socket: from a socket that is opened for it, so that replies find their way back.

const datagramHead = 2 + 6 + 6

// A pipe is a stream of datagrams to another pod, or to the test process.
type pipe struct {
	mu   sync.Mutex
	conn net.Conn // nil before the first datagram, and after an error
}

func (p *pipe) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn != nil {
		p.conn.Close()
	}
	p.conn = nil
}

type flowKey struct {
	pod      int
	from, to netip.AddrPort
}

// takeDatagrams forwards the datagrams that arrive at a forwarder.
func (m *mesh) takeDatagrams(f *forwarder) {
	buf := make([]byte, 1<<16)
	for {
		n, from, err := f.udp.ReadFromUDPAddrPort(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			m.send(f.pod, unmap(from), f.behind, buf[:n])
		}
	}
}

func unmap(a netip.AddrPort) netip.AddrPort { return netip.AddrPortFrom(a.Addr().Unmap(), a.Port()) }

// send sends a datagram to another pod, or to the test process. Like any datagram, it may be lost.
func (m *mesh) send(pod int, from, to netip.AddrPort, payload []byte) {
	m.mu.Lock()
	p := m.pipes[pod]
	if p == nil {
		p = &pipe{}
		m.pipes[pod] = p
	}
	m.mu.Unlock()
	head := make([]byte, datagramHead, datagramHead+len(payload))
	binary.BigEndian.PutUint16(head, uint16(len(payload)))
	putAddr(head[2:], from)
	putAddr(head[8:], to)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn == nil {
		var err error
		if p.conn, err = m.open(m.ctx, m.Pods[pod], opening{Kind: kindDatagrams, Cluster: m.Cluster, Pod: m.Pod}); err != nil {
			p.conn = nil
			return
		}
	}
	if _, err := p.conn.Write(append(head, payload...)); err != nil {
		p.conn.Close()
		p.conn = nil
	}
}

func putAddr(b []byte, a netip.AddrPort) {
	ip := a.Addr().As4()
	copy(b, ip[:])
	binary.BigEndian.PutUint16(b[4:], a.Port())
}

func readAddr(b []byte) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte(b[:4])), binary.BigEndian.Uint16(b[4:6]))
}

// readDatagrams delivers the datagrams that come from a pod.
func (m *mesh) readDatagrams(c io.Reader, pod int) {
	r := bufio.NewReaderSize(c, 1<<17)
	buf := make([]byte, datagramHead+1<<16)
	for {
		if _, err := io.ReadFull(r, buf[:datagramHead]); err != nil {
			return
		}
		payload := buf[datagramHead : datagramHead+int(binary.BigEndian.Uint16(buf))]
		if _, err := io.ReadFull(r, payload); err != nil {
			return
		}
		m.deliver(pod, readAddr(buf[2:]), readAddr(buf[8:]), payload)
	}
}

func (m *mesh) deliver(pod int, from, to netip.AddrPort, payload []byte) {
	if f := m.forwarders[from]; f != nil {
		f.udp.WriteToUDPAddrPort(payload, to)
		return
	}
	if m.links != nil && m.links.SendAs(from, to, payload) {
		return
	}
	key := flowKey{pod, from, to}
	m.mu.Lock()
	c := m.flows[key]
	m.mu.Unlock()
	if c == nil {
		var err error
		if c, err = net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(to)); err != nil {
			return
		}
		m.mu.Lock()
		m.flows[key] = c
		m.mu.Unlock()
		go m.answers(key, c)
	}
	c.SetReadDeadline(time.Now().Add(m.idle))
	c.Write(payload)
}

// idleFlow is how long a flow may be idle before its socket is closed. A client may use a new socket for each request.
const idleFlow = 2 * time.Minute

// answers sends back the replies that arrive at the socket of a flow.
func (m *mesh) answers(key flowKey, c *net.UDPConn) {
	defer c.Close()
	buf := make([]byte, 1<<16)
	for {
		n, err := c.Read(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			m.mu.Lock()
			delete(m.flows, key)
			m.mu.Unlock()
			return
		}
		if err == nil {
			c.SetReadDeadline(time.Now().Add(m.idle))
			m.send(key.pod, key.to, key.from, buf[:n])
		}
	}
}
