package relay

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"time"
)

// A header precedes each datagram. An end sends all its datagrams over a single stream.
type header struct {
	Reply bool   // true: from the target of the receiver's route; false: to the target of the sender's route
	Route uint16 // index
	Host  [4]byte
	Port  uint16 // with Host, the client
	Size  uint16
}

// A flowKey identifies a flow: the datagrams of one client on one route. A local socket stands in for the client.
type flowKey struct {
	route  int
	client netip.AddrPort
}

const (
	flowIdle  = 2 * time.Minute // until the socket of a flow is closed
	maxFlows  = 1024            // a client may use a new socket for each request
	maxPacket = 1 << 16
)

// send passes a datagram to the other end. Like any datagram, it may be lost.
func (e *End) send(reply bool, f flowKey, payload []byte) {
	h := header{reply, uint16(f.route), f.client.Addr().As4(), f.client.Port(), uint16(len(payload))}
	message, _ := binary.Append(nil, binary.BigEndian, h)
	if pipe, err := e.pipe(); err == nil {
		e.sending.Lock()
		defer e.sending.Unlock()
		pipe.Write(append(message, payload...))
	}
}

// sendDatagrams forwards what arrives at the listener of a route.
func (e *End) sendDatagrams(route int) {
	buf := make([]byte, maxPacket)
	for {
		n, client, err := e.udp[route].ReadFromUDPAddrPort(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil {
			e.send(false, flowKey{route, client}, buf[:n])
		}
	}
}

// receiveDatagrams delivers what the other end sends.
func (e *End) receiveDatagrams(s io.Reader) {
	r, buf := bufio.NewReader(s), make([]byte, maxPacket)
	for {
		var h header
		if binary.Read(r, binary.BigEndian, &h) != nil {
			return
		}
		if _, err := io.ReadFull(r, buf[:h.Size]); err != nil {
			return
		}
		f := flowKey{int(h.Route), netip.AddrPortFrom(netip.AddrFrom4(h.Host), h.Port)}
		switch {
		case h.Reply && f.route < len(e.here):
			e.udp[f.route].WriteToUDPAddrPort(buf[:h.Size], f.client)
		case !h.Reply && f.route < len(e.there):
			e.deliver(f, buf[:h.Size])
		}
	}
}

// deliver sends a datagram to the target of its route.
func (e *End) deliver(f flowKey, payload []byte) {
	// Gossip protocols expect a peer's datagrams to come from the address that they send to.
	if back := e.routeTo(e.canonical(f.client)); back >= 0 {
		e.udp[back].WriteToUDPAddrPort(payload, e.there[f.route].To)
		return
	}
	if c := e.flow(f); c != nil {
		c.SetReadDeadline(time.Now().Add(flowIdle))
		c.Write(payload)
	}
}

// flow returns the socket of a flow, or nil if none can be opened.
func (e *End) flow(f flowKey) net.Conn {
	e.mu.Lock()
	defer e.mu.Unlock()
	if c := e.flows[f]; c != nil || e.flows == nil {
		return c
	}
	for other, c := range e.flows {
		if len(e.flows) < maxFlows {
			break
		}
		c.Close()
		delete(e.flows, other)
	}
	c, err := e.dial("udp4", f.route, f.client)
	if err != nil {
		return nil
	}
	e.flows[f] = c
	go e.sendReplies(f, c)
	return c
}

// sendReplies passes back what arrives at the socket of a flow, until the flow is idle.
func (e *End) sendReplies(f flowKey, c net.Conn) {
	defer c.Close()
	buf := make([]byte, maxPacket)
	for {
		n, err := c.Read(buf)
		switch {
		case err == nil:
			c.SetReadDeadline(time.Now().Add(flowIdle))
			e.send(true, f, buf[:n])
		case errors.Is(err, net.ErrClosed):
			return
		case errors.Is(err, os.ErrDeadlineExceeded):
			e.mu.Lock()
			defer e.mu.Unlock()
			if e.flows[f] == c {
				delete(e.flows, f)
			}
			return
		}
	}
}
