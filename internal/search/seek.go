package search

import (
	"github.com/distkit/dist/internal/failure/evidence"
)

// This file adds trials to a series that has reached its goal, but lacks evidence.

// How many added trials in a row may bring no evidence.
const (
	maxFruitlessReal      = UsualTrials - 1
	maxFruitlessSimulated = 20
)

// seeking is the state of the added trials.
type seeking struct {
	fewest    int // the fewest items that have been missing before an added trial
	fruitless int // the trials that were added since then
}

func (t *Tally) maxFruitless() int {
	if t.Earliest.IsSimulated() {
		return maxFruitlessSimulated
	}
	return maxFruitlessReal
}

// sought returns the missing items that another trial may meet. Those that seem to be missing in every run count too, since one trial
// may have been unlucky. But no trial gives the machine a fault.
func (t *Tally) sought() evidence.List {
	if t.goal.Missing == nil {
		return nil
	}
	return t.goal.Missing(t.Due()).Such(func(i evidence.Item) bool { return i.Kind != evidence.Fault.Name })
}

// lacksEvidence reports whether to add a trial.
func (t *Tally) lacksEvidence() bool {
	missing := len(t.sought())
	return missing > 0 && (missing < t.fewest || t.fruitless < t.maxFruitless())
}

// seek counts an added trial, and returns the kinds of fault that it should draw; nil for all.
func (t *Tally) seek() (kinds []string) {
	sought := t.sought()
	if len(sought) < t.fewest || t.fewest == 0 {
		t.fewest, t.fruitless = len(sought), 0
	}
	t.fruitless++
	for _, item := range sought {
		if item.Kind == evidence.Hit.Name {
			kinds = append(kinds, item.Subject)
		}
	}
	return kinds
}
