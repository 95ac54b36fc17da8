package crash

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/sweep/crash/verifier"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
)

// A failure is a state on which verify has failed.
type failure struct {
	*probe
	verifier.Result
}

// A cause is equal for failures that probably show the same bug.
type cause struct {
	symptom      string
	needsNoError bool // they follow an injected error, but a crash alone has the same effect
}

// A group collects the failures with one cause.
type group struct {
	cause
	example failure // the worst
	states  int
	crashes map[place]bool
}

// A place is a crash of one run of fill.
type place struct {
	take *take
	crashstate.Crash
}

type groups struct {
	byCause map[cause]*group
	states  int
}

// add files a failure. If it does not need its injected error, withoutError is the failure to show instead.
func (all *groups) add(symptom string, f failure, withoutError *failure) {
	c := cause{symptom, withoutError != nil}
	example := *cmp.Or(withoutError, &f)
	if all.byCause == nil {
		all.byCause = make(map[cause]*group)
	}
	g := all.byCause[c]
	if g == nil {
		g = &group{cause: c, example: example, crashes: make(map[place]bool)}
		all.byCause[c] = g
	}
	if worstFirst(example.probe, g.example.probe) < 0 {
		g.example = example
	}
	all.states++
	g.states++
	for _, c := range f.crashes() {
		g.crashes[place{f.first().take, c}] = true
	}
}

func (all *groups) sorted() []*group {
	return slices.SortedFunc(maps.Values(all.byCause), func(a, b *group) int { return worstFirst(a.example.probe, b.example.probe) })
}

func (all *groups) has(symptom string) bool {
	return all.byCause[cause{symptom, false}] != nil || all.byCause[cause{symptom, true}] != nil
}

// worstFirst orders probes that have failed: the intact directory, then those with acknowledged writes at stake, then the rest.
// Among equals, the simplest comes first.
func worstFirst(a, b *probe) int {
	return cmp.Or(
		trueFirst(a.rank == 0, b.rank == 0),
		trueFirst(a.first().state.Acks > 0, b.first().state.Acks > 0),
		trueFirst(len(a.acked()) > 0, len(b.acked()) > 0), // verify has acknowledged them
		trueFirst(!a.followsError(), !b.followsError()),
		trueFirst(a == a.first(), b == b.first()),
		cmp.Compare(a.rank, b.rank))
}

func trueFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return -1
	}
	return 1
}

// groupsOf returns the failures that have an excuse, or with nil those that have none.
func (s *sweep) groupsOf(because *excuse.Excuse) *groups {
	if because == nil {
		return &s.groups
	}
	if s.excused[because] == nil {
		s.excused[because] = new(groups)
	}
	return s.excused[because]
}

var (
	quoted   = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"(\\.|[^"\\])*"|\[[^][]*\]`) })
	repeated = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`_(\W+_)+`) })
	word     = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[^\s,:;=(){}']+`) })
)

// symptomOf returns the text by which a failure is grouped.
func (s *sweep) symptomOf(f failure) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return cmp.Or(f.Broken, s.normalize(f.Symptom, f.take.keys...))
}

// normalize removes from a symptom what differs between states with the same bug: paths, numbers, keys, quotations and lists.
// Only the first of several joined errors counts. more has keys that fill may not have acknowledged.
func (s *sweep) normalize(symptom string, more ...string) string {
	if s.isKey == nil {
		s.isKey = make(map[string]bool)
		for _, key := range s.filled.keys {
			for _, w := range word().FindAllString(key, -1) {
				s.isKey[w] = true
			}
		}
	}
	line, _, _ := strings.Cut(strings.ReplaceAll(symptom, s.node.Identity.Dir, "/"), "\n")
	line = word().ReplaceAllStringFunc(quoted().ReplaceAllString(line, "_"), func(w string) string {
		if s.isKey[w] || slices.Contains(more, w) || strings.ContainsFunc(w, func(r rune) bool { return r == '/' || unicode.IsDigit(r) }) {
			return "_"
		}
		return w
	})
	return repeated().ReplaceAllString(line, "_")
}

