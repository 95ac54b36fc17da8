package links

import (
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/network"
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

// install implements fault.Proxy.Tap.
func (n *Network) install(t fault.Tap) (remove func(), err error) {
	n.mu.Lock()
	if n.tap != nil {
		n.mu.Unlock()
		return nil, errors.New("the cluster's traffic is being recorded already: run one sweep at a time, or give each its own cluster")
	}
	n.tap = &tap{Tap: t, elsewhere: make(map[netip.AddrPort]bool)}
	n.mu.Unlock()
	n.expectClient(network.Pair{From: outside})
	n.identifyOpen()
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.tap = nil
		for l := range n.links {
			l.filter.Store(nil)
		}
	}, nil
}

// attach passes a link to the tap, if the tap covers it. n.mu is held.
func (n *Network) attach(l *link) {
	t := n.tap
	if t == nil || l.filter.Load() != nil {
		return
	}
	if t.covers(l.from) || l.from == outside && t.covers(l.to) || l.from == unknown && !t.covers(l.to) {
		l.filter.Store(new(t.Open(fault.Target{From: l.from, To: l.to}, tapped{l})))
	}
}

// admits reports whether the link's filter, if any, lets a parcel pass.
func (h *half) admits(p parcel) bool {
	switch f := h.filter.Load(); {
	case f == nil:
		return true
	case h == h.up:
		return (*f).Request(p.bytes)
	default:
		return (*f).Reply(p.bytes)
	}
}

// tapped implements fault.Conn.
type tapped struct{ l *link }

func (t tapped) Send(b []byte) {
	p := parcel{bytes: b}
	if len(b) == 0 {
		p.what = fin
	}
	t.l.up.pass(p) // an error ends the link
}

func (t tapped) End(reset bool) { t.l.end(reset) }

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

// untapped implements fault.Proxy.Untapped.
func (n *Network) untapped() ([]netip.AddrPort, error) {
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
