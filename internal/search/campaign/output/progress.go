package output

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/progress"
)

// Without -v, the first pause before a line that says only that the campaign goes on, and before one about a shorter plan.
const (
	signOfLifePause  = 30 * time.Second
	improvementPause = 15 * time.Second
)

// Begin prints the first line of a search under DIST_EXPLORE.
func (p *Printer) Begin(seed uint64, parallel int) {
	p.say("searching for %v with DIST_SEED=%d, up to %s at once", p.For, seed, plural.Of(parallel, "trial"))
}

// Observe prints the progress of the campaign. Without -v that is only a failure, an improvement, or a rare sign of life.
func (p *Printer) Observe(event campaign.Event) {
	switch e := event.(type) {
	case campaign.Progress:
		p.showTrials(e)
	case campaign.Found:
		if p.Verbose { // now, because shrinking takes a while
			p.say("%s", p.coverage(e.Result))
		}
	case campaign.NeedsNoFault:
		p.mention("a failure needs no fault: %s", e.Failure.Trial.Failure.Summary())
	case campaign.Comparing:
		p.mention("trying it on real processes")
	case campaign.ShrinkBegun:
		p.beginShrinking(e.Failure, e.Budget)
	case campaign.Shrinking:
		p.showShrinking(e)
	case campaign.Bisecting:
		p.mention("looking for the moment at which the failure became inevitable, for at most %v", e.Budget)
	}
}

func (p *Printer) showTrials(e campaign.Progress) {
	elapsed, trials := e.Elapsed.Round(time.Second), e.Tally.Trials()
	if e.Plan != nil {
		p.mention("replaying %s: elapsed: %v, %d of %s%s", e.Plan.Path, elapsed, trials, plural.Either(e.Tally.Tries(), "try", "tries"), activities(e.Stalled))
	} else if p.For > 0 {
		p.mention("elapsed: %v, %s, %.3g trials/sec%s", elapsed, e.Tally.Counts(), float64(trials)/e.Elapsed.Seconds(), activities(e.Stalled))
	}
}

func (p *Printer) beginShrinking(f *campaign.Failure, budget time.Duration) {
	p.fewestSteps, p.improvements = len(f.Plan.Steps), progress.NewPacer(improvementPause)
	p.say("%s: %s", p.headline(f), f.Trial.Failure.Summary())
	if f.Saved != nil {
		p.say("saved %s; shrinking %s for at most %v, or until Ctrl-C", f.Saved.Path, plural.Of(p.fewestSteps, "step"), budget)
	}
}

func (p *Printer) showShrinking(e campaign.Shrinking) {
	elapsed, steps := e.Elapsed.Round(time.Second), len(e.Best.Plan.Steps)
	show := p.mention
	if steps < p.fewestSteps && p.improvements.Due() {
		show, p.fewestSteps = p.say, steps
	}
	show("shrinking: elapsed: %v, %s, best: %s, failed %d of %s", elapsed,
		plural.Of(e.Trials, "trial"), plural.Of(steps, "step"), e.Best.Failures+1, plural.Of(e.Best.Runs+1, "time"))
}

// say prints a line in any case.
func (p *Printer) say(format string, args ...any) {
	p.Print(fmt.Sprintf(format, args...))
	p.pacer().Restart()
}

// mention prints a line with -v, or if nothing has been printed for a long time.
func (p *Printer) mention(format string, args ...any) {
	if p.Verbose || p.pacer().Due() {
		p.Print(fmt.Sprintf(format, args...))
	}
}

func (p *Printer) pacer() *progress.Pacer {
	if p.signsOfLife == nil {
		p.signsOfLife = progress.NewPacer(signOfLifePause)
	}
	return p.signsOfLife
}

// activities describes the phases of the running trials: "; running: 3 injecting faults; 1 stopping a cluster".
func activities(phases []trial.Phase) string {
	counts := make(map[trial.Phase]int)
	for _, p := range phases {
		counts[p]++
	}
	var parts []string
	for _, p := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[p], " ", p))
	}
	if parts == nil {
		return ""
	}
	return "; running: " + strings.Join(parts, "; ")
}
