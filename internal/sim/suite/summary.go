package suite

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/sim/policy"
	"github.com/distkit/dist/internal/sim/suite/known"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/inert"
	"github.com/distkit/dist/internal/text/lazy"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file sums up a run.

// A Summary is what all packages so far amount to. Its JSON is what distkit simulate -json ends with.
type Summary struct {
	Simulated    int `json:"simulated"`     // the tests that have passed or failed in a simulation
	Trials       int `json:"trials"`        // of those, each alone
	Together     int `json:"together"`      // the trials that they have shared
	Cached       int `json:"cached"`        // those of Simulated whose trials an earlier run has made
	Real         int `json:"real"`          // the tests that have passed or failed on real Go
	Both         int `json:"both"`          // those of Real that have also passed their seeds, with something faked
	RealSubtests int `json:"real_subtests"` // of simulated tests
	Repetitions  int `json:"repetitions"`   // the runs on real Go that -for has added
	Skipped      int `json:"skipped"`
	Failed       int `json:"failed"`     // tests and subtests, and packages that have failed outside their tests
	Warned       int `json:"warned"`     // tests and subtests; under -strict they are Failed instead
	Unfinished   int `json:"unfinished"` // tests, or whole packages, that have no verdict

	Failures     []*Group `json:"failures,omitempty"`
	Warnings     []*Group `json:"warnings,omitempty"`
	Known        []*Group `json:"known,omitempty"`
	Absent       []*Group `json:"absent,omitempty"` // known failures that have not occurred
	Stuck        []*Group `json:"stuck,omitempty"`
	NotSimulated []*Group `json:"not_simulated,omitempty"`
	Notes        []*Group `json:"notes,omitempty"`
	Costly       []*Group `json:"costly,omitempty"`
	NotBuilt     []string `json:"not_built,omitempty"` // packages

	// Accepted has the entries that -accept adds to the known failures.
	Accepted []known.Failure `json:"-"`
	// IsInterrupted says that Ctrl-C has ended the run.
	IsInterrupted bool `json:"interrupted,omitempty"`

	hasApart bool // some package has both simulated tests and ones on real Go
}

// A Group is the tests that fail at one line, have one stuck goroutine, or have met one limit.
type Group struct {
	Text    string   `json:"text"`              // one line
	Details string   `json:"details,omitempty"` // for its first test
	Command string   `json:"command,omitempty"` // likewise
	File    string   `json:"file,omitempty"`    // of a failure, if that is in the package's directory
	Line    int      `json:"line,omitempty"`
	Tests   []Member `json:"tests"`

	key       string
	isWarning bool
}

// A Member is a test in a Group.
type Member struct {
	Package string `json:"package"`
	Test    string `json:"test,omitempty"`
	Seed    uint64 `json:"seed,omitempty"` // with which it fails
}

// join adds a test to the group that is like another, which is added if there is none.
func join(groups *[]*Group, like Group, m Member) {
	i := slices.IndexFunc(*groups, func(g *Group) bool { return g.key == like.key })
	if i < 0 {
		i, *groups = len(*groups), append(*groups, &like)
	}
	if g := (*groups)[i]; len(g.Tests) == 0 || g.Tests[len(g.Tests)-1] != m {
		g.Tests = append(g.Tests, m)
	}
}

// Add adds a package.
func (s *Summary) Add(p *Package) {
	switch {
	case p.IsNotBuilt:
		s.NotBuilt = append(s.NotBuilt, p.Path)
		return
	case p.IsCutOff:
		s.Unfinished++
	}
	s.Together += p.TogetherTrials
	simulated, onReal := s.Simulated, s.Real+s.RealSubtests
	for _, t := range p.Tests {
		s.count(p, t)
	}
	s.hasApart = s.hasApart || s.Simulated > simulated && s.Real+s.RealSubtests > onReal
	for _, t := range p.withMain() {
		m := Member{Package: p.Path, Test: t.Name}
		for _, stuck := range t.Stuck {
			join(&s.Stuck, Group{Text: stuck.Text, Command: stuck.Replay, key: stuck.Key}, m)
		}
		if t.Cost > 0 {
			text := fmt.Sprintf("only %s, since each takes %v of CPU time", plural.Of(t.Seeds, "seed"), t.Cost.Round(100*time.Millisecond))
			s.Costly = append(s.Costly, &Group{Text: text, Tests: []Member{m}})
		}
		s.addUnits(p, t.Units)
	}
	for _, entry := range p.Absent {
		s.Absent = append(s.Absent, &Group{Text: entry.Signature, Tests: []Member{{Package: p.Path, Test: entry.Test}}})
	}
}

