//go:build linux

package main

import "fmt"

// This file has the edits that offer a yield: see sim_yield.go. On a real machine other goroutines run at any time. A program
// without data races can tell that only at these operations.

// yieldBefore offers a yield at the start of a function. Saved plans have the name of the operation.
func yieldBefore(signature, operation string) edit {
	return onEntry(signature, fmt.Sprintf(`simOffer("before %s")`, operation))
}

// yieldAfter is for the operations after which a faulty program goes on to use what it no longer owns.
func yieldAfter(signature, operation string) edit {
	return onEntry(signature, fmt.Sprintf(`defer simOffer("after %s")`, operation))
}

var runtimeYields = []edit{
	yieldBefore("chansend1(c *hchan, elem unsafe.Pointer)", "a send"),
	after("chansend(c, elem, true, sys.GetCallerPC())", `; simOffer("after a send")`),
	yieldBefore("chanrecv1(c *hchan, elem unsafe.Pointer)", "a receive"),
	yieldBefore("chanrecv2(c *hchan, elem unsafe.Pointer) (received bool)", "a receive"),
	yieldBefore("closechan(c *hchan)", "close"),
	yieldAfter("closechan(c *hchan)", "close"),
	yieldBefore("selectgo(cas0 *scase, order0 *uint16, pc0 *uintptr, nsends, nrecvs int, block bool) (int, bool)", "select"),
	yieldBefore("selectnbrecv(elem unsafe.Pointer, c *hchan) (selected, received bool)", "select"),
	yieldBefore("selectnbsend(c *hchan, elem unsafe.Pointer) (selected bool)", "select"),
	after("if mainStarted {\n\t\t\twakep()\n\t\t}\n\t})", `; simOffer("after go")`),
	// The simulator's own sleeps offer nothing, so they get the body of this function under another name.
	after("\nfunc timeSleep(ns int64) {", ` simOffer("before Sleep"); simNoteWait(ns); simTimeSleep(simStretch(ns)); simOfferAwake() }; func simTimeSleep(ns int64) {`),
}

var syncYields = []edit{
	// RWMutex.Lock, RWMutex.Unlock and Once.Do call these too.
	yieldBefore("(m *Mutex) Lock()", "Lock"),
	yieldBefore("(m *Mutex) TryLock() bool", "TryLock"),
	after("\tm.mu.Unlock()", `; simOffer("after Unlock")`),
	// A goroutine that never yields while it holds a lock makes no other wait for it, and lets no TryLock fail.
	yieldBefore("(m *Mutex) Unlock()", "Unlock"),
	yieldBefore("(rw *RWMutex) RLock()", "RLock"),
	yieldBefore("(rw *RWMutex) TryRLock() bool", "TryRLock"),
	yieldAfter("(rw *RWMutex) RUnlock()", "RUnlock"),
	yieldBefore("(c *Cond) Wait()", "Wait"),
	yieldBefore("(c *Cond) Signal()", "Signal"),
	yieldBefore("(c *Cond) Broadcast()", "Broadcast"),
	yieldBefore("(wg *WaitGroup) Add(delta int)", "Add or Done"),
	yieldAfter("(wg *WaitGroup) Done()", "Done"),
	yieldBefore("(wg *WaitGroup) Wait()", "Wait"),
	yieldAfter("(p *Pool) Put(x any)", "Put"),
	// Each method of Map is one such call.
	replaceAll("\treturn m.m.", `simOffer("before a call of sync.Map"); return m.m.`),
	replaceAll("\tm.m.", `simOffer("before a call of sync.Map"); m.m.`),
}

// A pause before a timer is set makes it late.
var timeYields = []edit{
	yieldBefore("when(d Duration) int64", "setting a timer"),
	yieldBefore("(t *Timer) Stop() bool", "Stop"),
}

// Err is an atomic load, which the compiler inlines.
var contextYields = []edit{yieldBefore("(c *cancelCtx) Err() error", "Err")}

// At its system call, a read or a write already holds the descriptor's lock, so no other could overtake it there.
var pollYields = []edit{
	onEntry("(fd *FD) readLock() error", `simOfferIO("before Read")`),
	onEntry("(fd *FD) writeLock() error", `if fd.simIsLog() { simOfferAtLog() } else { simOfferIO("before Write") }`),
}

// A yield while this flag is set lets the runtime notice concurrent map writes, as it does on real processors.
var mapYields = []edit{
	replaceAll("m.writing ^= 1 // toggle", `m.writing ^= 1; simOffer("in a map write") // toggle`),
}
