//go:build linux

package main

import (
	"fmt"
	"slices"
)

// This file has the edits for embedded nodes: see sim_incarnation.go. A comment gives the reason for the edits up to the next comment.

var embeddedEdits = map[string][]edit{
	"runtime": {
		// Goroutines and timers inherit their node.
		before("\tgcAssistBytes int64", "simGuise simGuise"),
		after("\tperiod int64\n\tf      func(arg any, seq uintptr, delay int64)", "; simIncarnation uint16"),
		after("t.timer.init(nil, nil)", "; t.simIncarnation = getg().simGuise.incarnation"),
		after("\tf := t.f", "; getg().simGuise.incarnation = t.simIncarnation"),
		// An object belongs to the node that has allocated it.
		onEntry("postMallocgcDebug(x unsafe.Pointer, elemsize uintptr, typ *_type)", "if simTracksOwners { simNoteAllocation(x) }"),
		after("\tzeroedBase uintptr", "; simOwners uintptr"),
		// Channels and conditions may lead from one node to another.
		onEntry(sendSignature, "if simTracksOwners { simNoteSend(c, "+waiter+".g) }"),
		replace("if "+waiter+" := c.recvq.dequeue(); "+waiter+" != nil {", "if "+waiter+" := simDequeueReceiver(c); "+waiter+" != nil {"),
		replace(waiter+" = c.recvq.dequeue()", waiter+" = simDequeueReceiver(c)"),
		onEntry("notifyListNotifyOne(l *notifyList)", "if simTracksOwners { simNoteSignal(l) }"),
		onEntry("notifyListNotifyAll(l *notifyList)", "if simTracksOwners { simNoteSignal(l) }"),
		onEntry("closechan(c *hchan)", "simNoteClose(c)"),
		// No call waits for a dead node for good.
		after("\tmcall(park_m)", "; if simTracksOwners { simHooks.afterPark(reason) }"),
	},
	"sync": {
		// Whoever got a node's item would call its methods as that node.
		after("\tNew func() any", "; simOfIncarnations *[]*Pool"),
		onEntry("(p *Pool) Put(x any)", "p = p.simOfCaller()"),
		onEntry("(p *Pool) Get() any", "p = p.simOfCaller()"),
		// What a package sets up lazily belongs to no node.
		onEntry("(o *Once) doSlow(f func())", "defer simRestoreActor(simEnterOnce(simAddress(o)))"),
	},
	// The function would run as whoever cancels the context.
	"context": {onEntry("AfterFunc(ctx Context, f func()) (stop func() bool)", "f = simBind(f)")},
	// Hooks and checks before the exit concern the whole process.
	"os": {onEntry("Exit(code int)", "simExitIncarnation(code)")},
	"internal/poll": {
		// The others would wait for the lock of a file that they share with a frozen node.
		replace("func (fd *FD) writeLock() error {", "func (fd *FD) writeLock() (err error) { defer fd.simEndLock(&err); fd.simBeginLock();"),
		onEntry("(fd *FD) writeUnlock()", "simHolds(fd.simAddress(), -1)"),
		onEntry("(fd *FD) readLock() error", "fd.simUse()"),
	},
	"testing": {
		// What a test logs belongs in its own output, and not in that of a node.
		onEntry("(p *chattyPrinter) Updatef(testName, format string, args ...any)", "defer simRestoreActor(simActAsTest())"),
		onEntry("(p *chattyPrinter) Printf(testName, format string, args ...any)", "defer simRestoreActor(simActAsTest())"),
		// What a dead node still does must not fail the test.
		onEntry("(c *common) Fail()", "if simIsGhost() { return }"),
		// A cleanup may shut down a dead node.
		onEntry("(c *common) runCleanup(ph panicHandling) (panicVal any)", "simBeginCleanup(); defer simEndCleanup()"),
	},
	// Nodes that look up the same name would wait for each other.
	"net": {after(`lookupKey := network + "\000" + host`, " + string(rune(simIncarnationOfCaller()))")},
	"net/http": slices.Concat([]edit{
		// Tests get these clients and servers from their nodes. All others have a socket, whose owner the kernel knows.
		onEntry("(c *Client) do(req *Request) (retres *Response, reterr error)", enterAs("c", "&reterr")),
		replace("func (s *Server) Close() error {", "func (s *Server) Close() (simErr error) { "+enterAs("s", "&simErr")+";"),
		replace("func (s *Server) Shutdown(ctx context.Context) error {", "func (s *Server) Shutdown(ctx context.Context) (simErr error) { "+enterAs("s", "&simErr")+";"),
		// Nodes that share a Transport must not share its connections.
		after("type connectMethodKey struct {", " simIncarnation uint16;"),
		after("\treturn connectMethodKey{", " simIncarnation: simIncarnationOfCaller(),"),
	}, until("go1.27", http2PoolEdits...)),
	"net/http/httptest": {onEntry("(s *Server) Close()", enterAs("s", "nil"))},
}

// enterAs returns the statement with which embed.go would begin a method. err is the address of its error, or "nil".
func enterAs(receiver, err string) string {
	return fmt.Sprintf("if saved := simEnter(%s, %d); saved != 0 { defer simLeave(saved, %s) }", receiver, isMethod, err)
}

// http2PoolEdits give each node its own connections in the pool of HTTP/2, of which net/http and x/net each have a copy. Since
// Go 1.28, net/http has one pool for all protocols, with the keys of HTTP/1.
var http2PoolEdits = []edit{
	replaceAll("p.conns[addr]", "p.conns[simPoolKey(addr)]"),
	replaceAll("p.dialing[addr]", "p.dialing[simPoolKey(addr)]"),
	replace("delete(c.p.dialing, addr)", "addr = simPoolKey(addr); delete(c.p.dialing, addr)"),
	replace("\tp.mu.Lock()\n\tfor _, cc := range p.conns[key] {", "\tkey = simPoolKey(key); p.mu.Lock()\n\tfor _, cc := range p.conns[key] {"),
}

func init() {
	if isSince("go1.27") && !isSince("go1.28") {
		embeddedEdits["net/http/internal/http2"] = http2PoolEdits
	}
	for pkg, list := range embeddedEdits {
		edits[pkg] = append(edits[pkg], list...)
	}
}
