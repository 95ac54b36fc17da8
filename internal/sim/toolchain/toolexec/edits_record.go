//go:build linux

package main

import "slices"

// This file has the edits that report each synchronization to a trial that records them: see simNote in sim_events.go. An operation
// that may block is reported twice: with a question mark before, and without one after. Package machine knows the names.

var recordEdits = map[string][]edit{
	"runtime": {
		onEntry("chansend1(c *hchan, elem unsafe.Pointer)", `simNoteChannel("send?", c)`),
		onEntry("chanrecv1(c *hchan, elem unsafe.Pointer)", `simNoteChannel("receive?", c)`),
		onEntry("chanrecv2(c *hchan, elem unsafe.Pointer) (received bool)", `simNoteChannel("receive?", c)`),
		replaceAll("chanrecv(c, elem, true)", `chanrecv(c, elem, true); simNoteChannel("receive", c)`),
		onEntry("closechan(c *hchan)", `simNoteChannel("close", c)`),
		replace("return chansend(c, elem, false, sys.GetCallerPC())",
			`simNoteChannel("send?", c); selected = chansend(c, elem, false, sys.GetCallerPC()); simNoteTry("send", c, selected); return`),
		replace("return chanrecv(c, elem, false)", `simNoteChannel("receive?", c); selected, received = chanrecv(c, elem, false); simNoteTry("receive", c, selected); return`),
		after("scases := cas1[:ncases:ncases]", "; simNoteSelect(scases)"),
		before("return casi, recvOK", "simNoteCase(scases, casi, nsends)"),
		// Until this line, a reused g has the ID of a goroutine that has exited.
		after("newg.goid = pp.goidcache", "; simEvents.started = newg.goid"),
	},
	"sync": {
		replace("\tm.mu.Lock()", `simNote("lock?", simAddress(m)); m.mu.Lock(); simNote("lock", simAddress(m))`),
		replace("\treturn m.mu.TryLock()", `return simNoteTryLock(m, m.mu.TryLock())`),
		onEntry("(m *Mutex) Unlock()", `simNote("unlock", simAddress(m))`),
		// A writer has taken the inner Mutex by now, which has the same address.
		replace("runtime_SemacquireRWMutex(&rw.writerSem, false, 0)",
			`simNote("readers?", simAddress(rw)); runtime_SemacquireRWMutex(&rw.writerSem, false, 0); simNote("lock", simAddress(rw))`),
		onEntry("(rw *RWMutex) RLock()", `simNote("rlock?", simAddress(rw)); defer simNote("rlock", simAddress(rw))`),
		onEntry("(rw *RWMutex) RUnlock()", `simNote("runlock", simAddress(rw))`),
		replace("runtime_notifyListWait(&c.notify, t)", `simNote("cond?", simAddress(c)); runtime_notifyListWait(&c.notify, t); simNote("cond", simAddress(c))`),
		onEntry("(c *Cond) Signal()", `simNote("signal", simAddress(c))`),
		onEntry("(c *Cond) Broadcast()", `simNote("signal", simAddress(c))`),
		onEntry("(wg *WaitGroup) Add(delta int)", `simNoteAdd(wg, delta)`),
		onEntry("(wg *WaitGroup) Wait()", `simNote("wait?", simAddress(wg)); defer simNote("wait", simAddress(wg))`),
	},
}

// recordEditsAfterYields change the text that the edits for yields have written.
var recordEditsAfterYields = map[string][]edit{
	"runtime": {
		before(`simOffer("after a send")`, `simNoteChannel("send", c)`),
		before(`simOffer("after go")`, `simNote("go", uintptr(simEvents.started))`),
	},
	"sync": {replaceAll(`simOffer("before a call of sync.Map");`, `simOffer("before a call of sync.Map"); simNote("map", simAddress(m));`)},
}

// An edit that is applied later comes first in its function, and an operation has to be reported after the yield that precedes it.
func init() {
	for pkg, list := range recordEdits {
		edits[pkg] = slices.Concat(list, edits[pkg], recordEditsAfterYields[pkg])
	}
}
