package links

import (
	"math/rand/v2"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/fault"
)

// Meter implements fault.Proxy.Meter.
func (n *Network) Meter() *fault.Meter { return n.meter }

// A direction holds the state that all traffic from one node to another shares, apart from its condition.
type direction struct {
	link   fault.Target
	meter  *fault.Meter
	counts bool    // each end is a node or the client, so its hits count
	chance *chance // nil if the condition has no random effects
}

// direction returns the direction of a pair under a condition. n.mu is held.
func (n *Network) direction(from, to int, c network.Condition) *direction {
	source := min(from, to)
	d := &direction{link: fault.Target{From: from, To: to}, meter: n.meter, counts: source >= outside || source == unknown}
	if p := network.Pair(d.link); random(c) {
		if d.chance = n.chances[p]; d.chance == nil || d.chance.seed != c.Seed {
			d.chance = newChance(c.Seed, p)
			n.chances[p] = d.chance
		}
	}
	return d
}

// direct gives a connection its directions, and returns their conditions. n.mu is held.
func (n *Network) direct(l *link) (up, down network.Condition) {
	n.noteTraffic(l.from, l.to)
	up, down = n.between(l.from, l.to)
	l.up.direction.Store(n.direction(l.from, l.to, up))
	l.down.direction.Store(n.direction(l.to, l.from, down))
	return up, down
}

// Identify implements fault.Proxy.Identify.
func (n *Network) Identify() {
	n.identifyLinks()
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, f := range n.flows {
		n.noteTraffic(f.from, f.box.node)
	}
	for l := range n.links {
		n.noteTraffic(l.from, l.to)
		n.attach(l)
	}
}

// noteTraffic tells the meter which node or client has dialed a node. A foreign process is most likely a command of the test, so
// it counts as the client.
func (n *Network) noteTraffic(from, to int) {
	if from == foreign {
		from = outside
	}
	n.meter.Dial(fault.Target{From: from, To: to})
}

func (d *direction) hit(effect fault.Effect, connection *fault.Counted) {
	if d.counts {
		d.meter.Hit(d.link, effect, connection)
	}
}

func (d *direction) hear() { d.meter.Hear(d.link) }

func (h *half) hit(effect fault.Effect) { h.direction.Load().hit(effect, &h.counted) }

// hitFor counts an effect on a parcel.
func (h *half) hitFor(p parcel, effect fault.Effect) {
	if !p.isEcho {
		h.hit(effect)
	}
}

func random(c network.Condition) bool { return picksDatagrams(c) || c.Jitter > 0 }

// picksDatagrams reports whether a condition has a fault that hits single datagrams, and leaves streams alone.
func picksDatagrams(c network.Condition) bool { return c.Loss+c.Reorder+c.Duplicate > 0 }

// A chance decides which datagrams between two nodes are lost, and how much jitter the rest gets. The seed determines the fate of
// each datagram, by its position in the sequence.
type chance struct {
	seed           uint64
	mu             sync.Mutex
	losses, delays *rand.Rand // separate, so that jitter on connections does not change which datagrams are lost
}

func newChance(seed uint64, p network.Pair) *chance {
	stream := uint64(p.From)<<32 | uint64(uint32(p.To)) // the client's index is negative
	return &chance{seed: seed, losses: rand.New(rand.NewPCG(seed, stream)), delays: rand.New(rand.NewPCG(seed, ^stream))}
}

// picks draws whether a fault hits a datagram. c may be nil if the fraction is 0.
func (c *chance) picks(fraction float64) bool {
	if fraction == 0 {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.losses.Float64() < fraction
}

func (c *chance) jitter(most time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Duration(c.delays.Int64N(int64(most) + 1))
}

// Package inject finds the proxy by a type assertion.
var _ fault.Proxy = (*Network)(nil)
