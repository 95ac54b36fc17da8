package suite

import (
	"context"
	"math/rand/v2"
	"slices"

	"github.com/distkit/dist/internal/search/vary"
)

// This file gives each site of a test, and each of its timers, a trial whose only yield is a stall there. Such a trial is a shrunk one
// from the start, so it needs nothing else to be explained or replayed.

// survey finds the aims of a search that has had its usual seeds, if it draws rare variations. The error is an infrastructure error, or
// context.Canceled.
func (s *search) survey(ctx context.Context) error {
	mayStall := (vary.Odds{vary.Stall: 1}).Without(s.Without) != nil
	if !s.drawsRare || !mayStall || s.With != nil || s.alone != nil || !s.isConcurrent || s.isOver || s.rules.IsReplay {
		return nil
	}
	next := s.cursor // a seed like those that will get the aims, since a shared set-up has its own sites
	c := s.base.withSeed(s.nextSeed(&next))
	c.shrunk, c.isAimed = new(vary.Shrunk), true
	spec := s.specOf(c)
	spec.ListsAims, spec.HangsAt = true, s.waitTimeout()
	t, err := s.trySpec(ctx, c, spec)
	s.aims = t.Simulation.Aims
	if err == nil {
		t, err = s.confirm(ctx, t)
	}
	if err != nil {
		return err
	}
	s.meet(t, s.hasPassed)
	// Those of timers come last. They get every third turn, however many there are.
	if n := slices.IndexFunc(s.aims, func(aim vary.Single) bool { return aim.Pause > 0 }); n > 0 {
		s.aims, s.timerAims = s.aims[:n], s.aims[n:]
	}
	random := rand.New(rand.NewPCG(c.seed, 0))
	for _, aims := range [][]vary.Single{s.aims, s.timerAims} {
		random.Shuffle(len(aims), func(i, j int) { aims[i], aims[j] = aims[j], aims[i] })
	}
	return s.explainNew(ctx)
}

// aim turns the configuration of the nth seed into that of an aimed stall, if it is time for one, and moves a cursor on. Until each site has had
// one, those get most of the trials that could have rare variations, and then half.
func (s *search) aim(c trialConfig, n int, at *cursor) trialConfig {
	isDue := n%4 == 1 || n%8 == 3 && at.aimed-at.aimedAtTimers < len(s.aims)
	if s.aims == nil || !isDue || s.isUndecided() {
		return c
	}
	random := rand.New(rand.NewPCG(c.seed, 1))
	var y vary.Single
	if at.aimed++; s.timerAims != nil && at.aimed%3 == 0 {
		y = s.timerAims[at.aimedAtTimers%len(s.timerAims)]
		at.aimedAtTimers++
	} else {
		turn := at.aimed - at.aimedAtTimers - 1
		y = s.aims[turn%len(s.aims)]
		y.Offer, y.Pause = []int{1, y.Offer, 1 + random.IntN(y.Offer)}[min(turn/len(s.aims), 2)], vary.AimedStall
		if turn >= len(s.aims) && random.IntN(4) == 0 { // a long stall may let something else happen first
			y.Pause >>= 1 + random.IntN(4)
		}
	}
	c.shrunk, c.with, c.isDrawn, c.isAimed = &vary.Shrunk{Yields: []vary.Single{y}}, []vary.Kind{vary.Stall}, false, true
	return c
}
