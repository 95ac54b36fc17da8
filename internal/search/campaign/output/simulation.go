package output

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault/preempt/sitename"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
)

// This file words what only a simulated failure has.

// maxYields is the maximum number of lines that are shown for yields. More would not point to the cause.
const maxYields = 6

// variations says what the failure needs besides its steps.
func variations(f *campaign.Failure) (lines []string) {
	if !f.Trial.IsSimulated() || f.Plan.Vary == nil {
		return nil
	}
	var yielded []vary.Yielded
	matters := func(row vary.Row) bool { return f.DependsOn(row.Kind) } // otherwise the faults may be all that it takes
	if f.Trial.Simulation.Fingerprint == f.Plan.Fingerprint && slices.ContainsFunc(f.Plan.Vary.Rows(), matters) {
		yielded = f.Trial.Simulation.Yielded
	}
	if f.Cause != nil {
		yielded = f.Cause.Yielded
	}
	return append(Needs(f.Plan.Vary, f.Needs), Yields(f.Plan.Vary, yielded)...)
}

// Needs says which of the variations of a failed trial matter. proven has those without which it has passed.
func Needs(odds vary.Odds, proven []vary.Kind) (lines []string) {
	if odds == nil {
		return []string{"it needs no yield or other variation: this seed's order of goroutines, times and random numbers are enough"}
	}
	var unproven []string
	for _, row := range odds.Rows() {
		if slices.Contains(proven, row.Kind) {
			lines = append(lines, "it needs "+row.Need)
		} else {
			unproven = append(unproven, row.Need)
		}
	}
	if unproven != nil {
		lines = append(lines, "it may need "+strings.Join(unproven, ", or "))
	}
	return lines
}

// Yields says where the goroutines of a failed trial have yielded, if those places are few, and where the first few have stalled.
func Yields(odds vary.Odds, yielded []vary.Yielded) (lines []string) {
	for _, y := range yielded {
		site, _, _ := strings.Cut(y.Site, sitename.CalledBy)
		function := sitename.Function(site)
		site = stack.DisplayName(function) + site[len(function):]
		if y.Stall > 0 && len(lines) < maxYields {
			lines = append(lines, fmt.Sprintf("a goroutine stalled for %v at %s, in %s", y.Stall, y.Place, site))
		} else if len(yielded) <= maxYields && odds[vary.Yield] > 0 {
			lines = append(lines, fmt.Sprintf("a goroutine yielded at %s, in %s", y.Place, site))
		}
	}
	return lines
}

// blame returns the reasons to doubt that a simulated failure is one of the system, and the details that raise no doubt.
func (p *Printer) blame(f *campaign.Failure) (doubts, details []string) {
	if !f.Trial.IsSimulated() {
		return nil, nil
	}
	add := func(isDoubt bool, lines ...string) {
		if isDoubt {
			doubts = append(doubts, lines...)
		} else {
			details = append(details, lines...)
		}
	}
	s, real := f.Trial.Simulation, f.OnReal
	details = measurements(f)
	if s.Diverged != "" {
		add(true, "the simulation may not repeat exactly: "+s.Diverged)
	}
	if real == nil {
		return append(doubts, s.Denials(inert.Line)...), details
	}
	if real.Failures > 0 { // that settles it
		return doubts, append(details, describe(real))
	}
	add(f.Suspect || real.Tries() > 0, describe(real))
	if f.Suspect && real.AllPassed() {
		add(true, "the two modes differ: every simulated trial fails, so this is either a limit of the simulation, or a bug that its latency exposes")
	}
	add(true, s.Denials(inert.Line)...)
	if f.Plan.Vary == nil { // otherwise there is a better explanation
		add(f.Suspect, fmt.Sprintf("the simulated date is %s: to change it, set date in [simulation] of distributed.toml", s.Date))
	}
	if f.Suspect && real.Begun {
		add(true, simulation.Env+"=off runs the test on real processes")
	}
	return doubts, details
}

func measurements(f *campaign.Failure) (lines []string) {
	s := f.Trial.Simulation
	lines = append(lines, "simulated, with fingerprint "+s.Fingerprint)
	if f.Inevitable != nil {
		lines = append(lines, fmt.Sprintf("inevitable after %v on the report's timeline: from there, all %d continuations with other schedules and no new faults fail",
			f.Inevitable.Round(time.Millisecond), sim.Continuations))
	} else if f.NotBisected != "" {
		lines = append(lines, "cannot tell when the failure became inevitable: "+f.NotBisected)
	}
	return lines
}

// describe says what real processes have made of a failure.
func describe(c *campaign.Comparison) string {
	if c.Tries() == 0 && c.Begun {
		return "no verdict on real processes: " + c.Blocker
	}
	if c.Tries() == 0 {
		return "not tried on real processes: " + c.Blocker
	}
	text := fmt.Sprintf("on real processes it failed %d of %s", c.Failures, plural.Of(c.Tries(), "time"))
	if c.Others > 0 {
		text += fmt.Sprintf(", and %s in another way", plural.Of(c.Others, "time"))
	}
	return text
}
