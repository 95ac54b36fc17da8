package output

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/replay"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/secret"
)

// Result returns the two parts of a result that is not a skip, safe to print. details may be "".
func (p *Printer) Result(r campaign.Result) (short, details string) {
	var text result.Text
	switch {
	case r.Failure != nil:
		text, details = p.failure(r.Failure)
	case r.Fails():
		text = p.inconclusive(r)
	case r.Account.Outcome == evidence.Fail, r.Tally.With(judge.Passed) == 0 && r.Earlier == 0: // this is no pass, and the account says why
		text.Headline = p.coverage(r)
	default:
		text, details = p.pass(r), p.coverage(r)
	}
	return inert.Text(text.String()), inert.Text(details)
}

// Record adds to a failure's artifacts what the report shows of it: the replay command, and all that -v prints. As with all
// artifacts, an error must not change the verdict.
func (p *Printer) Record(r campaign.Result) {
	f := r.Failure
	command := p.ReplayCommand(f).String()
	if f.Saved != nil {
		command += "\n" + f.Saved.Path
	}
	short, details := p.Result(r)
	output := short + "\n\n" + details + "\n\n" + p.coverage(r)
	for _, dir := range []string{f.Trial.Artifacts, f.First} {
		if dir != "" {
			SaveResult(dir, command, output)
		}
	}
}

// SaveResult adds the replay command and the text of a failure to its artifacts, for the report.
func SaveResult(artifacts, command, text string) {
	os.WriteFile(filepath.Join(artifacts, replay.CommandFile), []byte(secret.Mask(command)+"\n"), 0o600)
	os.WriteFile(filepath.Join(artifacts, replay.OutputFile), []byte(secret.Mask(text)+"\n"), 0o600)
}

func (p *Printer) pass(r campaign.Result) result.Text {
	t := r.Tally
	if r.Plan != nil {
		return result.Pass("the saved plan has passed "+plural.Either(t.With(judge.Passed), "try", "tries"), "")
	}
	work := fmt.Sprintf("%s in %v", t.Counts(), t.Elapsed.Round(100*time.Millisecond)) + circumstances(r)
	if r.Earlier > 0 {
		return result.Text{Headline: "no other failure found: " + work}
	}
	if r.PlansPassed > 0 {
		work += "; " + plural.Of(r.PlansPassed, "saved plan") + " passed too"
	}
	text := result.Pass(work, p.moreCommand(r))
	if doubt := t.Doubt(); doubt != "" {
		text.Notes = []string{doubt}
	}
	return text
}

// LongestTimed is the longest search that leaves time for shrinking before the default -timeout.
const LongestTimed = Budget(5 * time.Minute)

// moreCommand returns a search that is clearly longer than one that has passed, unless that one was cut short.
func (p *Printer) moreCommand(r campaign.Result) string {
	longer := Budget(p.For)
	if r.Stop == campaign.NotStopped || p.For == 0 {
		longer = Longer(p.For)
	}
	command := p.Command("").With(campaign.EnvExplore, longer.String())
	if longer > LongestTimed {
		command = command.Untimed()
	}
	return command.String()
}

// A Budget is the time for a search, in a command that is suggested.
type Budget time.Duration

// Longer returns the budget to suggest after a search has passed in some time, which is 0 for a default run.
func Longer(passed time.Duration) Budget { return Budget(max(5*passed, time.Minute)) }

// String returns "5m" instead of "5m0s".
func (b Budget) String() string {
	d := time.Duration(b)
	if d%time.Minute == 0 {
		return fmt.Sprint(int64(d/time.Minute), "m")
	}
	return d.String()
}

// inconclusive words a result that fails its test without a failure of the system. All that is known may explain it, so it has no details.
func (p *Printer) inconclusive(r campaign.Result) result.Text {
	text := result.Text{Headline: strings.TrimSpace(r.Reason)}
	switch {
	case r.Tally == nil:
	case r.Verdict != judge.Unusable:
		text.Causes = []string{p.coverage(r)}
	default:
		end := r.Tally.End
		text.Headline += ":"
		text.Causes = []string{end.Failure.Text} // whole, since a diagnosis ends with its remedy
		text.Next = []result.Item{ReportItem(p.Distkit, result.Report, end.Artifacts)}
	}
	if r.Blame != nil {
		if doubts, _ := p.blame(r.Blame); doubts != nil {
			text.Causes = append(append(text.Causes, "that trial was simulated:"), doubts...)
		}
	}
	return text
}

// coverage says what the trials of a search or a replay have done.
func (p *Printer) coverage(r campaign.Result) string {
	t := r.Tally
	if r.Plan != nil {
		lines := append([]string{"replayed " + r.Plan.Path + ": " + t.Counts()}, t.IdleSteps(r.Plan.Steps)...)
		return strings.Join(lines, "\n") + t.Details()
	}
	first := fmt.Sprintf("%s in %v with %s", t.Counts(), t.Elapsed.Round(100*time.Millisecond), p.seed(r.Seed)) + circumstances(r)
	if r.ReducedTo > 0 {
		first += fmt.Sprintf("; reduced to %s at once because of timeouts", plural.Of(r.ReducedTo, "trial"))
	}
	lines := []string{first}
	if p.For == 0 && t.End == nil {
		lines = append(lines, stepLines(t.Earliest.Plan.Nodes, t.Earliest.Plan.Steps, t.Earliest.Steps)...)
		lines = appendItem(lines, ReportItem(p.Distkit, result.Report, t.Earliest.Artifacts))
	}
	return strings.Join(lines, "\n") + t.Details()
}

// Trial describes a trial of test functions that has passed. seed is the setting that selects it.
func Trial(seed string, s facts.Simulation) string {
	line := fmt.Sprintf("%s: %v of virtual time, fingerprint %s", seed, s.Length.Round(time.Millisecond), s.Fingerprint)
	if s.Unvaried {
		line += "; any other seed would give the same run"
	}
	return line
}

// circumstances returns what follows the counts of a search, such as ", simulated".
func circumstances(r campaign.Result) (text string) {
	if r.Simulated {
		text = ", simulated"
	}
	switch r.Stop {
	case campaign.Interrupted:
		text += ", stopped by Ctrl-C"
	case campaign.OutOfTime:
		text += ", stopped just before -timeout"
	}
	return text
}

// ReportItem returns the command that renders a trial's artifacts. It has no text if there are none, and says where they are if they
// lack the events that a report needs, as on a full disk.
func ReportItem(distkit, label, artifacts string) result.Item {
	if artifacts == "" {
		return result.Item{}
	}
	if info, err := os.Stat(filepath.Join(artifacts, events.FileName)); err != nil || info.Size() == 0 {
		return result.Item{Label: "files", Text: artifacts + " (no report, because its events could not be written: is the disk full?)"}
	}
	return result.Item{Label: label, Text: rerun.Report(distkit, artifacts)}
}

func appendItem(lines []string, item result.Item) []string {
	if item.Text == "" {
		return lines
	}
	return append(lines, item.String())
}
