package external

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/wire"
)

func TestCanceledDialClosesLateStream(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	us, them := net.Pipe()
	stream, container := net.Pipe()
	defer container.Close()
	container.SetDeadline(time.Now().Add(20 * time.Second))
	c := &connection{conn: wire.New(us, nil), streams: make(map[uint64]chan net.Conn)}
	returned := make(chan struct{})
	program := wire.New(them, func(context.Context, string, []byte) ([]byte, error) {
		cancel()
		<-returned
		c.stream(1) <- stream
		return wire.Marshal(answer[dialed]{Value: dialed{Stream: 1}})
	})
	for _, conn := range []*wire.Conn{c.conn, program} {
		go conn.Serve()
		defer conn.Close()
	}
	e := &Engine{opened: &opened{ready: make(chan struct{}), connection: c}}
	close(e.opened.ready)

	_, err := e.Dial(ctx, "tcp", "127.0.0.1:1")
	close(returned)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("Dial returned %v, want the context's error", err)
	}
	if _, err := container.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the stream is still open: %v", err)
	}
}
