package sim

import "github.com/distkit/dist/internal/search/vary"

// This file says what the seed of test functions means beyond its random bits, so that a replay needs nothing else. A mark above those
// bits says that each line has its own random numbers, or that the trial also shares what comes before its tests with others: the
// initialization of packages, and the set-up in TestMain.
//
// A seed without a mark has one stream of numbers for each process, as in a search. Files of known failures have such seeds.
//
// Those files and replay commands also have the marks of the first edition, whose trials must stay as they are. In the second, short
// waits in a loop take longer, every other seed has yields in the standard library, and the rare variations are drawn in another way.

const (
	randomBits              = 48 // of search.NewSeed
	streamsMark, sharedMark = 12, 13

	// firstEdition is a bit of the mark.
	firstEdition = 2 << randomBits

	// rareMark lies above those marks. Only the user sees it: it says that the trial has the rare variations which its seed draws.
	rareMark = 1 << (randomBits + 4)

	// The random bits of a shared seed are those of its set-up, and then a number.
	numberBits = 12
	// SeedsPerSetUp is how many seeds can share one.
	SeedsPerSetUp = 1 << numberBits
)

// markOf returns the mark of a seed, in either edition.
func markOf(seed uint64) uint64 { return seed &^ firstEdition >> randomBits }

// isSecondEdition reports whether a seed has a mark, and one of that edition.
func isSecondEdition(seed uint64) bool {
	return seed>>randomBits == streamsMark || seed>>randomBits == sharedMark
}

// DrawRare returns the rare variations that a seed draws.
func DrawRare(seed uint64) []vary.Kind {
	if isSecondEdition(seed) {
		return vary.DrawRare(seed)
	}
	return vary.DrawFirstRare(seed)
}

// WithStreams returns the seed that has the same variations as one without a mark, and in which each line has its own random numbers:
// see package randstream.
func WithStreams(seed uint64) uint64 { return streamsMark<<randomBits | seed%(1<<randomBits) }

// WithoutStreams is the inverse of [WithStreams]. It returns any other seed as it is.
func WithoutStreams(seed uint64) uint64 {
	if markOf(seed) == streamsMark {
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
	return markOf(seed) == sharedMark
}

// WithRareMark returns the seed by which the user repeats a trial whose rare variations were drawn.
func WithRareMark(seed uint64) uint64 { return seed | rareMark }

// CutRareMark is the inverse of [WithRareMark]. It returns any other seed as it is.
func CutRareMark(seed uint64) (_ uint64, isMarked bool) {
	if rest := seed - rareMark; markOf(rest) == streamsMark || IsShared(rest) {
		return rest, true
	}
	return seed, false
}
