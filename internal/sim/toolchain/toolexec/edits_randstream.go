//go:build linux

package main

// This file has the edits that give each line of a test function its own random numbers: see sim_randstream.go. Those of math/rand and of
// select pass through simRandom and simSelectVaries.

var streamsEdits = map[string][]edit{
	// Libraries link to these.
	"runtime": {
		onEntry("legacy_fastrand() uint32", "if n, ok := simRollNumber(); ok { return uint32(n) }"),
		onEntry("legacy_fastrandn(n uint32) uint32", "if r, ok := simRollNumber(); ok { return uint32(r >> 32 * uint64(n) >> 32) }"),
		onEntry("legacy_fastrand64() uint64", "if n, ok := simRollNumber(); ok { return n }"),
	},
	"hash/maphash":            {onEntry("randUint64() uint64", "if n, ok := simRollNumber(); ok { return n }")},
	"crypto/internal/sysrand": {onEntry("Read(b []byte)", "if simRollBytes(b) { return }")},
	"internal/runtime/maps":   {replace("it.entryOffset = rand()\n\tit.dirOffset = rand()", "it.entryOffset, it.dirOffset = simRollOffsets()\n")},

	"math/rand": {onEntry("(rng *rngSource) Seed(seed int64)", "seed = int64(simRollSeed(uint64(seed)))")},
	"math/rand/v2": {
		onEntry("NewPCG(seed1, seed2 uint64) *PCG", "seed1, seed2 = simRollSeed(seed1), simRollSeed(seed2)"),
	},

	"log": {after("now := time.Now()", "; simUnreadClock()")},
	"log/slog": {
		replaceAll("r := NewRecord(time.Now(), level, msg, ", "now := time.Now(); simUnreadClockFor(l.handler); r := NewRecord(now, level, msg, "),
		replace("r := NewRecord(time.Now(), level, string(buf), ", "now := time.Now(); simUnreadClockFor(w.h); r := NewRecord(now, level, string(buf), "),
	},
}

func init() {
	for pkg, list := range streamsEdits {
		edits[pkg] = append(edits[pkg], list...)
	}
}
