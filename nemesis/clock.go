package nemesis

import (
	"fmt"
	"time"

	"github.com/distkit/dist/internal/fault"
)

// ClockStep makes the targets' wall clocks jump by d, and jump back when it is undone. See
// [dist.Clock.Step].
func ClockStep(d time.Duration, v Victims) Fault {
	return onNodes(fmt.Sprintf("step by %v the clock of", d), v, fault.Op{Kind: fault.ClockStep, Args: fault.Args{Step: d}})
}

// ClockRate multiplies the rate of the targets' clocks by factor. When a node's last rate fault is
// undone, its wall clock jumps to cancel the accumulated skew. See [dist.Clock.Rate].
func ClockRate(factor float64, v Victims) Fault {
	return onNodes(fmt.Sprintf("run at rate %v the clock of", factor), v, fault.Op{Kind: fault.ClockRate, Args: fault.Args{Factor: factor}})
}
