package search

import (
	"testing"

	"github.com/distkit/dist/internal/search/faultplan"
)

func TestFewTrialsAreThorough(t *testing.T) {
	for name, test := range map[string]struct {
		strategy    Strategy
		least, most int // of 200 trials
	}{
		"search":                   {NewRandom(1), 10, 40},
		"plan":                     {NewReplay(faultplan.Plan{Seed: 1}), 1, 1},
		"plan of a thorough trial": {NewReplay(faultplan.Plan{Seed: thoroughEvery}), 200, 200},
	} {
		thorough := 0
		for i := range 200 {
			if s, _ := test.strategy.Next(); !s.Brief {
				thorough++
			} else if i == 0 {
				t.Errorf("%s: the first trial is brief", name)
			}
		}
		if thorough < test.least || thorough > test.most {
			t.Errorf("%s: %d trials are thorough, want %d to %d", name, thorough, test.least, test.most)
		}
	}
}