// Limits on how much of the failures is shown.
const (
	maxGroups     = 10
	maxOperations = 8
)

// reportExcused logs the failures that have an excuse.
func (s *sweep) reportExcused() {
	s.t.Helper()
	// No data is at stake at creation, and bbolt documents that it cannot open such a state. Otherwise every store built on bbolt
	// would fail the test.
	if all := s.onlyExcused(excuse.TornAtCreation); all != nil {
		capture.Notef(s.t, "%s\nThis does not fail the test: the write was torn while the store was being created, before its first sync and Ack.", s.headline(all[0]))
	}
	if all := s.onlyExcused(excuse.ErrorAtCreation); all != nil {
		capture.Notef(s.t, "%s\nThis does not fail the test: the error hit a new store, and nothing had been acknowledged yet.", s.headline(all[0]))
	}
	// ext4 cannot leave these states, and if there is a real failure they would only repeat it.
	for _, reliance := range []struct {
		because *excuse.Excuse
		on      string
	}{
		{excuse.UnrelatedSync, "an unrelated sync: it survives only because the journal of ext4 persists directory changes in order"},
		{excuse.UnsyncedName, "ext4 to persist the name of a file when the file is synced"},
	} {
		if all := s.groupsOf(reliance.because).sorted(); all != nil && s.groups.states == 0 {
			capture.Notef(s.t, "explore: the store relies on %s, which POSIX does not guarantee. Sync the directory after each change listed as undone below. This does not fail the test.\n%s\n%s",
				reliance.on, strings.TrimPrefix(s.headline(all[0]), "explore: "), strings.TrimSpace(s.describe(all[0])))
			break
		}
	}
	for i, g := range s.onlyExcused(excuse.SubsectorTear) {
		s.requireSubsector(g.example.probe, s.gist(g.example))
		if i < maxGroups {
			capture.Notef(s.t, "%s\n%s", s.headline(g), strings.TrimSpace(s.describe(g)))
		}
	}
}

// onlyExcused returns the groups of an excuse whose symptoms do not also fail the test.
func (s *sweep) onlyExcused(because *excuse.Excuse) []*group {
	excused := s.groupsOf(because)
	maps.DeleteFunc(excused.byCause, func(c cause, _ *group) bool { return s.groups.has(c.symptom) })
	return excused.sorted()
}

// report fails the test for each symptom.
func (s *sweep) report() {
	s.t.Helper()
	s.reportExcused()
	all := s.groups.sorted()
	for i, g := range all {
		if i == maxGroups {
			var rest []string
			for _, g := range all[i:] {
				rest = append(rest, s.headline(g))
			}
			s.fail(g.example.Result, excerpt.Lines(strings.Join(rest, "\n"), ""))
			break
		}
		s.fail(g.example.Result, s.explain(g).String())
	}
}

// fail fails the test for a result of verify.
func (s *sweep) fail(r verifier.Result, text string) {
	s.t.Helper()
	symptom := s.normalize(finding.Gist(strings.ReplaceAll(r.Symptom, s.node.Identity.Dir, "/")))
	f := finding.Finding{Kind: finding.Assertion, Identity: finding.Crash("a crash state failed", symptom+"\n"+r.Detail)}
	if r.Broken != "" {
		f = finding.New(finding.Violation, "assertion: "+r.Broken)
	}
	capture.Errorf(s.t, "%v", f.Text(text))
}

// headline has a fixed form, which docs/reference/crashes.md gives.
func (s *sweep) headline(g *group) string {
	points := make(map[place]bool)
	var byModel [crashstate.Models]int
	for c := range g.crashes {
		points[place{c.take, crashstate.Crash{Point: c.Point}}] = true
		byModel[c.Model]++
	}
	var models []string
	for m, n := range byModel {
		if n > 0 {
			models = append(models, fmt.Sprintf("%v %d", crashstate.Model(m), n))
		}
	}
	where := ""
	if g.example.rank == 0 {
		where = "even without a crash, and "
	}
	return fmt.Sprintf("explore: %s fails %son %s at %d of %d crash points (%s): %s", s.name(), where,
		plural.Of(g.states, "state"), len(points), s.points, strings.Join(models, ", "), s.gist(g.example))
}

