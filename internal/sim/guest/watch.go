//go:build linux && (amd64 || arm64)

package guest

import (
	"errors"
	"slices"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/sched"
	"github.com/distkit/dist/internal/sim/machine"
)

// A watch is an installed fault.Watch. Nodes only queue their sockets here. The gates run on a goroutine of the test, because they
// need its package variables.
type watch struct {
	fault.Watch
	pasts     map[uint32][]fault.Burst // by netstack.Conn.ID
	written   []*netstack.Socket
	changed   sched.Signal
	isRemoved bool
}

// watched is the state of a connection under a watch.
type watched struct {
	watch  *watch
	gate   fault.Gate
	isHeld [2]bool // by direction
}

// Watch implements fault.Proxy.Watch. The client's connections are left out: the trace has them for the report.
func (n *simulatedNetwork) Watch(f fault.Watch) (remove func(), err error) {
	if slices.ContainsFunc(n.links, func(l *link) bool { return l.Gate != nil }) {
		return nil, errors.New("the cluster's messages are being watched already")
	}
	w := &watch{Watch: f, pasts: n.pasts()}
	machine.InKernel(func() {
		for _, l := range n.links {
			if slices.Contains(f.Nodes, l.target.From) {
				l.Gate = w.enqueue
			}
		}
	})
	go w.run()
	return func() {
		machine.InKernel(func() {
			for _, l := range n.links {
				l.Gate = nil
			}
			w.isRemoved = true
			w.changed.Wake()
		})
	}, nil
}

// pasts returns what the open connections have carried, unless the trace has had no room for it.
func (n *simulatedNetwork) pasts() map[uint32][]fault.Burst {
	pasts := make(map[uint32][]fault.Burst)
	for _, c := range n.conns() {
		pasts[c.ID] = nil
	}
	for _, e := range machine.Kernel.Queue.Trace.Effects() {
		switch past, isOpen := pasts[e.Conn]; {
		case !isOpen:
		case e.Data == nil:
			delete(pasts, e.Conn)
		default:
			pasts[e.Conn] = append(past, fault.Burst{Direction: directionOf(e.IsReply), Bytes: e.Data})
		}
	}
	return pasts
}

func directionOf(isReply bool) fault.Direction {
	if isReply {
		return fault.Replies
	}
	return fault.Requests
}

func (w *watch) enqueue(s *netstack.Socket) {
	w.written = append(w.written, s)
	w.changed.Wake()
}

func (w *watch) run() {
	for !w.isRemoved || len(w.written) > 0 {
		if len(w.written) == 0 {
			machine.InKernel(func() { machine.Kernel.Queue.Await(&w.changed, sched.Never) })
			continue
		}
		s := w.written[0]
		machine.InKernel(func() { w.written = w.written[1:] })
		w.open(s.Conn()).inspect(s)
	}
}

func (w *watch) open(c *netstack.Conn) *watched {
	var state *watched
	machine.InKernel(func() { state = &tagOf(c).watched })
	if state.watch != w {
		up, _ := c.Links()
		gate := w.Open(up.Observer.(*link).target, w.pasts[c.ID])
		machine.InKernel(func() { *state = watched{watch: w, gate: gate} })
	}
	return state
}

// inspect shows the gate what one end has written, unless that is stuck behind a held segment.
func (c *watched) inspect(s *netstack.Socket) {
	d := directionOf(s.IsServer())
	if c.isHeld[d] {
		return
	}
	c.setHeld(d, true) // the gate may block for a lock
	for b := s.Gated(); b != nil; b = s.Gated() {
		if hold := c.gate(d, b); hold != nil {
			go hold(func(arrives bool) { c.release(s, arrives) })
			return
		}
		machine.InKernel(s.Admit)
	}
	c.setHeld(d, false)
}

func (c *watched) setHeld(d fault.Direction, isHeld bool) {
	machine.InKernel(func() { c.isHeld[d] = isHeld })
}

func (c *watched) release(s *netstack.Socket, arrives bool) {
	if !arrives {
		machine.InKernel(s.Conn().Reset)
		return
	}
	machine.InKernel(s.Admit)
	c.setHeld(directionOf(s.IsServer()), false)
	c.inspect(s)
}
