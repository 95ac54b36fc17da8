package libraries

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
	"testing"
)

// loseReply returns the address of a proxy for addr. It closes the connection in place of the reply
// to the first request that contains text. It shares no code with the sweep, whose findings it confirms.
func loseReply(t *testing.T, addr, text string) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	var fired atomic.Bool
	t.Cleanup(func() {
		ln.Close()
		if !fired.Load() {
			t.Errorf("no request contained %q", text)
		}
	})
	serve := func(client net.Conn) {
		defer client.Close()
		server, err := net.Dial("tcp", addr)
		if err != nil {
			return
		}
		var lose atomic.Bool
		go func() {
			defer server.Close()
			io.Copy(writerFunc(func(p []byte) (int, error) {
				if bytes.Contains(p, []byte(text)) && !fired.Swap(true) {
					lose.Store(true)
				}
				return server.Write(p)
			}), client)
		}()
		io.Copy(writerFunc(func(p []byte) (int, error) {
			if lose.Load() {
				return 0, net.ErrClosed
			}
			return client.Write(p)
		}), server)
	}
	go func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			go serve(client)
		}
	}()
	return ln.Addr().String()
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }
