package links

import (
	"errors"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
)

// A tap is an installed fault.Tap, with a record of the traffic that escapes it.
type tap struct {
	fault.Tap
	// These are guarded by the network's mu.
	elsewhere map[netip.AddrPort]bool
	bypass    error
}

// maxElsewhere bounds tap.elsewhere.
const maxElsewhere = 8

func (t *tap) covers(node int) bool { return t != nil && slices.Contains(t.Nodes, node) }

// Tap implements fault.Proxy.Tap.
func (n *Network) Tap(t fault.Tap) (remove func(), err error) {
	n.mu.Lock()
	if n.tap != nil {
		n.mu.Unlock()
		return nil, errors.New("the cluster's traffic is being recorded already: run one sweep at a time, or give each its own cluster")
	}
	n.tap = &tap{Tap: t, elsewhere: make(map[netip.AddrPort]bool)}
	n.mu.Unlock()
	n.expectClient(network.Pair{From: outside})
	n.Identify()
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.tap = nil
		for l := range n.links {
			l.detach()
		}
	}, nil
}

// Watch implements fault.Proxy.Watch.
func (n *Network) Watch(w fault.Watch) (remove func(), err error) {
	return n.Tap(fault.Tap{
		Nodes: w.Nodes,
		Open: func(link fault.Target, c fault.Conn, past []fault.Burst) fault.Filter {
			return gated(c, w.Open(link, past))
		},
		Refuses: func(fault.Target) bool { return false },
	})
}

// gated returns the filter that obeys a gate.
func gated(c fault.Conn, gate fault.Gate) fault.Filter {
	return func(d fault.Direction, b []byte) (pass bool) {
		if len(b) == 0 {
			return true
		}
		hold := gate(d, b)
		if hold == nil {
			return true
		}
		hold(func(arrives bool) {
			pass = arrives
			if !arrives {
				c.End(true)
			}
		})
		return pass
	}
}

// attach passes a link to the tap, if the tap covers it. n.mu is held.
func (n *Network) attach(l *link) {
	t := n.tap
	if t == nil || l.filter.Load() != nil {
		return
	}
	var open func(fault.Target, fault.Conn, []fault.Burst) fault.Filter
	switch {
	case t.covers(l.from), l.from == outside && t.covers(l.to), l.from == unknown && !t.covers(l.to):
		open = t.Open
	case l.from >= 0:
		open = t.OpenOther
	}
	if open != nil {
		l.past.mu.Lock()
		defer l.past.mu.Unlock()
		l.filter.Store(new(open(fault.Target{From: l.from, To: l.to}, tapped{l}, l.past.bursts)))
	}
}

// detach removes the link's filter. If its tap remembers the traffic so far, the past begins anew.
func (l *link) detach() {
	p := &l.past
	p.mu.Lock()
	defer p.mu.Unlock()
	l.filter.Store(nil)
	if p.state != nil {
		p.drop()
		p.lost.Store(false)
		p.previous, p.state = p.state, nil
	}
}

// A past is the beginning of a link's traffic. A tap that comes later needs it to understand the rest, which refers to prepared
// statements and to compressed headers by their numbers.
type past struct {
	mu     sync.Mutex
	bursts []fault.Burst
	size   int64
	lost   atomic.Bool // there was too much

	state, previous any // of the current tap, and of the one before the bursts; see fault.Conn.Remember
}

// allPasts is the size of the pasts of all links in this process.
var allPasts atomic.Int64

// drop frees the past. p.mu is held.
func (p *past) drop() {
	allPasts.Add(-p.size)
	p.bursts, p.size = nil, 0
	p.previous = nil
	p.lost.Store(true)
}

// Limits, in bytes. Each read counts as burstCost more.
const (
	maxPast   = 256 << 10
	maxPasts  = 32 << 20
	burstCost = 64
)

// note adds some bytes to the link's past, and returns the filter that has yet to see them, if any.
func (l *link) note(d fault.Direction, b []byte) *fault.Filter {
	p := &l.past
	if p.lost.Load() || len(b) == 0 {
		return l.filter.Load()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	size := int64(len(b) + burstCost)
	p.size += size
	switch last := len(p.bursts) - 1; {
	case allPasts.Add(size) > maxPasts, p.size > maxPast, p.lost.Load():
		p.drop()
	case last >= 0 && p.bursts[last].Direction == d:
		p.bursts[last].Bytes = append(p.bursts[last].Bytes, b...)
	default:
		p.bursts = append(p.bursts, fault.Burst{Direction: d, Bytes: slices.Clone(b)})
	}
	return l.filter.Load()
}

// admits reports whether the link's filter, if any, lets a parcel pass.
func (h *half) admits(p parcel) bool {
	d := fault.Requests
	if h == h.down {
		d = fault.Replies
	}
	f := h.note(d, p.bytes)
	return f == nil || (*f)(d, p.bytes)
}

// tapped implements fault.Conn.
type tapped struct{ l *link }

func (t tapped) half(d fault.Direction) *half {
	if d == fault.Requests {
		return t.l.up
	}
	return t.l.down
}

func (t tapped) Send(d fault.Direction, b []byte) {
	p := parcel{bytes: b}
	if len(b) == 0 {
		p.what = fin
	}
	t.half(d).pass(p) // an error ends the link
}

func (t tapped) ReadAhead(d fault.Direction, patience time.Duration) []byte {
	src, b := t.half(d).src, make([]byte, 8*smallRead)
	src.SetReadDeadline(time.Now().Add(patience))
	defer src.SetReadDeadline(time.Time{})
	n, err := src.Read(b)
	if errors.Is(err, syscall.ECONNRESET) { // the next read would see an orderly end
		t.l.end(true)
	}
	if n == 0 {
		return nil
	}
	t.l.note(d, b[:n])
	return b[:n]
}

func (t tapped) End(reset bool) { t.l.end(reset) }

func (t tapped) Remember(state any) (previous any) {
	t.l.past.state = state // attach holds the lock
	return t.l.past.previous
}

func (t tapped) Abandon() {
	t.l.client.SetLinger(0)
	t.l.client.Close()
}

// noteEscape records that a node of the tap has dialed an address that is not a proxy's. to is the owner of the listener there.
func (n *Network) noteEscape(t *tap, from, to int, addr netip.AddrPort) {
	b := n.bypassed(from, to, addr)
	b.tapped = true
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case to == from:
	case to >= 0:
		t.bypass = b
	case len(t.elsewhere) < maxElsewhere:
		t.elsewhere[addr] = true
	}
}

// Untapped implements fault.Proxy.Untapped.
func (n *Network) Untapped() ([]netip.AddrPort, error) {
	n.setting.Lock()
	defer n.setting.Unlock()
	n.mu.Lock()
	t := n.tap
	n.mu.Unlock()
	err := errors.Join(n.noteOpenEscapes(t), n.past(func(p protocol, from, to int) bool { return p == tcp && from != to && t.covers(from) }))
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.SortedFunc(maps.Keys(t.elsewhere), netip.AddrPort.Compare), errors.Join(t.bypass, err)
}
