package wire

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"syscall"
	"time"
)

// Deadlines for connections: past interrupts an operation, and never clears the deadline.
var past, never = time.Unix(1, 0), time.Time{}

// A stream takes the bytes of frames, from one writer at a time.
type stream interface {
	// try writes as much of b as fits, without waiting.
	try(b []byte) (n int, err error)
	// write writes all bodies. If ctx ends before that, it returns copies of the unwritten rest.
	write(ctx context.Context, bodies ...[]byte) (left [][]byte, err error)
}

// A plain is a stream over a network connection.
type plain struct {
	net.Conn
	raw syscall.RawConn // nil if the connection is not a Unix socket
}

func newPlain(c net.Conn) plain {
	p := plain{Conn: c}
	if u, ok := c.(*net.UnixConn); ok {
		p.raw, _ = u.SyscallConn()
	}
	return p
}

// try implements stream.
func (p plain) try(b []byte) (n int, err error) {
	if p.raw == nil {
		return 0, nil
	}
	cerr := p.raw.Write(func(fd uintptr) bool {
		for n < len(b) {
			var m int
			m, err = ignoringEINTR(func() (int, error) { return syscall.Write(sysfd(fd), b[n:]) })
			if m > 0 {
				n += m
			}
			if err == syscall.EAGAIN {
				err = nil
				return true
			}
			if err != nil {
				return true
			}
		}
		return true
	})
	if err == nil {
		err = cerr
	}
	return n, err
}

func ignoringEINTR(f func() (int, error)) (int, error) {
	for {
		n, err := f()
		if err != syscall.EINTR {
			return n, err
		}
	}
}

// write implements stream.
func (p plain) write(ctx context.Context, bodies ...[]byte) (left [][]byte, err error) {
	rest := net.Buffers(bodies)
	interrupted := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		defer close(interrupted)
		p.SetWriteDeadline(past)
	})
	_, err = rest.WriteTo(p.Conn)
	if !stop() {
		<-interrupted
		p.SetWriteDeadline(never)
	}
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, err
	}
	return clones(rest), nil
}

func clones(bodies [][]byte) (left [][]byte) {
	for _, b := range bodies {
		if len(b) > 0 {
			left = append(left, bytes.Clone(b))
		}
	}
	return left
}
