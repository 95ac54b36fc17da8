package manager

import (
	"github.com/distkit/dist/internal/core/dump"
	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/core/supervisor"
	"github.com/distkit/dist/internal/node/nodeproto"
)

// Deprecated: It is a detail of the runtime.
type BarrierAnswer = nodeproto.BarrierAnswer

// Deprecated: Use dist.BarrierError.
type BarrierError = nodeproto.BarrierError

// Deprecated: It is a detail of the runtime.
type BarrierRequest = nodeproto.BarrierRequest

// Deprecated: It is a detail of the runtime.
type Debug = lease.Debug

// Deprecated: It is a detail of the runtime.
type Dump = dump.Dump

// Deprecated: It is a detail of the runtime.
type EndReport = nodeproto.EndReport

// Deprecated: It is a detail of the runtime.
type Identity = nodeproto.Identity

// Deprecated: Use dist.LostError.
type LostError = supervisor.LostError

// Deprecated: Use dist.Missing.
type Missing = nodeproto.Missing

// Deprecated: It is a detail of the runtime.
type Pending = dump.Pending

// Deprecated: It is a detail of the runtime.
type Problem = lease.Problem

// Deprecated: It is a detail of the runtime.
type ProfileRequest = nodeproto.ProfileRequest

// Deprecated: It is a detail of the runtime.
const ExitKilled = nodeproto.ExitKilled

// Deprecated: It is a detail of the runtime.
const MethodAssign = nodeproto.MethodAssign

// Deprecated: It is a detail of the runtime.
const MethodBarrier = nodeproto.MethodBarrier

// Deprecated: It is a detail of the runtime.
const MethodBarrierLeave = nodeproto.MethodBarrierLeave

// Deprecated: It is a detail of the runtime.
const MethodExit = nodeproto.MethodExit

// Deprecated: It is a detail of the runtime.
const MethodFunc = nodeproto.MethodFunc

// Deprecated: It is a detail of the runtime.
const MethodPing = nodeproto.MethodPing

// Deprecated: It is a detail of the runtime.
const MethodProfile = nodeproto.MethodProfile

// Deprecated: It is a detail of the runtime.
const MethodReset = nodeproto.MethodReset

// Deprecated: It is a detail of the runtime.
const MethodStacks = nodeproto.MethodStacks

// Deprecated: It is a detail of the runtime.
const MethodStop = nodeproto.MethodStop

// Deprecated: It is a detail of the runtime.
const QuitTime = dump.QuitTime

// Deprecated: It is a detail of the runtime.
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
