package nemesis

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
)

// ClockStep makes the targets' wall clocks jump by d, and jump back when it is undone. See
// [dist.Clock.Step].
func ClockStep(d time.Duration, v Victims) Fault {
	return onClock(fmt.Sprintf("step by %v the clock of", d), v, fault.Op{Kind: fault.ClockStep, Args: fault.Args{Step: d}})
}

// ClockRate multiplies the rate of the targets' clocks by factor. When a node's last rate fault is
// undone, its wall clock jumps to cancel the accumulated skew. See [dist.Clock.Rate].
func ClockRate(factor float64, v Victims) Fault {
	return onClock(fmt.Sprintf("run at rate %v the clock of", factor), v, fault.Op{Kind: fault.ClockRate, Args: fault.Args{Factor: factor}})
}

func onClock(what string, v Victims, op fault.Op) Fault {
	return builtin(func(s *Scene) (Strike, error) {
		var strikes sync.Map // by node
		return on(what, v,
			func(ctx context.Context, s *Scene, n *dist.Node) error {
				s.T.Helper()
				strike := s.overlay(what, n, fault.Op{Kind: op.Kind, Nodes: []string{n.Name()}, Args: op.Args})
				strikes.Store(n, strike)
				return strike.Do(ctx)
			},
			func(ctx context.Context, s *Scene, n *dist.Node) error {
				s.T.Helper()
				if strike, done := strikes.Load(n); done {
					return strike.(Strike).Undo(ctx)
				}
				return nil
			}, op).Plan(s)
	})
}
