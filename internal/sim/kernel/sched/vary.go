package sched

import (
	"math/rand/v2"

	"github.com/distkit/dist/internal/search/vary"
)

// A variation is one kind that a trial varies. It has its own random numbers, so switching it off changes no other.
type variation struct {
	odds   int
	random *rand.Rand
	key    uint64
}

// Vary sets what varies from now on. Until then the simulation is calm.
func (q *Queue) Vary(odds vary.Odds) {
	q.variations = make(map[vary.Kind]variation)
	for kind, n := range odds {
		random := q.Stream(string(kind))
		q.variations[kind] = variation{n, random, random.Uint64()}
	}
}

// VariesNow draws whether a kind varies on this occasion. If so, it returns the source for the details.
func (q *Queue) VariesNow(kind vary.Kind) (*rand.Rand, bool) {
	v, ok := q.variations[kind]
	return v.random, ok && v.random.IntN(v.odds) == 0
}

// Varies is for the kinds that hold for a whole trial. key is a random number that stays the same.
func (q *Queue) Varies(kind vary.Kind) (key uint64, ok bool) {
	v, ok := q.variations[kind]
	return v.key, ok
}
