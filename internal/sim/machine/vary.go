//go:build linux && (amd64 || arm64)

package machine

import (
	"slices"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/kernel/yield"
)

// This file connects the runtime's choices to what the trial varies.

var chooser *yield.Chooser

// Vary ends the calm in which a simulation starts. sites restricts the yields, unless it is empty.
func Vary(odds vary.Odds, sites []string) {
	defer enter()()
	Kernel.Queue.Vary(odds)
	chooser = yield.New(Kernel.Queue, odds[vary.Yield], sites, framesAt)
	chooser.RoleAt, chooser.TrustsOwnLibraries = roleAt, !Job.IsSearch()
	chooser.NoPauses, chooser.InLoggers = slices.Contains(Job.Without, vary.Pause), hasDetector()
	if slices.Contains(Job.Without, vary.SplitWrite) {
		Kernel.Net.WholeWrites = vary.SmallWrite
	}
	if chooser.ListsYields = Job.ListsYields; Job.Singles != nil {
		chooser.TakeOnly(*Job.Singles)
	}
	chooser.BoundsDelays = !Job.IsSearch() && odds[vary.LongStall] == 0
	mayStall, stallTime := odds.StallTime() > 0, odds.StallTime()
	chooser.InLibrary, chooser.Oversleeps = Job.YieldsInLibrary && !Job.IsEmbedded, odds[vary.Oversleep] > 0
	chooser.AfterSleeps = Job.WakesLate
	mayFreeze := odds[vary.Freeze] > 0
	if odds[vary.Yield] > 0 || mayStall || mayFreeze || chooser.Oversleeps || Job.ListsAims || Job.Singles != nil && len(*Job.Singles) > 0 {
		setYields(func(b *body, o *yield.Offer) (int, time.Duration) {
			if isSteady() {
				return 0, 0
			}
			if mayStall && currentTest() != "" { // the initialization of packages would use them up, where there is nobody to overtake
				chooser.BeginStalls(stallTime)
			}
			if mayFreeze && currentTest() != "" {
				chooser.BeginFreeze()
			}
			if Job.ListsAims && currentTest() != "" {
				chooser.BeginSurvey()
			}
			turns, pause := chooser.Choose(o, &b.budget)
			if turns > 0 || pause > 0 {
				withRecorder(func(r *recorder) { r.noteYield(b, o, pause) })
			}
			return turns, pause
		})
	}
	if odds[vary.EmptyPool] > 0 {
		setPoolDrops(dropsItem)
	}
}

// yielded returns the lines at which goroutines have yielded since Vary.
func yielded() []vary.Yielded {
	if chooser == nil {
		return nil
	}
	return chooser.Yielded
}

// aims returns the stalls that a survey has found.
func aims() []vary.Single {
	if chooser == nil {
		return nil
	}
	return chooser.Aims()
}

// unused returns the variations of the job that have had no effect so far.
func unused() (kinds []vary.Kind) {
	for _, row := range Job.Vary.Rows() {
		hasYielded := slices.ContainsFunc(yielded(), func(y vary.Yielded) bool {
			return row.Kind == vary.Yield && y.Stall == 0 || row.IsStall() && y.Stall > 0
		})
		hasYielded = hasYielded || row.Kind == vary.Oversleep && chooser != nil && chooser.HasOverslept
		if !hasYielded && !hasTurnedOver(row.Kind) && !Kernel.Queue.HasVaried(row.Kind) {
			kinds = append(kinds, row.Kind)
		}
	}
	return kinds
}

func dropsItem(o *yield.Offer) (drops bool) {
	if chooser.IsOfUser(o) {
		_, drops = Kernel.Queue.VariesNow(vary.EmptyPool)
	}
	return drops
}

func framesAt(pc uintptr) (frames []stack.Frame) {
	visitFrames(pc, func(function, file string, line int) {
		frames = append(frames, stack.Frame{Function: printedName(function), File: file, Line: line})
	})
	return frames
}