// gist returns the first line of a failure. A long one loses the node's directory, which would crowd out the cause.
func (s *sweep) gist(f failure) string {
	line, _, _ := strings.Cut(f.Symptom, "\n")
	if len(line) > excerpt.MaxWidth {
		line = strings.ReplaceAll(line, s.node.Identity.Dir+"/", "")
	}
	return excerpt.FirstLine(line)
}

// describe says where the crash of a group's example was, and what it has lost.
func (s *sweep) describe(g *group) string {
	f := g.example
	var b strings.Builder
	if f.rank == 0 {
		b.WriteString("It fails on the directory as fill left it, with nothing lost. Either verify is wrong, or acknowledged writes never left the process.\n")
	}
	if g.needsNoError {
		b.WriteString("It fails in this way without any disk error. Fix that first: it can hide failures that disk errors cause.\n")
	}
	first := f.first()
	fmt.Fprintf(&b, "for example at point %d, after %s, %s", first.state.Point, plural.Of(first.state.Acks, "Ack"), first.story())
	if first != f.probe {
		fmt.Fprintf(&b, "%s passes on that state, but not after a second crash while it runs, %s", s.name(), f.story())
		b.WriteString("if these writes come from verify itself, not from the store's recovery, verify has to accept any prefix of them\n")
	}
	if text := details(f.Result); text != "" {
		fmt.Fprintln(&b, text)
	}
	return b.String()
}

// story has the probe's model, the operations around its crash, and its losses.
func (p *probe) story() string {
	var b strings.Builder
	fmt.Fprintf(&b, "in model %v: %s\n", p.state.Model, p.state.Model.Explain())
	if injected, _ := p.take.Failure(); injected != "" {
		fmt.Fprintf(&b, "the error was at %s\n", injected)
	}
	before, next := p.take.Around(p.state, maxOperations, p.take.keys)
	for _, line := range before {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	b.WriteString("  ----  crash\n")
	if next != "" {
		fmt.Fprintf(&b, "  %s\n", next)
	}
	if lost := p.take.Lost(p.state); len(lost.Files)+len(lost.Names) > 0 {
		fmt.Fprint(&b, lost)
	} else { // "nothing was lost" would read as a verdict on the store's data
		b.WriteString("the files hold all that was written")
	}
	if tear := p.take.Tear(p.state); tear != "" {
		b.WriteString(": " + tear)
	}
	if p.take.Late(p.state) {
		b.WriteString("; stores to mapped pages that were not yet written back are missing")
	}
	return b.String() + "\n"
}

// explain returns the result of a group, and keeps the directory of its example.
func (s *sweep) explain(g *group) result.Text {
	f := g.example
	story := s.describe(g)
	if err := nettrace.Available(); err != nil && f.state.Model != crashstate.Kill {
		story += fmt.Sprintf("if the store relies on sync(2) or syncfs(2), it may be correct: dist cannot see those calls here: %v\n", err)
	}
	if s.followsRestart(f.probe) {
		story += "the restarted process trusts pages that the failed sync never wrote: write the end of the log again when the store opens, " +
			`or pass explore.Without("restart") if the machine is rebooted after a disk error` + "\n"
	}
	text := result.Text{Headline: s.headline(g), Causes: []string{strings.TrimSuffix(story, "\n")}}
	command := scope.Identify(s.t).Command()
	if kept, err := s.keep(f, story); err != nil {
		text.Notes = []string{"the directory was not kept, so the replay runs the whole sweep: " + err.Error()}
		command = command.With("DIST_SEED", fmt.Sprint(s.seed))
	} else {
		text.Next = []result.Item{{Label: "kept", Text: stateIn(kept)}}
		command = command.With(envCrash, kept)
	}
	text.Next = append(text.Next, result.Item{Label: result.Replay, Text: command.String()})
	return text
}

// details returns the text of a result beyond the first line of its symptom.
func details(r verifier.Result) string {
	_, more, _ := strings.Cut(r.Symptom, "\n")
	return excerpt.Lines(strings.TrimSpace(more+"\n"+r.Detail), "  | ")
}