func (s *Summary) count(p *Package, t *Test) {
	isReal := false
	s.Repetitions += t.Repetitions
	for _, u := range t.Units {
		if u.Decision.Cause == "" || u.IsTogether {
			continue
		} else if u.Name == t.Name {
			isReal = true
		} else if u.Evidence.Real != policy.NotRun {
			s.RealSubtests++
		}
	}
	switch {
	case t.Verdict == "":
		s.Unfinished++
	case t.Verdict == transcript.Skip:
		s.Skipped++
	case isReal:
		s.Real++
		if t.HasPassedSeeds {
			s.Both++
		}
	default:
		s.Simulated++
		s.Trials += t.Seeds
		if p.IsCached {
			s.Cached++
		}
	}
}

func (s *Summary) addUnits(p *Package, units []*Unit) {
	failed, warned := make(map[string]bool), make(map[string]bool)
	for _, u := range units {
		m := Member{Package: p.Path, Test: u.Name}
		if cause := u.Decision.Cause; cause != "" {
			join(&s.NotSimulated, Group{Text: cause, Details: u.Reason, Command: u.Shows, key: cause}, m)
		}
		if note := u.Decision.Note; note != "" {
			join(&s.Notes, Group{Text: note, key: note}, m)
		}
		for _, f := range u.Findings {
			m := Member{Package: p.Path, Test: f.Test, Seed: f.Entry.Seed}
			switch {
			case f.IsAdded:
				s.Accepted = append(s.Accepted, f.Entry)
				fallthrough
			case f.IsKnown:
				join(&s.Known, groupOf(p, f), m)
			case f.Counts:
				failed[f.Test] = true
				join(&s.Failures, groupOf(p, f), m)
			case f.Outcome == policy.Warns && !u.Decision.AwaitsReal:
				warned[f.Test] = true
				join(&s.Warnings, groupOf(p, f), m)
			}
		}
	}
	s.Failed, s.Warned = s.Failed+len(failed), s.Warned+len(warned)
}

// leadingPlace matches the file and the line with which most failures begin.
var leadingPlace = lazy.Regexp(`^([^:]+\.go):(\d+):`)

func groupOf(p *Package, f *Finding) Group {
	if f.Kind == policy.OnReal && f.IsKnown {
		return Group{Text: f.Entry.Signature, key: f.Entry.Signature}
	} else if f.Kind == policy.OnReal {
		return Group{Text: f.Text.Headline, key: f.Text.Headline}
	}
	g := Group{Text: excerpt.FirstLine(f.Text.Problem), Details: f.Text.String(), Command: f.Replay(), key: p.Path + " " + f.Test}
	g.isWarning = f.Outcome == policy.Warns
	if m := leadingPlace().FindStringSubmatch(g.Text); m != nil {
		g.key = fmt.Sprint(p.Path, m[0], f.Outcome)
		if info, err := os.Stat(filepath.Join(p.Dir, m[1])); err == nil && !info.IsDir() {
			g.File = filepath.Join(p.Dir, m[1])
			g.Line, _ = strconv.Atoi(m[2])
		}
	}
	return g
}

// Text returns the summary for people: what is least urgent comes first, since the end is what they see. more is the command that
// would test more.
func (s *Summary) Text(more string) string {
	var paragraphs []string
	add := func(lines ...string) {
		if lines = slices.DeleteFunc(lines, func(l string) bool { return l == "" }); len(lines) > 0 {
			paragraphs = append(paragraphs, strings.Join(lines, "\n"))
		}
	}
	for _, g := range s.NotSimulated {
		add("not simulated: "+g.Text+":", "  "+g.Names(), firstLines(g.Details), item("see", g.Command))
	}
	if s.hasApart {
		add("what runs on real Go shares no process with the simulated tests, so only go test shows whether they disturb each other")
	}
	for _, g := range s.Notes {
		add("note: "+g.Text+":", "  "+g.Names())
	}
	add(listed("costly tests have had fewer seeds; -for gives them more:", s.Costly)...)
	for _, g := range s.Stuck {
		add(g.Text, "  in "+g.Names(), item(result.Replay, g.Command))
	}
	add(listed("known failures:", s.Known)...)
	add(listed("known failures that no longer occur; once they are fixed, delete their entries:", s.Absent)...)
	for _, g := range slices.Concat(s.Warnings, s.Failures) {
		add(g.lines()...)
	}
	if slices.ContainsFunc(slices.Concat(s.Warnings, s.Failures), func(g *Group) bool { return g.Command != "" }) {
		add("to accept a failure for now, add -known=FILE -accept to a command that shows it; to switch a variation off, use -without")
	}
	if s.Simulated+s.Real == 0 {
		more = ""
	}
	if s.IsPass() {
		add(result.Pass(s.Work(), more).String())
	} else {
		add(s.Headline() + ": " + s.Work())
	}
	return inert.Text(strings.Join(paragraphs, "\n\n"))
}

