package output

import (
	"fmt"
	"strings"

	"github.com/distkit/dist/internal/campaign"
	"github.com/distkit/dist/internal/session/simulation"
	"github.com/distkit/dist/internal/text/plural"
)

func describe(c *campaign.Comparison) string {
	if c.Tries() == 0 && c.Begun {
		return "no verdict on real processes: " + c.Obstacle
	}
	if c.Tries() == 0 {
		return "not tried on real processes: " + c.Obstacle
	}
	text := fmt.Sprintf("on real processes it failed %d of %s", c.Failures, plural.Of(c.Tries(), "time"))
	if c.Others > 0 {
		text += fmt.Sprintf(", and %s in another way", plural.Of(c.Others, "time"))
	}
	return text
}

// blame says what real processes have made of a failure and, unless they have had it too, what the model may have to do with it.
// Each line begins with a newline.
func blame(f *campaign.Failure) (lines string) {
	denials := strings.Join(append([]string{""}, f.Trial.Simulation.Denials()...), "\n")
	if f.OnReal == nil {
		return denials
	}
	lines = "\n" + describe(f.OnReal)
	if f.OnReal.Failures > 0 {
		return lines
	}
	if f.Suspect && f.OnReal.AllPassed() {
		lines += "\nthe two modes differ: every simulated trial fails, so this is either a limit of the simulation, or a bug that its latency exposes"
	}
	lines += denials
	if f.Plan.Vary == nil { // otherwise there is a better explanation
		lines += fmt.Sprintf("\nthe simulated date is %s: to change it, set date in [simulation] of distributed.toml", f.Trial.Simulation.Date)
	}
	if f.Suspect && f.OnReal.Begun {
		lines += "\n" + simulation.Env + "=off runs the test on real processes"
	}
	return lines
}

// Blame returns what a simulation may have to do with a search that has no verdict, or "".
func Blame(r campaign.Result) string {
	if r.Blame == nil || blame(r.Blame) == "" {
		return ""
	}
	return "that trial was simulated:" + blame(r.Blame)
}
