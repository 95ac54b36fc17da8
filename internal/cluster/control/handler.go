package control

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/wire"
)

// Handler returns the handler for the requests of one process of a node. It passes each to the current hub, since the process of a
// shared node outlasts several.
func Handler(current func() *Hub, node int) wire.Handler {
	return (&handler{hub: current, node: node}).handle
}

type handler struct {
	hub  func() *Hub
	node int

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
	case nodeproto.MethodTestName:
		return []byte(h.hub().config.Test), nil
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
	hub := h.hub()
	if hub.config.Say == nil {
		return errors.New("the test takes no log entries from its nodes")
	}
	return hub.config.Say(hub.endpoints[h.node].node.Name(), w)
}

func (h *handler) emit(ctx context.Context, body []byte) error {
	value, err := wire.Unmarshal[nodeproto.Emission](body)
	if err != nil {
		return fmt.Errorf("decode a value for the test: %w", err)
	}
	hub := h.hub()
	if hub.isInterim { // nobody is going to read it, and a shared node has to go on
		return nil
	}
	select {
	case hub.endpoints[h.node].emitted(value.Type) <- value.Body:
		return nil
	case <-hub.ctx.Done(): // likewise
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
	hub := h.hub()
	err := hub.awaitBarrier(a.ctx, h.node, r)
	for err == errLeaseOver && r.OutlastsTest && h.hub() != hub {
		hub = h.hub()
		err = hub.awaitBarrier(a.ctx, h.node, r)
	}
	var answer nodeproto.BarrierAnswer
	if e, ok := errors.AsType[*nodeproto.BarrierError](err); ok {
		answer = nodeproto.BarrierAnswer{Failed: true, GaveUp: e.Err != nil, Arrived: e.Arrived, Missing: e.Missing}
	} else if err != nil {
		return nil, err
	}
	return wire.Marshal(answer)
}

// awaitBarrier waits at a barrier on behalf of a node.
func (h *Hub) awaitBarrier(ctx context.Context, node int, r nodeproto.BarrierRequest) error {
	h.activity.begin(r.HasDeadline)
	defer h.activity.end(r.HasDeadline)
	e := h.endpoints[node]
	return h.barriers[e.group].wait(ctx, e.index, r.Name, e.pendingStep(r.Step))
}
