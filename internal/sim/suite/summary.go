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
	Real         int `json:"real"`          // the tests that are not simulated, and have passed or failed on real Go
	RealSubtests int `json:"real_subtests"` // of simulated tests
	Repetitions  int `json:"repetitions"`   // the runs on real Go that -for or -count has added
	Skipped      int `json:"skipped"`
	Failed       int `json:"failed"`     // tests and subtests, and packages that have failed outside their tests
	LeftOut      int `json:"left_out"`   // the tests that are not simulated, and have not run on real Go either
	Unfinished   int `json:"unfinished"` // tests, or whole packages, that have no verdict

	Failures     []*Group `json:"failures,omitempty"`
	Known        []*Group `json:"known,omitempty"`
	Absent       []*Group `json:"absent,omitempty"` // known failures that have not occurred
	Stuck        []*Group `json:"stuck,omitempty"`
	NotSimulated []*Group `json:"not_simulated,omitempty"`
	Notes        []*Group `json:"notes,omitempty"`
	Costly       []*Group `json:"costly,omitempty"`
	NotBuilt     []string `json:"not_built,omitempty"` // packages

	Unsupported string `json:"unsupported,omitempty"` // see Package
	Diverged    string `json:"diverged,omitempty"`    // likewise

	// Accepted has the entries that -accept adds to the known failures.
	Accepted []known.Entry `json:"-"`
	// IsInterrupted says that Ctrl-C has ended the run.
	IsInterrupted bool `json:"interrupted,omitempty"`
	// IsReplay says that the user has asked for one seed. That is no pass if no test can be simulated.
	IsReplay bool `json:"-"`
}

// A Group is the tests that fail at one line, have one stuck goroutine, or have met one limit.
type Group struct {
	Text    string   `json:"text"`              // one line
	Details string   `json:"details,omitempty"` // for its first test
	Message string   `json:"message,omitempty"` // the first line of a failure on real Go
	Command string   `json:"command,omitempty"` // likewise
	Patch   string   `json:"patch,omitempty"`   // likewise: the file that makes go test fail
	File    string   `json:"file,omitempty"`    // of a failure, if that is in the package's directory
	Line    int      `json:"line,omitempty"`
	Delay   float64  `json:"delay,omitempty"` // that a failure needs, in seconds
	Tests   []Member `json:"tests"`

	key          string
	isShrunk     bool // see Failure
	isInTest     bool // see Stuck
	isAcceptable bool // it has no Command, but the summary has to say that -accept accepts it
}

// A Member is a test in a Group.
type Member struct {
	Package string `json:"package"`
	Test    string `json:"test,omitempty"`
	Seed    uint64 `json:"seed,omitempty"` // with which it fails
}

