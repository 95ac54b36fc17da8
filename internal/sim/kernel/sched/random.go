package sched

import (
	"hash/fnv"
	"math/rand/v2"
	"time"
)

type stream struct {
	source *rand.PCG
	name   uint64 // a hash
}

// Stream returns the random numbers of a process, a link or a disk. They depend only on the seed and the name.
func (q *Queue) Stream(name string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(name))
	s := stream{rand.NewPCG(q.seed, h.Sum64()), h.Sum64()}
	q.streams = append(q.streams, s)
	return rand.New(s.source)
}

// Reseed changes the seed of all streams, and of those to come.
func (q *Queue) Reseed(seed uint64) {
	q.seed = seed
	for _, s := range q.streams {
		s.source.Seed(seed, s.name)
	}
}

// Between draws a duration from least to most.
func Between(r *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(r.Int64N(int64(most-least)+1))
}

// Magnitude is like Between, but each order of magnitude is equally likely. least must be positive. It does without math.Exp,
// whose result depends on the processor.
func Magnitude(r *rand.Rand, least, most time.Duration) time.Duration {
	for {
		if d := Between(r, least, most); r.Int64N(int64(d)) < int64(least) {
			return d
		}
	}
}
