//go:build distsim

package gotest

import simulated "github.com/distkit/dist/internal/sim/guest"

func init() { guest = simulated.Guest{} }
