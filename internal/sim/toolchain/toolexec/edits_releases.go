//go:build linux

package main

import "strings"

// This file has the names that differ between the releases of Go, and the edits for what only some releases have. A comment gives
// the reason for the edits up to the next comment.

var (
	// These name the entry for a goroutine in the queue of a channel, its type, and such an entry in sema.go.
	waiter     = changedIn("go1.28", "sg", "wg")
	waiterType = changedIn("go1.28", "sudog", "waitingG")
	semaWaiter = changedIn("go1.28", "s", "wg")

	// These are the signatures of the functions that hand a value to a waiting goroutine, and take one from it.
	sendSignature = "send(c *hchan, " + waiter + " *" + waiterType + ", ep unsafe.Pointer, unlockf func(), skip int)"
	recvSignature = "recv(c *hchan, " + waiter + " *" + waiterType + ", ep unsafe.Pointer, unlockf func(), skip int)"

	// memProfileEntry ends with the brace that opens memProfileInternal.
	memProfileEntry = "copyFn func(profilerecord.MemProfileRecord)" +
		changedIn("go1.28", "", ", metricsOut *profilerecord.MemProfileMetrics") + ") (n int, ok bool) {"

	// afterTemplateThread follows the start of that thread in runtime.main.
	afterTemplateThread = "\n\t\t" + changedIn("go1.28", "cgocall(", "if goexperiment.RuntimeCgoPurego")
)

// renamed adapts the text of an added file, which is written for the oldest release, to the edited Go.
func renamed(text string) string {
	if !isSince("go1.28") {
		return text
	}
	return strings.NewReplacer(
		"*sudog", "*waitingG",
		".dequeueSudoG(", ".dequeueWaitingG(",
		// The buffer for what the runtime prints has moved to the thread, which notes the goroutine that it is for.
		"g0.writebuf = buffer", "g0.m.writebufg.set(g0); g0.m.writebuf = buffer",
		"g0.writebuf, g0.m.traceback = buffer", "g0.m.writebufg.set(g0); g0.m.writebuf, g0.m.traceback = buffer",
		"len(g0.writebuf)", "len(g0.m.writebuf); g0.m.writebufg = 0",
		"g0.writebuf", "g0.m.writebuf",
	).Replace(text)
}

var go128Edits = map[string][]edit{
	"runtime": {
		// The runtime would open /proc/self/statm of the real process, and read it at each collection.
		onEntry("procmemProfileEnabled() bool", "if true { return false }"),
		// A program still gets that profile, which is empty like the one of the heap.
		onEntry("pprof_procmemProfileEnabled() bool", "if true { return debug.procmemprofile != 0 }"),
	},
	// The runtime's poller would get a simulated descriptor. The timeout makes up for a wakeup that only a real kernel omits.
	"internal/poll": {replace(":= runtime_pollWaitWriteTimeout(pd.runtimeCtx, timeout)", ":= simWait(pd.runtimeCtx, 'w')")},
	// A Counter is made of atomics, which offer no yield.
	"sync": {
		yieldBefore("(c *Counter[T]) Add(delta T)", "a call of sync.Counter"),
		yieldBefore("(c *Counter[T]) Value() T", "a call of sync.Counter"),
	},
	// A test does not depend on the clock only because this package measures its duration: see sim_go1.28.go.
	"testing": {
		replaceAll(".start = time.Now()", ".start = highPrecisionTimeNow()"),
		replaceAll("cleanupStart := time.Now()", "cleanupStart := highPrecisionTimeNow()"),
		replaceAll("running.Store(t.name, time.Now())", "running.Store(t.name, highPrecisionTimeNow())"),
		replaceAll(" += time.Since(", " += highPrecisionTimeSince("),
	},
}

func init() {
	for pkg, list := range go128Edits {
		edits[pkg] = append(edits[pkg], since("go1.28", list...)...)
	}
}
