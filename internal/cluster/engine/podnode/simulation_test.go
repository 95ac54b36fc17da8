package podnode

import (
	"context"
	"io"
	"net"
	"sync/atomic"

	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/sys/mux"
)

// A simulation makes pods that answer as an agent does, and start nothing. It implements Provider.
type simulation struct {
	sent  atomic.Int64  // bytes to the pods
	acted chan struct{} // receives once for each act on a node; all nodes there have exited
}

func (s *simulation) Close() error { return nil }

func (s *simulation) Pod(context.Context, string) (Pod, error) {
	test, agent := net.Pipe()
	go func() {
		io.WriteString(agent, present)
		stream, err := encrypted(agent)
		if err != nil {
			return
		}
		m := mux.New(stream, 2, s.accept)
		go m.Watch()
		m.Serve()
	}()
	return Pod{Name: "simulated", Stream: &counted{test, &s.sent}, Lost: func() string { return "" }}, nil
}

type counted struct {
	net.Conn
	sent *atomic.Int64
}

func (c *counted) Write(b []byte) (int, error) {
	c.sent.Add(int64(len(b)))
	return c.Conn.Write(b)
}

func (s *simulation) accept(c net.Conn) {
	var o opening
	if err := wire.Greeted(c, &o); err != nil {
		panic(err)
	}
	conn := wire.New(c, s.handle)
	if o.Kind == kindNode {
		go conn.Tell(process.MethodHello, nil)
	}
	conn.Serve()
}

func (s *simulation) handle(ctx context.Context, method string, body []byte) ([]byte, error) {
	switch method {
	case methodHello:
		return handle(ctx, body, func(context.Context, hello) (hello, error) { return hello{Addr: "10.0.0.1:1"}, nil })
	case methodJoin:
		return handle(ctx, body, func(context.Context, membership) (nothing, error) { return nothing{}, nil })
	case methodStart:
		return handle(ctx, body, func(context.Context, startRequest) (nothing, error) { return nothing{}, nil })
	case methodAct:
		defer func() { s.acted <- struct{}{} }()
		return handle(ctx, body, (&agent{}).act)
	case methodFaults:
		return handle(ctx, body, func(context.Context, faultsRequest) (faultsAnswer, error) { return faultsAnswer{}, nil })
	}
	return handle(ctx, body, func(context.Context, nothing) (nothing, error) { return nothing{}, nil })
}
