//go:build linux

package main

import "fmt"

// This file has the edits that tell the machine what a program depends on: see sim_uses.go. They change nothing that it can see.
// An edit that is applied later comes first in its function, so these are applied last.

// uses reports that a function's caller uses a thing that the model fakes.
func uses(signature, thing string) edit { return onEntry(signature, fmt.Sprintf("simUse(%q)", thing)) }

// usesIf is like uses, for the calls that meet a condition.
func usesIf(signature, condition, thing string) edit {
	return onEntry(signature, fmt.Sprintf("if %s { simUse(%q) }", condition, thing))
}

// varies reports that another seed could change what a function does.
func varies(signature string) edit { return onEntry(signature, "simVaries()") }

var runtimeUses = []edit{
	uses("ReadMemStats(m *MemStats)", "memory statistics"),
	uses("readGCStats(pauses *[]uint64)", "memory statistics"),
	uses("readMetrics(samplesp unsafe.Pointer, len int, cap int)", "the metrics of the runtime"),
	after(memProfileEntry, ` simUse("profiles");`),
	uses("blockProfileInternal(size int, copyFn func(profilerecord.BlockProfileRecord)) (n int, ok bool)", "profiles"),
	uses("mutexProfileInternal(size int, copyFn func(profilerecord.BlockProfileRecord)) (n int, ok bool)", "profiles"),
	uses("threadCreateProfileInternal(size int, copyFn func(profilerecord.StackRecord)) (n int, ok bool)", "profiles"),
	uses("runtime_debug_WriteHeapDump(fd uintptr)", "profiles"),

	uses("GC()", "garbage collection"),
	usesIf("SetFinalizer(obj any, finalizer any)", "finalizer != nil", "finalizers and cleanups"),
	uses("AddCleanup[T, S any](ptr *T, cleanup func(S), arg S) Cleanup", "finalizers and cleanups"),
	uses("internal_weak_runtime_registerWeakPointer(p unsafe.Pointer) unsafe.Pointer", "the clearing of weak pointers"),
	uses("setGCPercent(in int32) (out int32)", "the effect of SetGCPercent"),
	usesIf("setMemoryLimit(in int64) (out int64)", "in >= 0", "the effect of SetMemoryLimit"),

	usesIf("GOMAXPROCS(n int) int", "n > 0 && n != simCPUs", "the effect of GOMAXPROCS on the scheduler"),
	uses("LockOSThread()", "threads, as for LockOSThread"),
	uses("setMaxThreads(in int) (out int)", "the effect of SetMaxThreads"),
	uses("setCrashFD(fd uintptr) uintptr", "the effect of SetCrashOutput"),

	// The clock and math/rand report themselves. The machine sees system calls, and so crypto/rand.
	onEntry("newproc(fn *funcval)", "simConcurs()"),
	varies("timeSleep(ns int64)"),
	onEntry("newTimer(when, period int64, f func(arg any, seq uintptr, delay int64), arg any, c *hchan) *timeTimer", "simConcurs()"),
	varies("legacy_fastrand() uint32"),
	varies("legacy_fastrandn(n uint32) uint32"),
	varies("legacy_fastrand64() uint64"),
	after("pollorder = pollorder[:norder]", "; simSelectVaries(scases, nsends, pollorder)"),
}

// libraryUses has the edits of the other packages.
var libraryUses = map[string][]edit{
	// Next, because a loop may add to a map that had only one entry.
	"internal/runtime/maps": {onEntry("(it *Iter) Next()", "if it.m != nil && it.m.used > 1 { simVaries() }")},
	"hash/maphash":          {varies("randUint64() uint64")},
	"sync":                  {varies("(m *Map) Range(f func(key, value any) bool)"), onEntry("(p *Pool) Put(x any)", "simPoolVaries()")},
	"syscall":               {onEntry("Getenv(key string) (value string, found bool)", `if key == "DIST_SEED" { simVaries() }`)},
	"time":                  {onEntry("subMono(t, u int64) Duration", "simNoteInterval(u+startNano, t+startNano)")},
	"testing": {
		uses("(t *T) Deadline() (deadline time.Time, ok bool)", "the deadline of a test"),
		uses("AllocsPerRun(runs int, f func()) (avg float64)", "the count of allocations"),
		// A top-level test has nothing to run in parallel with, unless another has asked before.
		onEntry("(t *T) Parallel()", "if t.level > 1 || parallelStart.Load() > 0 { simConcurs() }"),
	},
}

func init() {
	edits["runtime"] = append(edits["runtime"], runtimeUses...)
	for pkg, list := range libraryUses {
		edits[pkg] = append(edits[pkg], list...)
	}
}
