package mux

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"
)

// Listen listens on a port of host that is free for both TCP and UDP.
func Listen(host netip.Addr) (*net.TCPListener, *net.UDPConn, error) {
	var last error
	for range 100 { // the port may be taken for UDP only
		l, err := net.ListenTCP("tcp4", &net.TCPAddr{IP: host.AsSlice()})
		if err != nil {
			return nil, nil, err
		}
		u, err := net.ListenUDP("udp4", net.UDPAddrFromAddrPort(l.Addr().(*net.TCPAddr).AddrPort()))
		if err == nil {
			return l, u, nil
		}
		l.Close()
		last = err
	}
	return nil, nil, last
}

// Forward joins each connection that l accepts to a connection that dial returns, until l is closed.
func Forward(l *net.TCPListener, dial func(client netip.AddrPort) (net.Conn, error)) {
	for {
		c, err := l.AcceptTCP()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			time.Sleep(10 * time.Millisecond) // out of descriptors, for the moment
			continue
		}
		go func() {
			there, err := dial(c.RemoteAddr().(*net.TCPAddr).AddrPort())
			if err != nil {
				c.SetLinger(0) // it is too late to refuse the connection, so reset it
				c.Close()
				return
			}
			Join(c, there)
		}()
	}
}

// Join copies bytes between two connections, in both directions, until both directions have ended.
func Join(a, b net.Conn) {
	var both sync.WaitGroup
	for _, way := range [][2]net.Conn{{a, b}, {b, a}} {
		both.Go(func() {
			_, err := io.Copy(way[0], way[1])
			half, ok := way[0].(interface{ CloseWrite() error })
			if err != nil || !ok { // a reset ends both directions
				abort(a)
				abort(b)
				return
			}
			half.CloseWrite()
		})
	}
	both.Wait()
	a.Close()
	b.Close()
}

// abort closes a connection, with a reset if the connection supports that.
func abort(c net.Conn) {
	switch c := c.(type) {
	case *stream:
		c.abort()
	case *net.TCPConn:
		c.SetLinger(0)
	}
	c.Close()
}
