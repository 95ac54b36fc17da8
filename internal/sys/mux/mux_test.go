package mux

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"

	"golang.org/x/net/nettest"
)

// muxes returns both sides of a connection, and the streams that the second side is asked to Serve.
func muxes(t testing.TB) (a, b *Mux, opened <-chan net.Conn) {
	t.Helper()
	one, other := net.Pipe()
	streams := make(chan net.Conn)
	a, b = New(one, 1, nil), New(other, 2, func(c net.Conn) { streams <- c })
	go a.Serve()
	go b.Serve()
	t.Cleanup(func() { a.Close(); b.Close() })
	return a, b, streams
}

func pair(t testing.TB, m *Mux, opened <-chan net.Conn) (here *stream, there net.Conn) {
	t.Helper()
	here, err := m.Open()
	if err != nil {
		t.Fatal(err)
	}
	return here, <-opened
}

// A stream satisfies the contract of net.Conn.
func TestStream(t *testing.T) {
	nettest.TestConn(t, func() (c1, c2 net.Conn, stop func(), err error) {
		a, b, opened := muxes(t)
		here, there := pair(t, a, opened)
		return here, there, func() { here.Close(); there.Close(); a.Close(); b.Close() }, nil
	})
}

// A stream that is not read blocks no other stream, and receives all its data in the end.
func TestStreamUnread(t *testing.T) {
	a, _, opened := muxes(t)
	here, there := pair(t, a, opened)
	want := bytes.Repeat([]byte("0123456789abcdef"), 3*window/16)
	sent := make(chan error)
	go func() {
		_, err := here.Write(want)
		sent <- errors.Join(err, here.CloseWrite())
	}()
	for range 100 {
		other, echo := pair(t, a, opened)
		go func() { io.Copy(echo, echo); echo.Close() }()
		io.WriteString(other, "hello")
		other.CloseWrite()
		if got, err := io.ReadAll(other); string(got) != "hello" || err != nil {
			t.Fatalf("%q, %v", got, err)
		}
		other.Close()
	}
	if got, err := io.ReadAll(there); !bytes.Equal(got, want) || err != nil {
		t.Errorf("%d bytes of %d, %v", len(got), len(want), err)
	}
	if err := <-sent; err != nil {
		t.Error(err)
	}
}

// Data that arrives before a reset or EOF is read first.
func TestStreamEnds(t *testing.T) {
	a, b, opened := muxes(t)
	for _, test := range []struct {
		name string
		end  func(s *stream) error
		want error
	}{
		{"close", (*stream).Close, nil},
		{"half close", (*stream).CloseWrite, nil},
		{"reset", (*stream).abort, errReset},
		{"end of the connection", func(s *stream) error { s.mux.Close(); return nil }, io.ErrClosedPipe},
	} {
		here, there := pair(t, a, opened)
		io.WriteString(here, "hello")
		first := make([]byte, 1)
		if _, err := io.ReadFull(there, first); err != nil {
			t.Fatal(err)
		}
		if err := test.end(here); err != nil {
			t.Errorf("%s: %v", test.name, err)
		}
		if got, err := io.ReadAll(there); string(got) != "ello" || !errors.Is(err, test.want) {
			t.Errorf("%s: %q, %v; want %v", test.name, got, err, test.want)
		}
	}
	<-b.done
	if _, err := a.Open(); err == nil {
		t.Error("a stream of a connection that has ended")
	}
}

// FuzzMux has a peer send arbitrary bytes.
func FuzzMux(f *testing.F) {
	f.Add([]byte{0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 3, 1, 0, 0, 2, 'h', 'i'})
	f.Add([]byte{0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 3, 2, 0, 0, 4, 255, 255, 255, 255})
	f.Fuzz(func(t *testing.T, sent []byte) {
		one, other := net.Pipe()
		m := New(one, 2, func(c net.Conn) { io.Copy(c, c) })
		ended := make(chan error)
		go func() { ended <- m.Serve() }()
		go io.Copy(io.Discard, other)
		other.Write(sent)
		other.Close()
		if err := <-ended; err == nil {
			t.Error("it has ended without a reason")
		}
	})
}
