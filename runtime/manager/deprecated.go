package manager

import (
	"github.com/distkit/dist/internal/node/nodeproto"
	"github.com/distkit/dist/runtime/cluster"
)

// Deprecated: Use [cluster.BarrierAnswer].
type BarrierAnswer = nodeproto.BarrierAnswer

// Deprecated: Use [cluster.BarrierError].
type BarrierError = nodeproto.BarrierError

// Deprecated: Use [cluster.BarrierRequest].
type BarrierRequest = nodeproto.BarrierRequest

// Deprecated: Use [cluster.Debug].
type Debug = cluster.Debug

// Deprecated: Use [cluster.Dump].
type Dump = cluster.Dump

// Deprecated: Use [cluster.EndReport].
type EndReport = nodeproto.EndReport

// Deprecated: Use [cluster.Identity].
type Identity = nodeproto.Identity

// Deprecated: Use [cluster.LostError].
type LostError = cluster.LostError

// Deprecated: Use [cluster.Missing].
type Missing = nodeproto.Missing

// Deprecated: Use [cluster.Pending].
type Pending = cluster.Pending

// Deprecated: Use [cluster.Problem].
type Problem = cluster.Problem

// Deprecated: Use [cluster.ProfileRequest].
type ProfileRequest = nodeproto.ProfileRequest

// Deprecated: Use [cluster.ExitKilled].
const ExitKilled = nodeproto.ExitKilled

// Deprecated: Use [cluster.MethodAssign].
const MethodAssign = nodeproto.MethodAssign

// Deprecated: Use [cluster.MethodBarrier].
const MethodBarrier = nodeproto.MethodBarrier

// Deprecated: Use [cluster.MethodBarrierLeave].
const MethodBarrierLeave = nodeproto.MethodBarrierLeave

// Deprecated: Use [cluster.MethodExit].
const MethodExit = nodeproto.MethodExit

// Deprecated: Use [cluster.MethodFunc].
const MethodFunc = nodeproto.MethodFunc

// Deprecated: Use [cluster.MethodPing].
const MethodPing = nodeproto.MethodPing

// Deprecated: Use [cluster.MethodProfile].
const MethodProfile = nodeproto.MethodProfile

// Deprecated: Use [cluster.MethodReset].
const MethodReset = nodeproto.MethodReset

// Deprecated: Use [cluster.MethodStacks].
const MethodStacks = nodeproto.MethodStacks

// Deprecated: Use [cluster.MethodStop].
const MethodStop = nodeproto.MethodStop

// Deprecated: Use [cluster.QuitTime].
const QuitTime = cluster.QuitTime

// Deprecated: Use [cluster.TheTest].
const TheTest = nodeproto.TheTest

// Exists reports whether the node's process exists, paused or not.
//
// Deprecated: Use [Node.Running].
func Exists(n *Node) bool { return n.Running() }

// Program returns the program of a cluster without groups, or "" for the test binary.
//
// Deprecated: Use [Lease.Programs] or [Node.Program].
func (l *Lease) Program() string { return l.request.Requirement.Program }

// Backend returns the name of the engine passed to [New], or "" if it has no Name method.
//
// Deprecated: Use [Lease.Engines]. Each cluster has its own engines.
func (m *Manager) Backend() string {
	if e, ok := m.engine.(interface{ Name() string }); ok {
		return e.Name()
	}
	return ""
}
