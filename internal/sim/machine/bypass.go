//go:build linux && (amd64 || arm64)

package machine

import (
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/kernel"
	"github.com/distkit/dist/internal/sim/kernel/memfs"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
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
	if !slices.ContainsFunc(bypasses, func(b escape) bool { return b.remedy == remedy }) {
		bypasses = append(bypasses, escape{remedy, what + userPlace() + ": " + remedy})
	}
}

// userPlace returns " at" and the innermost line of the user's code on the calling goroutine, or "".
func userPlace() string {
	for _, f := range framesOf(ownCallers()) {
		if !f.IsStandard() && !f.IsOwn() {
			return " at " + f.Place()
		}
	}
	return ""
}

func (l *life) host() *netstack.Host { return l.process.Host.Net }

// isAway reports whether the life is dead or paused.
func (l *life) isAway() bool { return l.process.Exited() || l.process.IsStopped() }

// noteSend is netstack.Net.Sends.
func noteSend(from, to *netstack.Host) {
	if h := Kernel.Net.Replaced(); h != nil && (from == Test.Host.Net || to == Test.Host.Net) {
		aside(func() {
			noteBypass("a server of the test has the address of "+h.Name+", and has traffic", "start it again with Restart or Embed")
		})
	}
	acting, origin, isOutside := actorOfCaller()
	sender := lives[acting]
	if origin != 0 {
		sender = lives[origin]
	}
	if sender == nil || sender.host() == from || sender.host() == to || to == Test.Host.Net {
		return
	}
	if !sender.host().To(to).HasFault() && !(isOutside && sender.isAway()) {
		return
	}
	aside(func() {
		name := sender.host().Name
		switch {
		case isOutside:
			noteBypass(fmt.Sprintf("the server of %s sends to %s as the test", name, to.Name), "construct the server inside the closure of Embed")
		case origin == 0 || !runsTestCode():
			noteBypass(fmt.Sprintf("%s sends to %s through a connection or a goroutine of %s", name, to.Name, nameOf(from)),
				"give each node its own client or pool, inside the closure of Embed")
		}
	})
}

func nameOf(h *netstack.Host) string {
	if h == Test.Host.Net {
		return "the test"
	}
	return h.Name
}

// runsTestCode reports whether the calling goroutine is one of the test itself. That may act as a client on what a node has told it.
func runsTestCode() bool {
	frames := framesOf(ownCallers())
	trap := slices.IndexFunc(frames, func(f stack.Frame) bool { return f.Package() == "syscall" })
	return slices.ContainsFunc(frames[max(trap, 0):], func(f stack.Frame) bool { return isTestFile(&f) || f.IsOwn() })
}

// noteHandOver follows a value that the calling goroutine has sent through a channel, to a goroutine of another life.
func noteHandOver(to *life) {
	acting, _, _ := actorOfCaller()
	from := lives[acting]
	if from.isAway() || !to.isAway() && (from.host() == to.host() || !from.host().To(to.host()).HasFault()) {
		return
	}
	aside(func() {
		if from.host() == to.host() {
			noteBypass(from.host().Name+" sends on a channel of its dead instance", "create the server's configuration and channels inside the closure of Embed")
			return
		}
		noteBypass(fmt.Sprintf("%s reaches a goroutine of %s through a channel", from.host().Name, to.host().Name),
			"let nodes talk over sockets, and start what they share before the first Embed")
	})
}

// noteDeadSocket follows the use of a socket that has died with a life.
func noteDeadSocket(owner *life) {
	acting, _, _ := actorOfCaller()
	aside(func() {
		noteBypass(fmt.Sprintf("%s uses a socket that was closed when %s went down", lives[acting].host().Name, owner.host().Name),
			"listen and dial inside the closure of Embed, which runs again after a restart")
	})
}

// NoteVictim precedes a fault that freezes the life with a process ID. If that life has no file or socket, then a server of the test
// may be the one that was meant. hasClosure says whether Embed has been called on its node.
func NoteVictim(pid int, hasClosure bool) {
	defer enter()()
	i := slices.IndexFunc(lives, func(l *life) bool { return l != nil && l.process.PID() == pid })
	if i < 0 {
		return
	}
	ownsAny, _ := lives[i].process.Holdings()
	if _, testListens := Test.Holdings(); !ownsAny && (testListens || !hasClosure) {
		const remedy = "start the server inside the closure of Embed, and start it again with Restart or Embed"
		bypasses = append(bypasses, escape{remedy, "a fault hits " + lives[i].host().Name + ", which has no socket or file open: " + remedy})
	}
}

// A storage is what the lives of one node have done with files.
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

// Stores implements kernel.LifeBody.
func (l *life) Stores(file *memfs.Inode, isOnDisk, isSync bool) {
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
	switch name := s.host.Net.Name; {
	case !s.hasFaults:
	case s.synced != "":
		return name + " syncs " + s.synced + remedy
	case s.written != "" && !s.usesDisk:
		return name + " writes " + s.written + remedy
	}
	return ""
}
