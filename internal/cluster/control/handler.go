package control

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
)

// Handler returns the handler for the requests of one process of a node.
func (h *Hub) Handler(node int) wire.Handler {
	e := h.endpoints[node]
	return (&handler{endpoint: e, barriers: h.barriers[e.group], say: h.config.Say, ended: h.ctx.Done()}).handle
}

type handler struct {
	endpoint *endpoint
	barriers *barriers
	say      func(node string, w nodeproto.Words) error
	ended    <-chan struct{} // closed with the lease

	mu       sync.Mutex
	arrivals map[uint64]arrival // by the ID that the process has chosen
}

// An arrival is a wait at a barrier, which a second request can withdraw. The two requests may be
// served in either order.
type arrival struct {
	ctx      context.Context
	withdraw context.CancelFunc
}

func (h *handler) handle(ctx context.Context, method string, body []byte) ([]byte, error) {
	switch method {
	case nodeproto.MethodSay:
		return nil, h.log(body)
	case nodeproto.MethodEmit:
		return nil, h.emit(ctx, body)
	case nodeproto.MethodBarrier, nodeproto.MethodBarrierLeave:
		r, err := wire.Unmarshal[nodeproto.BarrierRequest](body)
		if err != nil {
			return nil, fmt.Errorf("decode an arrival at a barrier: %w", err)
		}
		if method == nodeproto.MethodBarrier {
			return h.arrive(ctx, r)
		}
		h.arrival(r.ID).withdraw()
		return nil, nil
	}
	return nil, fmt.Errorf("the test process does not know the request %q", method)
}

func (h *handler) log(body []byte) error {
	w, err := wire.Unmarshal[nodeproto.Words](body)
	if err != nil {
		return fmt.Errorf("decode an entry for the test's log: %w", err)
	}
	if h.say == nil {
		return errors.New("the test takes no log entries from its nodes")
	}
	return h.say(h.endpoint.node.Name(), w)
}

func (h *handler) emit(ctx context.Context, body []byte) error {
	value, err := wire.Unmarshal[nodeproto.Emission](body)
	if err != nil {
		return fmt.Errorf("decode a value for the test: %w", err)
	}
	select {
	case h.endpoint.emitted(value.Type) <- value.Body:
		return nil
	case <-h.ended: // nobody is going to read it, and a shared node has to go on
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (h *handler) arrival(id uint64) arrival {
	h.mu.Lock()
	defer h.mu.Unlock()
	a, ok := h.arrivals[id]
	if !ok {
		if h.arrivals == nil {
			h.arrivals = make(map[uint64]arrival)
		}
		a.ctx, a.withdraw = context.WithCancel(context.Background())
		h.arrivals[id] = a
	}
	return a
}

func (h *handler) arrive(ctx context.Context, r nodeproto.BarrierRequest) ([]byte, error) {
	a := h.arrival(r.ID)
	defer context.AfterFunc(ctx, a.withdraw)() // the process has exited
	defer func() {
		a.withdraw()
		h.mu.Lock()
		defer h.mu.Unlock()
		delete(h.arrivals, r.ID)
	}()
	h.barriers.activity.begin(r.HasDeadline)
	defer h.barriers.activity.end(r.HasDeadline)
	var answer nodeproto.BarrierAnswer
	err := h.barriers.wait(a.ctx, h.endpoint.index, r.Name, h.endpoint.pendingStep(r.Step))
	if e, ok := errors.AsType[*nodeproto.BarrierError](err); ok {
		answer = nodeproto.BarrierAnswer{Failed: true, GaveUp: e.Err != nil, Arrived: e.Arrived, Missing: e.Missing}
	} else if err != nil {
		return nil, err
	}
	return wire.Marshal(answer)
}
