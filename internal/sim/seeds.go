package sim

import (
	"time"

	"github.com/distkit/dist/internal/sim/job"
)

// This file says what the seed of plain tests means beyond its random bits, so that a replay needs nothing else. A mark above those
// bits says that each line has its own random numbers, or that the trial also shares what comes before its tests with others: the
// initialization of packages, and the set-up in TestMain.
//
// A seed without a mark runs as for a test with nodes. Files of known failures have such seeds.

const (
	randomBits           = 48 // of search.NewSeed
	diceMark, sharedMark = 14, 15

	// The random bits of a shared seed are those of its set-up, and then a number.
	numberBits = 12
	// SeedsPerSetUp is how many seeds can share one.
	SeedsPerSetUp = 1 << numberBits
)

// WithDice returns the seed that has the same variations as one without a mark, and in which each line has its own random numbers:
// see package dice.
func WithDice(seed uint64) uint64 { return diceMark<<randomBits | seed%(1<<randomBits) }

// WithoutDice is the inverse of [WithDice]. It returns any other seed as it is.
func WithoutDice(seed uint64) uint64 {
	if seed>>randomBits == diceMark {
		return seed % (1 << randomBits)
	}
	return seed
}

// SharedSeed returns the nth seed, from 0, of those that share the set-up of some random bits.
func SharedSeed(bits uint64, n int) uint64 {
	return sharedMark<<randomBits | bits<<numberBits%(1<<randomBits) | uint64(n)
}

// IsShared reports whether the trial of a seed shares its set-up with others.
func IsShared(seed uint64) bool {
	return seed>>randomBits == sharedMark
}

// sharedJob returns the job of a trial with a shared seed. Its set-up is calm.
func (s *Simulator) sharedJob(t PlainTrial) job.Job {
	var calm PlainTrial
	calm.Plan.Seed = WithDice(t.Plan.Seed % (1 << randomBits) >> numberBits)
	setUp, j := s.wholeJob(calm), s.wholeJob(t)
	setUp.Plain.IsSetUp = true
	j.SetUp, j.Epoch, j.Args, j.Env = &setUp, setUp.Epoch, nil, nil
	// Many tests seed their own generator with the time.
	j.Plain.Delay, j.Plain.UserSeed = time.Duration(1+t.Plan.Seed%SeedsPerSetUp)*time.Microsecond, t.Plan.Seed
	return j
}
