package search

import (
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

// A Strategy chooses trials. Its methods are called on one goroutine. Trials run concurrently, so Next is
// usually several calls ahead of Observe.
type Strategy interface {
	// Next returns a trial to start, or false if there is none until another has ended. The Searcher
	// sets its Name and Known.
	Next() (trial.Spec, bool)
	// Observe receives the outcome of a trial, unless the trial was cut off.
	Observe(trial.Spec, Outcome)
}

// An Outcome is the result of a trial, and the judgment on it.
type Outcome struct {
	trial.Result
	judge.Judgment
}

// Discard removes the artifacts of a trial that no output will mention.
func (o Outcome) Discard() {
	if o.Artifacts != "" {
		nodefiles.RemoveAll(o.Artifacts)
	}
}
