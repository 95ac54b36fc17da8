//go:build !linux

package links

import "github.com/distkit/dist/internal/cluster/network"

// Only Linux has links, and so there are no dials to hold.

type door int

const refusing door = 1

type dialing struct{}

// HoldsDials returns false.
func (*Network) HoldsDials() bool { return false }

// SetDown does nothing.
func (*Network) SetDown(node int, isDown bool) {}

// Retire does nothing.
func (*Network) Retire(node int) {}

func (*Network) holdDials(map[network.Pair]network.Condition) {}

func unhold(*link) {}

func (*dialing) close() {}