// join adds a test to the group that is like another, which is added if there is none. A search shrinks only one failure of each line, so
// that one has to speak for the group.
func join(groups *[]*Group, like Group, m Member) {
	i := slices.IndexFunc(*groups, func(g *Group) bool { return g.key == like.key })
	if i < 0 {
		i, *groups = len(*groups), append(*groups, &like)
	}
	isSameTest := func(other Member) bool { return other.Package == m.Package && other.Test == m.Test }
	if g := (*groups)[i]; like.isShrunk && !g.isShrunk {
		like.Tests = slices.Insert(slices.DeleteFunc(g.Tests, isSameTest), 0, m)
		*g = like
	} else if len(g.Tests) == 0 || !isSameTest(g.Tests[len(g.Tests)-1]) {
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
	s.Unsupported, s.Diverged = cmp.Or(s.Unsupported, p.Unsupported), cmp.Or(s.Diverged, p.Diverged)
	for _, t := range p.Tests {
		s.count(p, t)
	}
	for _, t := range p.withMain() {
		m := Member{Package: p.Path, Test: t.Name}
		for _, stuck := range t.Stuck {
			join(&s.Stuck, Group{Text: stuck.Text, Command: stuck.Replay, key: stuck.Key, isInTest: stuck.IsInTest}, m)
		}
		if t.Cost > 0 && t.Name != "" {
			text := fmt.Sprintf("only %s, since each takes %v of CPU time", plural.Of(t.Seeds, "seed"), t.Cost.Round(100*time.Millisecond))
			s.Costly = append(s.Costly, &Group{Text: text, Tests: []Member{m}})
		}
		if t.Ignored != "" {
			join(&s.Notes, Group{Text: t.Ignored, key: t.Ignored}, m)
		}
		for _, part := range t.Parts {
			s.addPart(p, part)
		}
	}
	for _, entry := range p.Absent {
		s.Absent = append(s.Absent, &Group{Text: entry.Signature, Tests: []Member{{Package: p.Path, Test: entry.Test}}})
	}
	slices.SortStableFunc(s.Failures, func(a, b *Group) int { return cmp.Compare(a.Delay, b.Delay) })
}

func (s *Summary) count(p *Package, t *Test) {
	s.Repetitions += t.Repetitions
	hasRunReal, isSimulated := false, t.isSimulated()
	for _, part := range t.Parts {
		isOnlyReal := part.Decision.Cause != "" && part.Evidence.Real != policy.NotRun
		if isOnlyReal && part.Name == t.Name {
			hasRunReal = true
		} else if isOnlyReal && isSimulated {
			s.RealSubtests++
		}
	}
	switch {
	case t.Verdict == "":
		s.Unfinished++
	case !isSimulated && !hasRunReal:
		s.LeftOut++
	case t.Verdict == transcript.Skip:
		s.Skipped++
	case hasRunReal:
		s.Real++
	default:
		s.Simulated++
		s.Trials += t.Seeds
		if p.IsCached {
			s.Cached++
		}
	}
}

// dependsOnOthers is the note on a test that passes, but not alone.
const dependsOnOthers = "it fails when it runs without the package's other tests"

func (s *Summary) addPart(p *Package, part *Part) {
	m := Member{Package: p.Path, Test: part.Name}
	if cause := part.Decision.Cause; cause != "" && p.Unsupported == "" {
		join(&s.NotSimulated, Group{Text: cause, Details: p.cgoNote() + part.Reason, Command: part.Shows, key: cause}, m)
	}
	if part.Added != nil {
		s.Accepted = append(s.Accepted, *part.Added)
	}
	if part.Decision.LacksSimulation {
		text := lacksSimulation(part)
		join(&s.Failures, Group{Text: text, key: text, isAcceptable: p.Unsupported == ""}, m)
	}
	if part.Decision.DependsOnOthers {
		join(&s.Notes, Group{Text: dependsOnOthers}, m)
	}
	if part.Decision.LacksSimulation || slices.ContainsFunc(part.Failures, (*Failure).isShown) {
		s.Failed++
	}
	for _, f := range part.Failures {
		if m.Seed = f.Entry.Seed; f.trial != nil && f.trial.isAimed {
			m.Seed = 0
		} else if f.trial != nil {
			m.Seed = f.trial.shownSeed()
		}
		if f.IsAdded {
			s.Accepted = append(s.Accepted, f.Entry)
		}
		isListed := f.IsReal && slices.ContainsFunc(part.Failures, func(other *Failure) bool { return !other.IsReal && other.Entry.Signature == f.Entry.Signature })
		if f.isKnown() && !isListed {
			join(&s.Known, groupOf(p, f), m)
		} else if f.isShown() {
			join(&s.Failures, groupOf(p, f), m)
		}
	}
}

// cgoNote returns a line if the simulated tests have been built without cgo, and go test uses it. That is the likeliest reason for
// whatever else keeps them from being simulated.
func (p *Package) cgoNote() string {
	if p.built == nil || p.built.CgoPackage == "" || p.built.Err != nil {
		return ""
	}
	return "the simulated build has no cgo, which " + p.built.CgoPackage + " uses\n"
}

// leadingPlace matches the file and the line with which most failures begin.
var leadingPlace = lazy.Regexp(`^([^:]+\.go):(\d+):`)

func groupOf(p *Package, f *Failure) Group {
	if f.IsReal && f.isKnown() {
		return Group{Text: excerpt.FirstLine(f.Text), key: f.Entry.Signature + excerpt.FirstLine(f.Text)}
	}
	g := Group{Text: excerpt.FirstLine(f.Report.Problem), Details: f.Report.String(), Command: f.Replay(), Delay: f.Delay.Seconds(), key: p.Path + " " + f.Test}
	g.Patch, g.isShrunk = f.Patch, f.isShrunk
	if f.isPlainReal() {
		g = Group{Text: strings.Join(slices.Concat([]string{f.Report.Headline}, f.Report.Causes, f.Report.Notes), "; "), Message: excerpt.FirstLine(f.Text)}
	}
	if m := leadingPlace().FindStringSubmatch(cmp.Or(g.Message, g.Text)); m != nil {
		g.key = p.Path + m[0]
		if info, err := os.Stat(filepath.Join(p.Dir, m[1])); err == nil && !info.IsDir() {
			g.File = filepath.Join(p.Dir, m[1])
			g.Line, _ = strconv.Atoi(m[2])
		}
	}
	if f.isPlainReal() {
		g.key = g.Text + cmp.Or(g.key, g.Message)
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
	if s.Unsupported != "" {
		add(nothingSimulated + s.Unsupported)
	}
	for _, g := range s.NotSimulated {
		add("not simulated: "+g.Text+":", "  "+g.Names(), firstLines(g.Details), item("see", g.Command))
	}
	for _, g := range s.Notes {
		add("note: "+g.Text+":", "  "+g.Names())
	}
	add(listed("costly tests have had fewer seeds; -for gives them more:", s.Costly)...)
	for _, inTests := range []bool{true, false} { // those that users can meet matter more
		for _, g := range s.Stuck {
			if g.isInTest == inTests {
				add(g.stuckLines()...)
			}
		}
	}
	if len(s.Stuck) > 0 {
		add("to see how a goroutine got stuck, add -leaks to its replay")
	}
	add(listed("known failures:", s.Known)...)
	add(listed("known failures that no longer occur; once they are fixed, delete their entries:", s.Absent)...)
	for _, g := range s.Failures {
		add(g.lines()...)
	}
	if slices.ContainsFunc(s.Failures, func(g *Group) bool { return g.Command != "" || g.isAcceptable }) {
		add("to accept a failure for now, add -known=FILE -accept to a command that shows it; to switch a variation off, use -without")
	}
	if s.Simulated+s.Real == 0 {
		more = ""
	}
	if s.IsPass() {
		pass := result.Pass(s.Work(), more)
		if s.Diverged != "" {
			pass.Notes = []string{s.Diverged}
		}
		add(pass.String())
	} else {
		add(s.Headline() + ": " + s.Work())
	}
	return inert.Text(strings.Join(paragraphs, "\n\n"))
}

// lines words a group of failures.
func (g *Group) lines() []string {
	if g.Details == "" {
		return []string{g.Names() + ": " + g.Text}
	}
	lines := []string{g.Tests[0].String() + ": " + g.Details}
	if len(g.Tests) > 1 {
		lines = append(lines, "the same line fails "+names(g.Tests[1:]))
	}
	return lines
}

// stuckLines words a group of stuck goroutines. Its text is that of the first test, since the others may start theirs elsewhere.
func (g *Group) stuckLines() []string {
	lines := []string{g.Text, "  in " + g.Tests[0].String()}
	if len(g.Tests) > 1 {
		lines = append(lines, "  and at the same line in "+names(g.Tests[1:]))
	}
	return append(lines, item(result.Replay, g.Command))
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
	hasTests := s.Simulated+s.Real+s.Skipped > 0 || s.LeftOut > 0 && !s.IsReplay
	return s.Failed == 0 && s.Unfinished == 0 && s.NotBuilt == nil && hasTests
}

// Conclusion returns the verdict and the counts, in one line.
func (s *Summary) Conclusion() string {
	parts := []string{s.Headline() + ": " + s.Work()}
	if s.IsPass() {
		parts = []string{result.Pass(s.Work(), "").Headline}
	}
	if s.Unsupported != "" {
		parts = append(parts, nothingSimulated+s.Unsupported)
	}
	if s.Diverged != "" {
		parts = append(parts, s.Diverged)
	}
	return strings.Join(parts, "; ")
}

const nothingSimulated = "nothing is simulated, so only go test has run: "

// Headline says why a run is not a pass.
func (s *Summary) Headline() string {
	switch {
	case s.NotBuilt != nil:
		return plural.Of(len(s.NotBuilt), "package") + " did not build"
	case s.Failed > 0:
		return "found a failure in " + plural.Of(s.Failed, "test")
	case s.Unfinished+s.LeftOut > 0:
		return "not all tests have run"
	}
	return "no test matches"
}

// Work returns the counts: "12 tests simulated in 48 trials, 1 only on real Go".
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
	add(s.Real, "only on real Go")
	if s.RealSubtests > 0 {
		text += ", " + plural.Of(s.RealSubtests, "subtest") + " only on real Go"
	}
	if s.Repetitions > 0 {
		text += ", " + plural.Of(s.Repetitions, "repetition") + " on real Go"
	}
	add(s.Skipped, "skipped")
	add(s.LeftOut, "not run")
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
