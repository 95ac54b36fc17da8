package output

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/distkit/dist/internal/campaign"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/replay"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/shellword"
)

// A Printer words what one campaign does.
type Printer struct {
	Ordinary bool
	For      time.Duration // see campaign.Test
	Failures int           // after how many the search stops

	// Command returns the command that runs one subtest of a search, or the ordinary test.
	Command func(subtest string) string
	// Live prints at once, and Log adds to the output of the test.
	Live, Log func(text string)
}

// Observe prints the progress of the campaign.
func (p *Printer) Observe(event campaign.Event) {
	live := func(format string, args ...any) { p.Live(fmt.Sprintf(format, args...)) }
	switch e := event.(type) {
	case campaign.Progress:
		if elapsed := e.Elapsed.Round(time.Second); e.Plan != nil {
			live("replaying %s: elapsed: %v, %d of %s%s", e.Plan.Path, elapsed, e.Tally.Trials(), plural.Either(e.Tally.Tries(), "try", "tries"), activities(e.Stalled))
		} else if p.For > 0 {
			live("elapsed: %v, %s, %.3g trials/sec%s", elapsed, p.counts(e.Tally), float64(e.Tally.Trials())/e.Elapsed.Seconds(), activities(e.Stalled))
		}
	case campaign.Found:
		if isLast := e.Earlier+1 >= p.Failures; isLast && !p.Ordinary { // print the summary now, because shrinking takes a while
			p.Say(p.Summary(e.Result))
		}
	case campaign.NeedsNoFault:
		live("a failure needs no fault: %s", e.Failure.Trial.Failure.Summary())
	case campaign.Comparing:
		live("trying it on real processes")
	case campaign.ShrinkBegun:
		f := e.Failure
		live("%s: %s", headline(f), f.Trial.Failure.Summary())
		if f.Saved != nil {
			live("saved %s; shrinking %s for at most %v, or until Ctrl-C", f.Saved.Path, plural.Of(len(f.Trial.Plan.Steps), "step"), e.Budget)
		}
	case campaign.Shrinking:
		if elapsed := e.Elapsed.Round(time.Second); p.Ordinary {
			live("DIST_SEED=%d fails; finding out what it needs: elapsed: %v", e.Failure.Seed, elapsed)
		} else {
			live("shrinking: elapsed: %v, %s, best: %s, failed %d of %s", elapsed,
				plural.Of(e.Trials, "trial"), plural.Of(len(e.Best.Plan.Steps), "step"), e.Best.Failures+1, plural.Of(e.Best.Runs+1, "time"))
		}
	case campaign.Bisecting:
		live("looking for the moment at which the failure became inevitable, for at most %v", e.Budget)
	}
}

// Say prints the summary of a search: at once, unless this is a plain go test.
func (p *Printer) Say(text string) {
	if p.For > 0 {
		p.Live(text)
	} else {
		p.Log(text)
	}
}

func (p *Printer) counts(t *search.Tally) string {
	if !p.Ordinary {
		return t.Counts()
	}
	counts := plural.Of(t.Trials(), "trial") // its own log has its operations
	if n := t.With(judge.Skipped); n > 0 {
		counts += fmt.Sprintf(" (%d skipped)", n)
	}
	return counts
}

// Summary says what a search or a replay has covered.
func (p *Printer) Summary(r campaign.Result) string {
	t := r.Tally
	if r.Plan != nil {
		return "replayed " + r.Plan.Path + ": " + t.Counts() + t.IdleSteps(r.Plan.Steps) + t.Details()
	}
	summary := fmt.Sprintf("%s in %v with DIST_SEED=%d", p.counts(t), t.Elapsed.Round(100*time.Millisecond), r.Seed)
	if r.Simulated {
		summary += ", simulated"
	}
	switch {
	case t.End != nil:
	case r.Stop == campaign.Interrupted:
		summary += ", stopped by Ctrl-C"
	case r.Stop == campaign.OutOfTime:
		summary += ", stopped just before -timeout"
	case p.For == 0:
		summary += "; " + campaign.EnvExplore + "=1m searches for a minute"
	}
	if r.ReducedTo > 0 {
		summary += fmt.Sprintf("; reduced to %s at once because of timeouts", plural.Of(r.ReducedTo, "trial"))
	}
	for _, o := range r.Passes {
		summary += fmt.Sprintf("\nDIST_SEED=%d: %v of virtual time, fingerprint %s", o.Plan.Seed, o.Simulation.Length.Round(time.Millisecond), o.Simulation.Fingerprint)
	}
	if p.For == 0 && !p.Ordinary && t.End == nil {
		summary += stepLines(t.Earliest.Plan.Nodes, t.Earliest.Plan.Steps, t.Earliest.Steps) + reportLine("report", t.Earliest.Artifacts)
	}
	return summary + t.Details()
}

// Inconclusive returns the text of a result that fails its test without a failure of the system.
func (p *Printer) Inconclusive(r campaign.Result) string {
	switch {
	case r.Tally == nil:
		return "explore: " + r.Reason
	case r.Verdict != judge.Unusable:
		return "explore: " + strings.TrimSpace(r.Reason) + "\n" + p.Summary(r)
	case p.Ordinary:
		r.Reason = fmt.Sprintf("the test cannot be simulated with DIST_SEED=%d", r.Tally.End.Plan.Seed)
	}
	return fmt.Sprintf("explore: %s:\n%s%s", r.Reason, inert.Text(r.Tally.End.Failure.Text), reportLine("report", r.Tally.End.Artifacts))
}

func (p *Printer) replayCommand(f *campaign.Failure) string {
	if f.Replay != nil {
		return p.Command(f.Replay.Name())
	}
	command := fmt.Sprintf("DIST_SEED=%d %s", f.Seed, p.Command("search"))
	if strict := os.Getenv("DIST_STRICT"); strict != "" && p.Ordinary { // a gap may be the failure
		command = "DIST_STRICT=" + shellword.QuoteIfNeeded(strict) + " " + command
	}
	return command
}

// Record writes the replay command to a failure's artifacts, for the report.
func (p *Printer) Record(f *campaign.Failure) {
	text := p.replayCommand(f) + "\n"
	if f.Saved != nil {
		text += f.Saved.Path + "\n"
	}
	for _, dir := range []string{f.Trial.Artifacts, f.First} {
		if dir != "" {
			os.WriteFile(filepath.Join(dir, replay.CommandFile), []byte(text), 0o600)
		}
	}
}
