package sched

import "math/rand/v2"

// A Lottery picks some of the occasions of a trial, without knowing how many there will be. An occasion is named by its site and a
// count, so the picks stay the same if the others come in another order.
type Lottery struct{ key, odds uint64 }

// NewLottery returns a Lottery whose first pick may come as late as at about the 2^scales-th site. Each order of magnitude is as
// likely as the next.
func NewLottery(r *rand.Rand, scales int) *Lottery {
	return &Lottery{key: r.Uint64(), odds: 2 << r.IntN(scales)}
}

// Picks reports whether the nth occasion at a site, from 1, is picked. Its chance falls with n, or a hot loop would always win.
func (l *Lottery) Picks(site uint32, n int) bool {
	var hash rand.PCG
	hash.Seed(l.key, uint64(site)<<32+uint64(n))
	return hash.Uint64()%(l.odds*uint64(n)) == 0
}
