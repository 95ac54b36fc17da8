package campaign

import (
	"time"

	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/shrink"
	"github.com/distkit/dist/internal/search/trial"
)

// An Event tells an observer what a campaign is doing. What it points to changes once the observer has returned.
type Event interface{ isEvent() }

// Running is sent whenever a new trial of a search begins or ends.
type Running struct{ Seeds []uint64 }

// Changed is sent when there is more for [Campaign.Record].
type Changed struct{}

// Progress is sent every few seconds during a search or a replay.
type Progress struct {
	Plan    *corpus.Entry // nil for a search
	Tally   *search.Tally
	Elapsed time.Duration
	Stalled []trial.Phase // of the running trials, if none has ended since the last event
}

// Found is sent when a new trial has failed, before the failure is investigated.
type Found struct{ Result }

// NeedsNoFault is sent when all simulated trials turn out to have a failure.
type NeedsNoFault struct{ Failure *Failure }

// Comparing is sent before a simulated failure is tried on real processes.
type Comparing struct{}

// ShrinkBegun is sent before a failure is shrunk.
type ShrinkBegun struct {
	Failure *Failure
	Budget  time.Duration
}

// Shrinking is sent every few seconds while a failure is shrunk or measured.
type Shrinking struct {
	Failure *Failure
	Best    shrink.Result
	Trials  int
	Elapsed time.Duration
}

// Bisecting is sent before the campaign looks for the moment at which a failure became inevitable.
type Bisecting struct{ Budget time.Duration }

func (Running) isEvent()      {}
func (Changed) isEvent()      {}
func (Progress) isEvent()     {}
func (Found) isEvent()        {}
func (NeedsNoFault) isEvent() {}
func (Comparing) isEvent()    {}
func (ShrinkBegun) isEvent()  {}
func (Shrinking) isEvent()    {}
func (Bisecting) isEvent()    {}
