package observe

import (
	"errors"
	"slices"

	"github.com/distkit/dist/internal/cluster/session/poll"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/runtime/manager"
)

// Further reasons for which a node is not asked.
var (
	errStarting = errors.New("its server is starting")
	errChanging = errors.New("it is starting or stopping")
)

// A Presence says whether a node can be asked.
type Presence struct {
	Err         error // why not
	Incarnation int   // see lease.State
	// MayLackServer is set for an embedded node while no node has a server. The test may be about to start them.
	MayLackServer bool
}

// PresenceOf returns the Presence of one of a tenant's nodes.
func PresenceOf(h *tenant.Tenant, n *manager.Node) Presence {
	state := n.State()
	p := Presence{Incarnation: state.Incarnation}
	switch {
	case !state.Up:
		p.Err = poll.ErrDown
	case state.Paused:
		p.Err = poll.ErrPaused
	case !n.IsEmbedded(), h.UseOf(n.Name()).IsReady.Load():
	case h.UseOf(n.Name()).HasBegun.Load():
		p.Err = errStarting
	case n.Serves(): // by Serve, and not by Embed
	case slices.ContainsFunc(h.Nodes, func(other *manager.Node) bool { return h.UseOf(other.Name()).HasBegun.Load() }),
		slices.Contains(h.Faults().Spares(), n.Name()):
		p.Err = poll.ErrNoServer
	default:
		p.MayLackServer = true
	}
	return p
}
