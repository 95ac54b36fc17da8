package node

import (
	"context"
	"io"
	"net"
	"os"
	"slices"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/standby"
)

// An Embedding is what a node in the test's process has in place of a process of its own. Such a node leaves the environment, the
// signals and the profiles alone. A nil Embedding stands for an ordinary node.
type Embedding struct {
	Exit func(status int) // it does not return
	Log  io.Writer
}

// Serve is like the function of that name, for an embedded node.
func (e *Embedding) Serve(c Parent) {
	n := &nodeSide{embedding: e}
	c.Serve(n.handle, func(c *wire.Conn) {
		n.conn = c
		c.Hear(n.hear)
	})
	n.exitEmbedded()
}

// Start is Serve in the background, on a stream. It needs no goroutine while the test process is in standby.
func (e *Embedding) Start(stream net.Conn) {
	n := &nodeSide{embedding: e}
	n.conn = wire.New(stream, n.handle)
	n.conn.Hear(n.hear)
	n.conn.Start()
	standby.When(n.exitEmbedded, n.conn.Done())
}

// exitEmbedded follows the end of the control channel.
func (n *nodeSide) exitEmbedded() {
	if n.stopped.Load() {
		n.embedding.Exit(0)
	}
	n.embedding.Exit(1)
}

func (e *Embedding) exit(status int) {
	if e != nil {
		e.Exit(status)
	}
	os.Exit(status)
}

func (e *Embedding) stderr() io.Writer {
	if e != nil {
		return e.Log
	}
	return os.Stderr
}

// start returns the latest service that starts a server of an embedded node, or nil.
func (l *Lease) start() *service {
	for _, s := range slices.Backward(l.started()) {
		if s.function.Name == nodeproto.FunctionEmbed {
			return s
		}
	}
	return nil
}

// awaitStart waits until that service has returned, if there is one.
func (l *Lease) awaitStart(ctx context.Context) error {
	if s := l.start(); s != nil {
		select {
		case <-s.returned:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
