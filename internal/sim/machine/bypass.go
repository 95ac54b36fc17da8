//go:build linux && (amd64 || arm64)

package machine

import (
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sim/kernel"
	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
	"github.com/distkit/dist/internal/sim/kernel/yield"
)

// This file finds what embedded nodes do past their faults, by means that separate processes do not have.

// An escape is one such thing. Its text ends with the remedy.
type escape struct{ remedy, text string }

// bypasses has the first of each kind, since the last call of TakeBypasses.
var bypasses []escape

// TakeBypasses describes what has got past the faults of embedded nodes since the last call.
func TakeBypasses() (texts []string) {
	defer enter()()
	for _, b := range bypasses {
		texts = append(texts, b.text)
	}
	for _, s := range storages {
		if text := s.bypass(); text != "" {
			texts = append(texts, text)
			break
		}
	}
	bypasses, storages = nil, nil
	return texts
}

// noteBypass records something that the calling goroutine does. It is called in aside.
func noteBypass(what, remedy string) {
	if !hasBypass(remedy) {
		addBypass(what+userPlace(), remedy)
	}
}

// addBypass is noteBypass for something that has no line, or has its own.
func addBypass(what, remedy string) {
	if !hasBypass(remedy) {
		bypasses = append(bypasses, escape{remedy, what + ": " + remedy})
	}
}

func hasBypass(remedy string) bool {
	return slices.ContainsFunc(bypasses, func(b escape) bool { return b.remedy == remedy })
}

// isOfUser reports whether a frame belongs neither to Go nor to dist.
func isOfUser(f stack.Frame) bool {
	return !f.IsStandard() && !f.IsOwn() && f.Package() != yield.HookPackage
}

// userPlace returns " at" and the innermost line of the user's code on the calling goroutine, or "". If a test has called that code,
// its line follows.
func userPlace() string {
	frames := slices.DeleteFunc(framesOf(ownCallers()), func(f stack.Frame) bool { return !isOfUser(f) })
	if len(frames) == 0 {
		return ""
	}
	if i := slices.IndexFunc(frames, func(f stack.Frame) bool { return isTestFile(&f) }); i > 0 {
		return " at " + frames[0].Place() + ", called from " + frames[i].Place()
	}
	return " at " + frames[0].Place()
}

func (l *incarnation) host() *netstack.Host { return l.process.Host.Net }

// isAway reports whether the incarnation is dead or paused.
func (l *incarnation) isAway() bool { return l.process.Exited() || l.process.IsStopped() }

// noteSend is netstack.Net.Sends.
func noteSend(from, to *netstack.Host) {
	if h := Kernel.Net.Replaced(); h != nil && (from == Test.Host.Net || to == Test.Host.Net) {
		aside(func() {
			noteBypass("a server of the test has the address of "+nameOf(h)+", and has traffic", "start it again with Restart or Embed")
		})
	}
	if to == Test.Host.Net && from != to {
		noteSendToTest(from)
	}
	acting, origin, isOutside := actorOfCaller()
	sender := incarnations[acting]
	if origin != 0 {
		sender = incarnations[origin]
	}
	if sender == nil || sender.host() == from || sender.host() == to || to == Test.Host.Net {
		return
	}
	if !sender.host().To(to).HasFault() && !(isOutside && sender.isAway()) {
		return
	}
	aside(func() {
		name := nameOf(sender.host())
		switch {
		case isOutside:
			noteBypass(fmt.Sprintf("the server of %s sends to %s as the test", name, nameOf(to)), "allocate the server inside the closure of Embed")
		case origin == 0 || !runsTestCode():
			noteBypass(fmt.Sprintf("%s sends to %s through a connection or a goroutine of %s", name, nameOf(to), nameOf(from)),
				"give each node its own client or pool, inside the closure of Embed")
		}
	})
}

func nameOf(h *netstack.Host) string { return job.NodeOf(h.Name) }

// runsTestCode reports whether the calling goroutine is one of the test itself. That may act as a client on what a node has told it.
func runsTestCode() bool {
	frames := framesOf(ownCallers())
	trap := slices.IndexFunc(frames, func(f stack.Frame) bool { return f.Package() == "syscall" })
	return slices.ContainsFunc(frames[max(trap, 0):], func(f stack.Frame) bool { return isTestFile(&f) || f.IsOwn() })
}

// workingIncarnation returns the incarnation that the calling goroutine acts as, or else the one that has started the server which it is in.
func workingIncarnation() *incarnation {
	acting, origin, isOutside := actorOfCaller()
	if isOutside {
		return incarnations[origin]
	}
	return incarnations[acting]
}

// lastStraggler is how long after a restart a request may still be on its way to the old server.
const lastStraggler = time.Second

