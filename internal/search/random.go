package search

import (
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// Random is the Strategy whose trials draw their own plans, each from a new seed. It tells each trial what the earlier trials
// have tried.
type Random struct {
	seed  uint64 // of the next trial
	seeds *rand.Rand
	begun bool // Next has been called

	// fileMisses is trial.Spec.FileMisses. Stores have many files that they write only once, at startup, and a step that waits
	// for such a file never fires.
	fileMisses map[string]int
	proven     []string
	points     point.Table // replaced but never modified, since running trials share it
	trials     int
	stale      int // the number of trials since a trial last hit a new point

	messageShare float64 // of all trials
	messageSeeds *rand.Rand
	messagesDue  float64 // in trials
}

// saturation is the number of trials without a new crash point after which the search turns to other faults.
const saturation = 20

// PlainTrials is the number of simulated trials of a plain go test. Together they cost about as much as a real one. None of them is
// about messages.
const PlainTrials = 5

// Most bugs show within a few ordinary trials, so other themes wait until this many trials have ended.
const (
	ordinaryTrials = 10
	cheapTrials    = 150 // before the first long lag, which in bench/zoo costs as much as six other trials
)

// maxPatterns bounds the memory of a search whose file patterns never recur.
const maxPatterns = 1000

// NewRandom returns a Random whose first trial has the given seed. The seeds of the other trials are derived from it.
func NewRandom(seed uint64) *Random {
	return &Random{seed: seed, seeds: rand.New(rand.NewPCG(seed, 0)), messageSeeds: rand.New(rand.NewPCG(seed, 1)), fileMisses: make(map[string]int)}
}

// NewSeed turns random bits into a valid seed, small enough for tools that read JSON numbers as floats.
func NewSeed(bits uint64) uint64 { return bits>>16 + 1 }

// PlainSeed returns the first seed of a plain go test, in a repetition of -count that is numbered from 0. Like the seeds that a
// Random derives for its first trials, it has the ordinary theme.
func PlainSeed(repetition int) uint64 {
	if repetition == 0 {
		return 1
	}
	seeds := rand.New(rand.NewPCG(uint64(repetition), 2))
	seed := NewSeed(seeds.Uint64())
	for faultplan.ThemeOf(seed) != faultplan.Ordinary {
		seed = NewSeed(seeds.Uint64())
	}
	return seed
}

// Next implements [Strategy].
func (r *Random) Next() (trial.Spec, bool) {
	seed := r.nextSeed()
	s := trial.Spec{Plan: faultplan.Plan{Seed: seed}, FileMisses: maps.Clone(r.fileMisses), Proven: slices.Clone(r.proven)}
	s.Points = r.points
	s.Brief, r.begun = isBrief(!r.begun, seed), true
	return s, true
}

func (r *Random) nextSeed() uint64 {
	if r.trials >= PlainTrials {
		r.messagesDue += r.messageShare
		if r.messagesDue >= 1 {
			r.messagesDue--
			return faultplan.ForMessages(NewSeed(r.messageSeeds.Uint64()))
		}
	}
	seed := r.seed
	r.seed = NewSeed(r.seeds.Uint64())
	for !r.wants(faultplan.ThemeOf(r.seed)) {
		r.seed = NewSeed(r.seeds.Uint64())
	}
	return seed
}

// shareOfMessages returns the share of trials that aim at messages. The other episodes are made for one group with elections, so
// they keep most trials there, and nearly all if an unknown protocol leaves only a few points.
func (r *Random) shareOfMessages(space faultplan.Space) float64 {
	const least, most, perPoint, usual = 0.04, 0.25, 0.01, 0.6
	seen := r.points[point.Anywhere]
	points := max(len(seen[fault.LateMessage]), len(seen[fault.LostMessage]))
	isSilent := points == 0 && r.trials >= ordinaryTrials
	if hasElections := !space.Groups && len(space.Roles) > 0; !hasElections && !isSilent {
		return usual
	}
	return min(max(perPoint*float64(points), least), most)
}

func (r *Random) wants(theme faultplan.Theme) bool {
	switch {
	case r.trials < ordinaryTrials:
		return theme == faultplan.Ordinary
	case theme == faultplan.Tour:
		return r.stale < saturation
	case theme == faultplan.LongLag:
		return r.trials >= cheapTrials
	}
	return true
}

// Observe implements [Strategy].
func (r *Random) Observe(_ trial.Spec, o Outcome) {
	covered := r.points.Covered()
	r.points = point.Sum(r.points, o.Points)
	if o.Space.HasMessages() {
		r.messageShare = r.shareOfMessages(o.Space)
	}
	r.trials++
	r.stale++
	if r.points.Covered() > covered {
		r.stale = 0
	}
	for _, action := range o.Space.Actions {
		if o.Hits[action] > 0 && !slices.Contains(r.proven, action) {
			r.proven = append(r.proven, action)
		}
	}
	if len(r.fileMisses) >= maxPatterns {
		clear(r.fileMisses)
	}
	for i, step := range o.Steps {
		pattern := o.Plan.Steps[i].Args.Files
		switch misses, tried := r.fileMisses[pattern]; {
		case !step.Armed:
		case step.Missed == "":
			r.fileMisses[pattern] = 0
		case misses > 0 || !tried:
			r.fileMisses[pattern]++
		}
	}
}
