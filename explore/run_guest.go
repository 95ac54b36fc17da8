//go:build distsim

package explore

import "github.com/distkit/dist/internal/sim/guest"

func init() { runSimulated = guest.Run }
