package call

import (
	"slices"

	"github.com/distkit/dist/internal/engine"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/runtime/manager"
)

// RejectedCertificate reports whether a test's messages, or the end of a node's log, complain about a certificate for another
// address.
func RejectedCertificate(nodes []*manager.Node, said []events.Event) bool {
	return slices.ContainsFunc(said, func(e events.Event) bool { return crashlog.RejectsAddress(e.Text) }) ||
		slices.ContainsFunc(nodes, func(n *manager.Node) bool {
			return slices.ContainsFunc(engine.Tail(n.Log(), 200), crashlog.RejectsAddress)
		})
}
