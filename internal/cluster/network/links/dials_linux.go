package links

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/sockets"
)

// This file gives a dial what a network would: it waits at a cut, takes a round trip, and is refused by a node that is down.
//
// A listener cannot tell who sends a SYN. So while a cut or a delay concerns its node, it holds all dials. A goroutine finds them in the
// kernel's table of sockets, and completes each as soon as its own link allows that.

// dialPoll is how often that goroutine looks for new dials, and so about what a dial without a fault is late by.
const dialPoll = time.Millisecond

// A door is what a listener does with a new dial.
type door int

const (
	accepting door = iota
	holding
	refusing
)

// dialing is the state of the dials of a Network. Its mutex also guards the listeners' fields for dials, and comes before the Network's.
type dialing struct {
	mu         sync.Mutex
	diag       *sockets.Diag // nil until a listener holds dials
	conditions map[network.Pair]network.Condition
	held       map[uint32]*heldDial // by the inode of the dialer's socket
	isWatched  bool
}

// A heldDial is a handshake that has not been answered.
type heldDial struct {
	from    int
	addr    netip.AddrPort // the dialer's
	to      *listener
	due     time.Time // zero until it is let through
	counted fault.Counted
}

var tryHolding = infra.Once(func() (struct{}, error) { return struct{}{}, sockets.TryHolding() })

// HoldsDials reports whether cuts and delays apply to dials. Otherwise the proxy accepts them at once.
func (n *Network) HoldsDials() bool {
	if !n.isLocal {
		return false
	}
	_, err := tryHolding()
	return err == nil || infra.Is(err) // in which case holding fails too, and says why
}

// SetDown says whether a node is without a process. Dials to it are then refused.
func (n *Network) SetDown(node int, isDown bool) {
	n.changeListeners(node, func(l *listener) { l.isDown = isDown || l.isRetired })
}

// Retire makes the present addresses of a node refuse dials for good, before it gets others.
func (n *Network) Retire(node int) {
	n.changeListeners(node, func(l *listener) { l.isDown, l.isRetired = true, true })
}

func (n *Network) changeListeners(node int, change func(*listener)) {
	if n == nil || !n.isLocal {
		return
	}
	n.setting.Lock() // a flush must not lose its listener
	defer n.setting.Unlock()
	n.dialing.mu.Lock()
	defer n.dialing.mu.Unlock()
	for _, l := range n.allListeners() {
		if l.node == node {
			change(l)
			n.adjust(l)
		}
	}
}

func (n *Network) allListeners() []*listener {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return nil
	}
	return n.listeners
}

// holdDials makes the listeners hold the dials that some conditions may concern, and answers those that need not wait any more.
// n.setting is held.
func (n *Network) holdDials(conditions map[network.Pair]network.Condition) {
	d := &n.dialing
	d.mu.Lock()
	defer d.mu.Unlock()
	wasHolding := slices.ContainsFunc(n.allListeners(), (*listener).holds)
	d.conditions = conditions
	for _, l := range n.allListeners() {
		n.adjust(l)
	}
	if wasHolding {
		n.findDials()
		n.answerDials()
	}
}

func (l *listener) holds() bool { return l.door == holding }

// slowsDials reports whether a handshake takes longer under a condition.
func slowsDials(c network.Condition) bool { return c.Delay+c.Jitter > 0 }

// doorOf returns what a listener should do now. n.dialing.mu is held.
func (n *Network) doorOf(l *listener) door {
	for p, c := range n.dialing.conditions {
		if (p.From == l.node || p.To == l.node) && (c.Cut || slowsDials(c)) && n.HoldsDials() {
			return holding
		}
	}
	if l.isDown {
		return refusing
	}
	return accepting
}

// adjust makes a listener do that. Each step keeps it from accepting a dial in between. n.dialing.mu is held.
func (n *Network) adjust(l *listener) {
	was, next := l.door, n.doorOf(l)
	if next == was {
		return
	}
	var errs []error
	if next == holding {
		if err := n.watchDials(); err != nil {
			n.fail(fmt.Sprintf("hold the dials to node-%d", l.node+1), err)
			return
		}
		l.hasHeld.Store(true)
		errs = append(errs, sockets.HoldDials(l.TCPListener))
	}
	if was == refusing {
		errs = append(errs, sockets.ResumeListening(l.TCPListener))
		select {
		case l.resumed <- struct{}{}:
		default:
		}
	}
	if next == refusing {
		errs = append(errs, sockets.StopListening(l.TCPListener))
	}
	if was == holding {
		errs = append(errs, sockets.Unhold(l.TCPListener))
	}
	l.door = next
	if err := errors.Join(errs...); err != nil {
		n.fail(fmt.Sprintf("change what node-%d does with dials", l.node+1), err)
	}
}

// watchDials starts the goroutine that answers dials, unless it is running. It ends when no listener holds them. n.dialing.mu is held.
func (n *Network) watchDials() (err error) {
	d := &n.dialing
	if d.diag == nil {
		if d.diag, err = sockets.Open(); err != nil {
			return err
		}
	}
	if !d.isWatched {
		d.isWatched = true
		n.going.Go(func() {
			for n.pollDials() {
				time.Sleep(dialPoll)
			}
		})
	}
	return nil
}