// lines words a group of failures or of warnings.
func (g *Group) lines() []string {
	if g.Details == "" {
		return []string{g.Names() + ": " + g.Text}
	}
	lines := []string{g.Tests[0].String() + ": " + g.Details}
	if g.isWarning {
		lines[0] = "warning: " + lines[0]
	}
	if len(g.Tests) > 1 {
		lines = append(lines, "the same line fails "+names(g.Tests[1:]))
	}
	return lines
}

// listed returns a heading and a line for each group, or nothing if there is none.
func listed(heading string, groups []*Group) (lines []string) {
	for _, g := range groups {
		lines = append(lines, "  "+g.Names()+": "+g.Text)
	}
	if lines == nil {
		return nil
	}
	return slices.Insert(lines, 0, heading)
}

// maxReasonLines is how much of the reason for a limit is shown.
const maxReasonLines = 4

// firstLines returns the beginning of a text, indented.
func firstLines(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		lines = append(lines, "    "+excerpt.FirstLine(strings.TrimSpace(line)))
	}
	return strings.Join(lines[:min(len(lines), maxReasonLines)], "\n")
}

func item(label, command string) string {
	if command == "" {
		return ""
	}
	return result.Item{Label: label, Text: command}.String()
}

// IsPass reports whether some tests have run, and all have passed or skipped themselves.
func (s *Summary) IsPass() bool {
	return s.Failed == 0 && s.Unfinished == 0 && s.NotBuilt == nil && s.Simulated+s.Real+s.Skipped > 0
}

// Headline says why a run is not a pass.
func (s *Summary) Headline() string {
	switch {
	case s.NotBuilt != nil:
		return plural.Of(len(s.NotBuilt), "package") + " did not build"
	case s.Failed > 0:
		return "found a failure in " + plural.Of(s.Failed, "test")
	case s.Unfinished > 0:
		return "not all tests have run"
	}
	return "no test matches, or TestMain has run none"
}

// Work returns the counts: "12 tests simulated in 48 trials, 1 on real Go".
func (s *Summary) Work() string {
	text := plural.Of(s.Simulated, "test") + " simulated in " + plural.Of(s.Trials, "trial")
	add := func(n int, what string) {
		if n > 0 {
			text += fmt.Sprintf(", %d %s", n, what)
		}
	}
	if s.Together > 0 {
		text += fmt.Sprintf(" and %d together", s.Together)
	}
	if s.Cached > 0 {
		text += fmt.Sprintf(" (%s cached)", plural.Of(s.Cached, "test"))
	}
	add(s.Real, "run on real Go")
	if s.Both > 0 {
		text += fmt.Sprintf(" (%d of them in simulation too)", s.Both)
	}
	if s.RealSubtests > 0 {
		text += ", " + plural.Of(s.RealSubtests, "subtest") + " on real Go"
	}
	if s.Repetitions > 0 {
		text += ", " + plural.Of(s.Repetitions, "repetition") + " on real Go"
	}
	add(s.Skipped, "skipped")
	add(s.Warned, "with a warning")
	add(s.Unfinished, "without a verdict")
	if s.IsInterrupted {
		text += ", stopped by Ctrl-C"
	}
	return text
}

// String returns "TestX in example.com/kv".
func (m Member) String() string { return strings.TrimPrefix(m.Test+" in "+m.Package, " in ") }

// maxNames is how many tests of a group are named. -v and -json have all.
const maxNames = 5

// Names lists the first few tests of the group.
func (g *Group) Names() string { return names(g.Tests) }

// names lists some tests, with each package once.
func names(tests []Member) string {
	var parts []string
	shown := tests[:min(len(tests), maxNames)]
	for i, m := range shown {
		if m.Seed != 0 {
			m.Test = cmp.Or(m.Test, "TestMain")
			m.Test += fmt.Sprintf(" (-seed=%d)", m.Seed)
		}
		if i+1 < len(shown) && shown[i+1].Package == m.Package {
			parts = append(parts, m.Test)
		} else {
			parts = append(parts, m.String())
		}
	}
	if n := len(tests) - len(shown); n > 0 {
		parts = append(parts, fmt.Sprintf("and %d more", n))
	}
	return strings.Join(parts, ", ")
}
