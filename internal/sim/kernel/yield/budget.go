package yield

import (
	"math/rand/v2"
	"time"
)

// A Budget limits the virtual time for which a process pauses goroutines. Without it, a loop around a lock would take seconds, and
// a correct program would miss its deadlines.
//
// It does not run out, or the set-up of a test would leave nothing for the test. Instead pauses get shorter the more of them have
// been asked for lately, so their sum grows only with the logarithm of their number.
type Budget struct {
	Quantum time.Duration // by which each pause may be rounded up

	rare, common demand // so that a hot loop does not shorten the pauses of all other sites
}

// A demand is the sum of the pauses that have been asked for, of which older ones count less.
type demand struct {
	sum, at time.Duration
}

const (
	// quota is the demand up to which pauses have their full length.
	quota = 2 * time.Millisecond
	// memory is about how long a pause counts. So in the long run, each kind of site pauses for at most a fifth of the time.
	memory = 10 * time.Millisecond
	// useful is the length below which pauses get rarer instead of shorter. It lets a few messages over loopback overtake.
	useful = 64 * time.Microsecond
)

// grant returns how long a goroutine may pause that has drawn some length; 0 for not at all.
func (b *Budget) grant(now, wanted time.Duration, isRare bool, random *rand.Rand) time.Duration {
	d := &b.common
	if isRare {
		d = &b.rare
	}
	d.sum, d.at = time.Duration(float64(d.sum)*float64(memory)/float64(memory+now-d.at)), now
	cost := wanted + b.Quantum
	granted := cost * quota / max(d.sum, quota)
	d.sum += cost
	shortest := min(wanted, useful)
	if granted >= shortest+b.Quantum {
		return granted - b.Quantum
	}
	if random.Int64N(int64(shortest+b.Quantum)) < int64(granted) { // which costs the same on average
		return shortest
	}
	return 0
}
