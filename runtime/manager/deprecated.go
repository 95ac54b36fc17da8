package manager

import "github.com/distkit/dist/runtime/cluster"

// Deprecated: Use [cluster.BarrierAnswer].
type BarrierAnswer = cluster.BarrierAnswer

// Deprecated: Use [cluster.BarrierError].
type BarrierError = cluster.BarrierError

// Deprecated: Use [cluster.BarrierRequest].
type BarrierRequest = cluster.BarrierRequest

// Deprecated: Use [cluster.Debug].
type Debug = cluster.Debug

// Deprecated: Use [cluster.Dump].
type Dump = cluster.Dump

// Deprecated: Use [cluster.EndReport].
type EndReport = cluster.EndReport

// Deprecated: Use [cluster.Identity].
type Identity = cluster.Identity

// Deprecated: Use [cluster.LostError].
type LostError = cluster.LostError

// Deprecated: Use [cluster.Missing].
type Missing = cluster.Missing

// Deprecated: Use [cluster.Pending].
type Pending = cluster.Pending

// Deprecated: Use [cluster.Problem].
type Problem = cluster.Problem

// Deprecated: Use [cluster.ProfileRequest].
type ProfileRequest = cluster.ProfileRequest

// Deprecated: Use [cluster.ExitKilled].
const ExitKilled = cluster.ExitKilled

// Deprecated: Use [cluster.MethodAssign].
const MethodAssign = cluster.MethodAssign

// Deprecated: Use [cluster.MethodBarrier].
const MethodBarrier = cluster.MethodBarrier

// Deprecated: Use [cluster.MethodBarrierLeave].
const MethodBarrierLeave = cluster.MethodBarrierLeave

// Deprecated: Use [cluster.MethodExit].
const MethodExit = cluster.MethodExit

// Deprecated: Use [cluster.MethodFunc].
const MethodFunc = cluster.MethodFunc

// Deprecated: Use [cluster.MethodPing].
const MethodPing = cluster.MethodPing

// Deprecated: Use [cluster.MethodProfile].
const MethodProfile = cluster.MethodProfile

// Deprecated: Use [cluster.MethodReset].
const MethodReset = cluster.MethodReset

// Deprecated: Use [cluster.MethodStacks].
const MethodStacks = cluster.MethodStacks

// Deprecated: Use [cluster.MethodStop].
const MethodStop = cluster.MethodStop

// Deprecated: Use [cluster.QuitTime].
const QuitTime = cluster.QuitTime

// Deprecated: Use [cluster.TheTest].
const TheTest = cluster.TheTest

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