// pollDials answers the dials that are due, and reports whether there may be more.
func (n *Network) pollDials() bool {
	d := &n.dialing
	d.mu.Lock()
	defer d.mu.Unlock()
	hasNew := false
	d.isWatched = false
	for _, l := range n.allListeners() {
		if l.holds() {
			drops := sockets.Drops(l.TCPListener)
			hasNew, l.drops, d.isWatched = hasNew || drops != l.drops, drops, true
		}
	}
	if hasNew {
		n.findDials()
	}
	n.answerDials()
	return d.isWatched
}

// findDials brings the held dials up to date. n.dialing.mu is held.
func (n *Network) findDials() {
	d := &n.dialing
	dialers, err := d.diag.Dialers()
	if err != nil {
		n.fail("find the dials that wait", err)
		return
	}
	listeners, looked, held := n.allListeners(), n.lookOnce(), make(map[uint32]*heldDial)
	for _, s := range dialers {
		i := slices.IndexFunc(listeners, func(l *listener) bool { return l.addr == s.Remote })
		switch known := d.held[s.Inode]; {
		case i < 0 || !listeners[i].hasHeld.Load():
		case known != nil && known.addr == s.Local:
			held[s.Inode] = known
		default:
			l := listeners[i]
			held[s.Inode] = &heldDial{from: n.senderOf(s.Inode, l.node, tcp, s.Local, s.Remote, looked), addr: s.Local, to: l}
		}
	}
	d.held = held
}

// answerDials completes or aborts the held dials whose time has come. n.dialing.mu is held.
func (n *Network) answerDials() {
	for inode, h := range n.dialing.held {
		if !n.isDue(h) {
			continue
		}
		delete(n.dialing.held, inode)
		if s, _ := n.dialing.diag.Lookup(uint8(tcp), h.addr, h.to.addr); s.State != sockets.SynSent {
			continue // the dialer has given up
		}
		// After any other error the dialer is gone, or sends its SYN again.
		if err := n.answerDial(h); scarce(err) || errors.Is(err, syscall.EADDRINUSE) {
			n.fail(fmt.Sprintf("a dial to node-%d had to wait", h.to.node+1), err)
		}
	}
}

// isDue reports whether a dial has waited for as long as its link demands, and counts its hits.
func (n *Network) isDue(h *heldDial) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	up, down := n.between(h.from, h.to.node)
	there, back := n.direction(h.from, h.to.node, up), n.direction(h.to.node, h.from, down)
	hit := func(effect fault.Effect) {
		n.noteTraffic(h.from, h.to.node)
		there.hit(effect, &h.counted)
		back.hit(effect, &h.counted)
	}
	switch {
	case bars(h.from, up, down):
		hit(fault.Held)
		h.due = time.Time{}
		return false
	case !slowsDials(up) && !slowsDials(down):
		return true
	case h.due.IsZero():
		hit(fault.Slowed)
		h.due = time.Now().Add(there.latency(up) + back.latency(down))
	}
	return !time.Now().Before(h.due)
}

// latency draws how long a packet takes under a condition.
func (d *direction) latency(c network.Condition) time.Duration {
	if c.Jitter == 0 {
		return c.Delay
	}
	return c.Delay + d.chance.jitter(c.Jitter)
}

func (n *Network) answerDial(h *heldDial) error {
	if h.to.isDown || !n.listens(h.to) {
		return sockets.Abort(h.addr, h.to.addr)
	}
	c, err := sockets.Complete(h.addr, h.to.addr)
	if err != nil {
		return err
	}
	l := newLink(c, h.to.node, &n.shortage)
	l.from, l.counted = h.from, h.counted
	n.admit(l, h.to)
	return nil
}

// listens reports whether the node behind a listener may accept a connection.
func (n *Network) listens(l *listener) bool {
	if n.finder == nil || n.listener(tcp, l.behind) != 0 { // without a finder, the node is in another namespace
		return true
	}
	all, err := n.finder.diag.List(uint8(tcp), sockets.Listen, l.behind.Port()) // a lookup misses one that is bound to a device
	return err != nil || slices.ContainsFunc(all, func(s sockets.Socket) bool { return s.Local == l.behind || s.Local.Addr().IsUnspecified() })
}

// findsNobody reports whether a node's dial to an address gets through to a port at which nothing listens.
func (n *Network) findsNobody(from int, addr netip.AddrPort) bool {
	listeners := n.allListeners()
	i := slices.IndexFunc(listeners, func(l *listener) bool { return l.addr == addr })
	if i < 0 || !n.isLocal || n.listens(listeners[i]) {
		return false
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.noteTraffic(from, listeners[i].node)
	up, down := n.between(from, listeners[i].node)
	return !bars(from, up, down)
}

// unhold repairs a connection that has inherited the holding of its listener, and would drop all packets.
func unhold(l *link) { _ = sockets.Unhold(l.client) } // which fails only if it is closed

// close releases what dials have needed, once their goroutine has ended.
func (d *dialing) close() {
	if d.diag != nil {
		d.diag.Close()
	}
}
