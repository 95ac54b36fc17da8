package faultplan

import (
	"math/bits"
	"slices"
	"time"
)

// This file draws durations that assume nothing about a system's timeouts.

// between draws whole milliseconds from least to most, so that each order of magnitude is about equally likely. It does without
// math.Exp, whose result depends on the processor.
func (d *drawer) between(least, most time.Duration) Duration {
	octaves := bits.Len64(uint64(most / least))
	for {
		low := least << d.IntN(octaves)
		if drawn := low + time.Duration(d.Int64N(int64(low))); drawn <= most {
			return Duration(drawn.Truncate(time.Millisecond))
		}
	}
}

// longestOutage returns the limit of an outage without a Lease. Correct systems may give up on a longer one.
func (d *drawer) longestOutage() time.Duration {
	if d.Virtual {
		return 12 * time.Second
	}
	return 3500 * time.Millisecond
}

// cheapLease is the longest Lease that a simulated trial may outlast many times.
const cheapLease = time.Minute

func (d *drawer) hasCheapLease() bool { return d.Virtual && 0 < d.Lease && d.Lease <= cheapLease }

func (d *drawer) outageLength() Duration {
	if d.hasCheapLease() && d.flip() {
		return d.pastLease()
	}
	return d.between(50*time.Millisecond, d.longestOutage())
}

// pastTimeouts returns the length of an outage that the other nodes probably notice, and recover from.
func (d *drawer) pastTimeouts() Duration {
	if d.hasCheapLease() {
		return d.pastLease()
	}
	return d.between(time.Second, d.longestOutage()/2)
}

// pastLease returns a duration after which a lease has expired, and another node has had time to take over.
func (d *drawer) pastLease() Duration {
	return Duration((d.Lease + d.Lease/10).Round(time.Millisecond)) + d.ms(300, 800)
}

// prolong makes one of the trial's outages outlast the Lease, while the steps after it go on. Or else it only lets that much time
// pass, late in the trial, when the faults have left the most behind that can expire.
func (d *drawer) prolong() {
	var outages []int
	episodes := []int{len(d.steps)}
	for i, s := range d.steps {
		if TakesAway(s.Kind) && !s.LosesReplies() {
			outages = append(outages, i)
		}
		if s.Healed && i > len(d.steps)/2 {
			episodes = append(episodes, i)
		}
	}
	if outages != nil && d.flip() {
		d.steps[oneOf(d, outages...)].For = d.pastLease()
		return
	}
	d.steps = slices.Insert(d.steps, oneOf(d, episodes...), Step{Healed: true, Kind: Wait, For: d.pastLease()})
}

// settle splits the cluster for longer than it may take to converge, with no other fault meanwhile.
func (d *drawer) settle() {
	least := d.Settle + d.Settle/10 + 100*time.Millisecond
	s := Step{Kind: d.outage(), Nodes: d.someNodes(), For: Duration(least.Round(time.Millisecond))}
	if d.Virtual { // what has converged may fall apart later
		s.For = min(d.between(least, 3*least), MaxTime)
	}
	d.add(s)
}
