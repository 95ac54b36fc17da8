package observe

import (
	"math"
	"slices"
	"time"

	"github.com/distkit/dist/internal/cluster/session/poll"
	"github.com/distkit/dist/internal/sys/simulated"
)

// This file decides when the next round begins.

const (
	// A round of a simulated search costs about as much as its own effects, and one more for each few nodes. It waits until the
	// system has had so many times that.
	workPerRound         = 24
	nodesPerWork         = 3
	longestPause         = time.Second // in a search whose nodes are idle
	roundsPerIncarnation = 2000        // a simulated hour would otherwise cost seconds
)

// A pace keeps the cost of polling small beside that of the test. In a simulation it must not depend on real time.
type pace struct {
	began     time.Time
	nodes     int
	isThrifty bool          // it is of a simulated search
	pause     time.Duration // after the last round
	cost      int           // of the last round, in effects
	effects   int           // the count at its end
}

func newPace(nodes int, isThrifty bool) pace {
	return pace{began: time.Now(), nodes: nodes, isThrifty: isThrifty, pause: poll.Interval}
}

// work returns how many times the cost of a round the system has worked since the last.
func (p *pace) work() int { return (simulated.Effects() - p.effects) / max(p.cost, 1) }

// canAfford reports whether there is time for a round before or after a fault.
func (p *pace) canAfford() bool { return !p.isThrifty || p.cost == 0 || p.work() >= workPerRound/4 }

// begin is called before a round. done returns the pause after it.
func (p *pace) begin() (done func() time.Duration) {
	began, work, before := time.Now(), p.work(), simulated.Effects()
	return func() time.Duration {
		p.effects = simulated.Effects()
		age := time.Since(p.began)
		if !simulated.On {
			const share, slowest = 4, 100 * time.Millisecond // a silent node makes a round long, but not costly
			return min(max(share*time.Since(began), poll.Interval), slowest)
		}
		if !p.isThrifty {
			return max(age/roundsPerIncarnation, poll.Interval)
		}
		p.cost = min(p.effects-before, 2*p.nodes) + (p.nodes+nodesPerWork-1)/nodesPerWork // the rest is the system's, during a wait
		if work < workPerRound {
			p.pause += p.pause / 2
		} else {
			p.pause = p.pause * workPerRound / time.Duration(work+1)
		}
		p.pause = min(max(p.pause, poll.Interval), max(longestPause, 10*age/roundsPerIncarnation))
		return p.pause
	}
}

// untilDue returns the longest pause that the checks of convergence allow.
func (o *Observer) untilDue() time.Duration {
	o.mu.Lock()
	defer o.mu.Unlock()
	pause := time.Duration(math.MaxInt64)
	for _, c := range o.checks {
		if !c.converges() {
			continue
		}
		// A silence has to be seen several times. Much later, a test that lasts for days would not afford that.
		pause = min(pause, max(c.within/4, time.Since(o.pace.began)/roundsPerIncarnation, poll.Interval))
		for _, set := range o.sets {
			if left := time.Until(c.due(set)); left > 0 {
				pause = min(pause, left)
			}
		}
	}
	return pause
}

// askTimeout returns the limit of one question. A slow answer must not pass for the silence that fails a check of convergence, and
// neither must a question that a fault has left open. The caller holds mu.
func (o *Observer) askTimeout() time.Duration {
	const longest = 30 * time.Second
	var limits []time.Duration
	for _, c := range o.checks {
		if c.converges() {
			limits = append(limits, min(c.within/4, longest))
		}
	}
	if limits == nil {
		return poll.Timeout
	}
	return max(slices.Min(limits), poll.Timeout)
}
