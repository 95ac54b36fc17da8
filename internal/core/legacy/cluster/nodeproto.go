package cluster

import "github.com/distkit/dist/internal/node/nodeproto"

// The messages between a test and its nodes.
type (
	BarrierAnswer  = nodeproto.BarrierAnswer
	BarrierError   = nodeproto.BarrierError
	BarrierRequest = nodeproto.BarrierRequest
	Emission       = nodeproto.Emission
	EndReport      = nodeproto.EndReport
	GroupIdentity  = nodeproto.GroupIdentity
	Identity       = nodeproto.Identity
	Missing        = nodeproto.Missing
	ProfileRequest = nodeproto.ProfileRequest
	Words          = nodeproto.Words
)

// The methods and marks of those messages.
const (
	ExitKilled         = nodeproto.ExitKilled
	MethodAssign       = nodeproto.MethodAssign
	MethodBarrier      = nodeproto.MethodBarrier
	MethodBarrierLeave = nodeproto.MethodBarrierLeave
	MethodEmit         = nodeproto.MethodEmit
	MethodExit         = nodeproto.MethodExit
	MethodFunc         = nodeproto.MethodFunc
	MethodPing         = nodeproto.MethodPing
	MethodProfile      = nodeproto.MethodProfile
	MethodReset        = nodeproto.MethodReset
	MethodSay          = nodeproto.MethodSay
	MethodStacks       = nodeproto.MethodStacks
	MethodStop         = nodeproto.MethodStop
	StepMark           = nodeproto.StepMark
	TheTest            = nodeproto.TheTest
)

// ErrBarrier matches every *BarrierError.
var ErrBarrier = nodeproto.ErrBarrier

// NodeName returns the name of a node by its index in a group.
func NodeName(group string, index int) string { return nodeproto.NodeName(group, index) }
