//go:build distsim

package explore

import simulated "github.com/distkit/dist/internal/sim/guest"

func init() { guest = simulated.Guest{} }
