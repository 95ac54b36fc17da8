//go:build linux && (amd64 || arm64)

package machine

import "github.com/distkit/dist/internal/sim/kernel/randstream"

// This file tells the runtime which stream of random numbers a line of a test has.

var (
	trialStreams randstream.Set
	setUpStreams []randstream.Stream // of a shared set-up that is over

	// knownStreams is a cache, by a hash of the callers.
	knownStreams [1 << 8]struct {
		hash   uint64
		stream *uint64
	}
)

// newStreams begins the streams of the job.
func newStreams() {
	setUpStreams, trialStreams = trialStreams.Rolled(), randstream.Set{Seed: Job.Seed, Reroll: Job.Reroll, IsSetUp: Job.IsSetUp}
	clear(knownStreams[:])
	setStreams(streamAt)
}

// streamAt runs on the goroutine that draws. callers has its return addresses, the innermost first.
func streamAt(kind randstream.Kind, callers []uintptr) *uint64 {
	var between traits
	var last caller
	hash := uint64(kind) + 1
	for i, pc := range callers {
		last = *knownCaller(pc)
		hash, between = (hash+uint64(pc))*0x9e3779b97f4a7c15, between|last.traits
		if last.user != nil {
			callers = callers[:i+1]
			break
		}
	}
	known := &knownStreams[hash>>56]
	switch {
	case known.hash == hash:
	case last.user != nil:
		known.stream = trialStreams.Stream(kind, *last.user, calleeOf(callers).Function, between&(seedless|own) == 0)
	default: // a goroutine of the standard library
		known.stream = trialStreams.Stream(kind, calleeOf(callers[min(2, len(callers)-1):][:1]), "", false)
	}
	known.hash = hash
	return known.stream
}
