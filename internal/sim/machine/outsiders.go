//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"strings"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/kernel/netstack"
)

// This file finds a member of the cluster that the test has started outside Embed. No partition cuts the test off, so such a member
// carries messages across one. What sets it apart from the test's other servers is that it waits for clients just where a node does.

// hasSoughtOutsiders has the hosts that have sent to the test since the last fault.
var hasSoughtOutsiders map[*netstack.Host]bool

// noteSendToTest follows traffic from a node to the test.
func noteSendToTest(from *netstack.Host) {
	if hasSoughtOutsiders == nil || hasSoughtOutsiders[from] {
		return
	}
	aside(func() {
		hasSoughtOutsiders[from] = true
		var running []*incarnation
		isCutOff := false
		for _, l := range incarnations[1:] {
			if !l.process.Exited() {
				running = append(running, l)
				isCutOff = isCutOff || from.To(l.host()).HasFault() || l.host().To(from).HasFault()
			}
		}
		if !isCutOff {
			return
		}
		if place := outsiderLike(running); place != "" {
			addBypass(nameOf(from)+" sends to a server that is on no node, and listens at "+place+" as the nodes do", "start that one with Embed too")
		}
	})
}

// outsiderLike returns the line at which a goroutine of the test waits for clients with the same stack as one of an incarnation, or "".
func outsiderLike(running []*incarnation) (place string) {
	listening := make(map[uint64]string)
	visitGoroutines(bodyOf(Test).handle, func(g *goroutine) {
		frames := framesOf(g.callers)
		if user := slices.IndexFunc(frames, isOfUser); user >= 0 && slices.ContainsFunc(frames, awaitsClients) {
			listening[hashOf(g.creator, g.callers)] = frames[user].Place()
		}
	})
	for _, l := range running {
		visitGoroutines(l.handle, func(g *goroutine) {
			if place == "" {
				place = listening[hashOf(g.creator, g.callers)]
			}
		})
	}
	return place
}

// awaitsClients reports whether a frame accepts a connection, or takes a datagram from anybody.
func awaitsClients(f stack.Frame) bool {
	method, ok := strings.CutPrefix(f.Function, "internal/poll.(*FD).")
	return ok && (method == "Accept" || strings.HasPrefix(method, "ReadFrom") || strings.HasPrefix(method, "ReadMsg"))
}