// noteHandOver follows a value that the calling goroutine has passed in memory to a goroutine of another incarnation.
func noteHandOver(to *incarnation, through string) {
	from := workingIncarnation()
	if from.isAway() || !to.isAway() && (from.host() == to.host() || !from.host().To(to.host()).HasFault()) {
		return
	}
	aside(func() {
		if from.host() == to.host() {
			if from.servesSince != 0 && now()-from.servesSince > lastStraggler {
				noteBypass(nameOf(from.host())+" uses "+through+" of its dead instance", "create the server's configuration and channels inside the closure of Embed")
			}
			return
		}
		noteBypass(fmt.Sprintf("%s reaches a goroutine of %s through %s", nameOf(from.host()), nameOf(to.host()), through), useSend)
	})
}

const useSend = "let nodes talk over sockets or through dist.Send, and start what they share before the first Embed"

// notePeerCall follows an operation of the calling goroutine within a method of another node's incarnation.
func notePeerCall(peer *incarnation) {
	from := workingIncarnation()
	if !from.isAway() && (peer.isAway() || from.host().To(peer.host()).HasFault() || peer.host().To(from.host()).HasFault()) {
		aside(func() {
			noteBypass(fmt.Sprintf("%s calls a method of an object of %s", nameOf(from.host()), nameOf(peer.host())), useSend)
		})
	}
}

// NoteSender precedes a request of dist.Send between the incarnations with two process IDs. Another node must not use it to get past a fault.
func NoteSender(fromPID, toPID int) {
	acting, _, _ := actorOfCaller()
	defer enter()()
	caller, from, to := incarnations[acting], incarnationOf(fromPID), incarnationOf(toPID)
	if caller != nil && from != nil && to != nil && caller.host() != from.host() && caller.host().To(to.host()).HasFault() {
		noteBypass(fmt.Sprintf("%s sends to %s in the name of %s", nameOf(caller.host()), nameOf(to.host()), nameOf(from.host())), "pass the calling node to dist.Send")
	}
}

// noteReplaced follows a call that an incarnation has answered although a restart has replaced it.
func noteReplaced(old *incarnation) {
	aside(func() {
		noteBypass("a server that the restart of "+nameOf(old.host())+" has replaced still answers", "call the newest one, which dist.Embed keeps track of")
	})
}

// noteDeadSocket follows the use of a socket that has died with an incarnation.
func noteDeadSocket(owner *incarnation) {
	acting, _, _ := actorOfCaller()
	aside(func() {
		noteBypass(fmt.Sprintf("%s uses a socket that was closed when %s went down", incarnations[acting].host().Name, nameOf(owner.host())),
			"listen and dial inside the closure of Embed, which runs again after a restart")
	})
}

// NoteTarget precedes a fault that freezes the incarnation with a process ID. If that incarnation has no file or socket, then a server of the test
// may be the one that was meant. hasClosure says whether Embed has been called on its node.
func NoteTarget(pid int, hasClosure bool) {
	defer enter()()
	victim := incarnationOf(pid)
	if victim == nil {
		return
	}
	ownsAny, _ := victim.process.Holdings()
	var why string
	switch _, testListens := Test.Holdings(); {
	case !hasClosure && !ownsAny:
		why = "which has no server"
	case testListens && !ownsAny:
		why = "which has no socket or file open"
	case hasMovedOut(victim.handle):
		why = "whose server has been started again by the test's own code"
	default:
		return
	}
	addBypass("a fault hits "+nameOf(victim.host())+", "+why, "start the server inside the closure of Embed, and start it again with Restart or Embed")
}

// A storage is what the incarnations of one node have done with files.
type storage struct {
	host      *kernel.Host
	hasFaults bool
	usesDisk  bool
	// These describe the first write to a file outside the node's directory, and the first sync of one.
	written, synced string
}

var storages []*storage

func storageOf(h *kernel.Host) *storage {
	if i := slices.IndexFunc(storages, func(s *storage) bool { return s.host == h }); i >= 0 {
		return storages[i]
	}
	storages = append(storages, &storage{host: h})
	return storages[len(storages)-1]
}

// NoteDiskFault records that a host has had a power failure, or a fault of its disk.
func NoteDiskFault(h *kernel.Host) {
	defer enter()()
	if Job.IsEmbedded {
		storageOf(h).hasFaults = true
	}
}

// Stores implements kernel.IncarnationBody.
func (l *incarnation) Stores(file *memfs.Inode, isOnDisk, isSync bool) {
	s := l.storage
	first := &s.written
	if isSync {
		first = &s.synced
	}
	if s.usesDisk = s.usesDisk || isOnDisk; !isOnDisk && *first == "" {
		aside(func() { *first = file.LastPath() + userPlace() })
	}
}

// bypass describes the data that the faults of the disk have missed, or returns "". A file that is only written may be a log.
func (s *storage) bypass() string {
	const remedy = ", where no power failure or disk fault reaches it: keep the data in Node.Dir"
	switch name := nameOf(s.host.Net); {
	case !s.hasFaults:
	case s.synced != "":
		return name + " syncs " + s.synced + remedy
	case s.written != "" && !s.usesDisk:
		return name + " writes " + s.written + remedy
	}
	return ""
}
