package search

import (
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// Replay is the Strategy that runs one plan again and again.
type Replay struct{ Plan faultplan.Plan }

// Next implements [Strategy].
func (r Replay) Next() (trial.Spec, bool) { return trial.Spec{Plan: r.Plan, Replay: true}, true }

// Observe implements [Strategy].
func (Replay) Observe(trial.Spec, Outcome) {}
