package search

import (
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// Random is the Strategy whose trials draw their own plans, each from a new seed. It tells each trial what the earlier trials
// have tried.
type Random struct {
	next   []uint64 // the seeds of the next trials, without their themes
	seeds  *rand.Rand
	themes themeScheduler
	begun  bool // Next has been called

	// fileMisses is trial.Spec.FileMisses. Stores have many files that they write only once, at startup, and a step that waits
	// for such a file never fires.
	fileMisses map[string]int
	proven     []string
	points     point.Table // replaced but never modified, since running trials share it
}

// UsualTrials is the number of simulated trials that go test runs by default. Together they cost about as much as a real one.
const UsualTrials = 5

// usualSeeds are the seeds of those trials. Between them they vary every kind of package vary, and a test that has passed with
// them keeps doing so.
var usualSeeds = [UsualTrials]uint64{1, 168395486637038, 25082735643233, 201354938662082, 86142751280626}

// maxPatterns bounds the memory of a search whose file patterns never recur.
const maxPatterns = 1000

// NewRandom returns a Random whose first trial has the given seed. The seeds of the other trials are derived from it.
func NewRandom(seed uint64) *Random {
	r := &Random{next: []uint64{seed}, seeds: rand.New(rand.NewPCG(seed, 1)), themes: newThemeScheduler(), fileMisses: make(map[string]int)}
	if seed == usualSeeds[0] {
		r.next = usualSeeds[:]
	}
	return r
}

// NewSeed turns random bits into a valid seed, small enough for tools that read JSON numbers as floats.
func NewSeed(bits uint64) uint64 { return bits>>16 + 1 }

// UsualSeed returns the seed with which go test begins by default, in a repetition of -count that is numbered from 0.
func UsualSeed(repetition int) uint64 {
	if repetition == 0 {
		return usualSeeds[0]
	}
	return NewSeed(rand.New(rand.NewPCG(uint64(repetition), 2)).Uint64())
}

// Next implements [Strategy].
func (r *Random) Next() (trial.Spec, bool) {
	if len(r.next) == 0 {
		r.next = []uint64{NewSeed(r.seeds.Uint64())}
	}
	seed := r.themes.assign(r.next[0])
	r.next = r.next[1:]
	s := trial.Spec{Plan: faultplan.Plan{Seed: seed}, FileMisses: maps.Clone(r.fileMisses), Proven: slices.Clone(r.proven)}
	s.Points = r.points
	s.Brief, r.begun = isBrief(!r.begun, seed), true
	return s, true
}

// Observe implements [Strategy].
func (r *Random) Observe(s trial.Spec, o Outcome) {
	r.points = point.Sum(r.points, o.Points)
	r.themes.charge(s.Plan.Seed, o.Result)
	for _, action := range o.Space.Actions {
		if o.Hits[faultplan.ActionKey(action)] > 0 && !slices.Contains(r.proven, action) {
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
