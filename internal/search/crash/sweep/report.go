package sweep

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/distkit/dist/internal/disk/crash"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/crash/verifier"
	"github.com/distkit/dist/internal/session/capture"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/sys/nettrace"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/shellword"
)

// A failure is a state on which verify has failed.
type failure struct {
	index int // among the states: 0 is the intact directory, and simple models come first
	state crash.State
	verifier.Result
}

// A group collects the failures with one symptom.
type group struct {
	example failure // the failure with the lowest index
	states  int
	crashes map[crash.Crash]bool
}

type groups struct {
	bySymptom map[string]*group
	states    int
}

func (all *groups) add(symptom string, f failure) {
	g := all.bySymptom[symptom]
	if g == nil {
		if g = (&group{example: f, crashes: make(map[crash.Crash]bool)}); all.bySymptom == nil {
			all.bySymptom = make(map[string]*group)
		}
		all.bySymptom[symptom] = g
	}
	if f.index < g.example.index {
		g.example = f
	}
	all.states++
	g.states++
	for _, c := range f.state.Crashes {
		g.crashes[c] = true
	}
}

var (
	quoted   = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`"(\\.|[^"\\])*"|\[[^][]*\]`) })
	repeated = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`_(\W+_)+`) })
	word     = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[^\s,:;=(){}']+`) })
)

// normalize removes from a symptom what differs between states with the same bug: paths, numbers, keys, quotations and lists.
// Only the first of several joined errors counts.
func (s *sweep) normalize(symptom string) string {
	if s.isKey == nil {
		s.isKey = make(map[string]bool)
		for _, key := range s.keys {
			for _, w := range word().FindAllString(key, -1) {
				s.isKey[w] = true
			}
		}
	}
	line, _, _ := strings.Cut(strings.ReplaceAll(symptom, s.node.Identity.Dir, "/"), "\n")
	line = word().ReplaceAllStringFunc(quoted().ReplaceAllString(line, "_"), func(w string) string {
		if s.isKey[w] || strings.ContainsFunc(w, func(r rune) bool { return r == '/' || unicode.IsDigit(r) }) {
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

// report fails the test for each symptom, and returns the number of failed states.
func (s *sweep) report() int {
	s.t.Helper()
	// No data is at stake in a state torn at creation, and bbolt documents that it cannot open one. Otherwise every store built
	// on bbolt would fail the test.
	for _, g := range s.creation.bySymptom {
		capture.Notef(s.t, "%s\nThis does not fail the test: the write was torn while the store was being created, before its first sync and Ack.", s.headline(g))
	}
	// ext4 cannot leave these states, and if there is a real failure they would only repeat it.
	if g := s.unrelated.bySymptom[""]; g != nil && s.groups.states == 0 {
		capture.Notef(s.t, "explore: the store relies on an unrelated sync: it survives only because the journal of ext4 persists directory changes in order, which POSIX does not guarantee. "+
			"Sync the directory after each change listed as undone below. This does not fail the test.\n%s\n%s", strings.TrimPrefix(s.headline(g), "explore: "), strings.TrimSpace(s.describe(g.example)))
	}
	all := slices.SortedFunc(maps.Values(s.groups.bySymptom), func(a, b *group) int { return cmp.Compare(a.example.index, b.example.index) })
	for i, g := range all {
		if i == maxGroups {
			var rest []string
			for _, g := range all[i:] {
				rest = append(rest, s.headline(g))
			}
			s.fail(g.example.Result, excerpt.Lines(strings.Join(rest, "\n"), ""))
			break
		}
		s.fail(g.example.Result, s.headline(g)+"\n"+s.explain(g.example))
	}
	return s.groups.states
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
	points := make(map[int]bool)
	var byModel [crash.Models]int
	for c := range g.crashes {
		points[c.Point] = true
		byModel[c.Model]++
	}
	var models []string
	for m, n := range byModel {
		if n > 0 {
			models = append(models, fmt.Sprintf("%v %d", crash.Model(m), n))
		}
	}
	where := ""
	if g.example.index == 0 {
		where = "even without a crash, and "
	}
	symptom, _, _ := strings.Cut(g.example.Symptom, "\n")
	return fmt.Sprintf("explore: %s fails %son %s at %d of %d crash points (%s): %s", s.name(), where,
		plural.Of(g.states, "state"), len(points), s.timeline.Points(), strings.Join(models, ", "), excerpt.Lines(symptom, ""))
}

// describe says where a crash was, and what it has lost.
func (s *sweep) describe(f failure) string {
	var b strings.Builder
	if f.index == 0 {
		b.WriteString("It fails on the directory as fill left it, with nothing lost. Either verify is wrong, or acknowledged writes never left the process.\n")
	}
	fmt.Fprintf(&b, "for example at point %d, after %s, in model %v: %s\n", f.state.Point, plural.Of(f.state.Acks, "Ack"), f.state.Model, f.state.Model.Explain())
	before, next := s.timeline.Around(f.state, maxOperations, s.keys)
	for _, line := range before {
		fmt.Fprintf(&b, "  %s\n", line)
	}
	b.WriteString("  ----  crash\n")
	if next != "" {
		fmt.Fprintf(&b, "  %s\n", next)
	}
	if fmt.Fprint(&b, s.timeline.Lost(f.state)); s.timeline.Late(f.state) {
		b.WriteString("; stores to mapped pages that were not yet written back are missing")
	}
	b.WriteString("\n")
	if text := details(f.Result); text != "" {
		fmt.Fprintln(&b, text)
	}
	return b.String()
}

// explain describes a failure, and keeps its directory.
func (s *sweep) explain(f failure) string {
	var b strings.Builder
	b.WriteString(s.describe(f))
	if err := nettrace.Available(); err != nil && f.state.Model != crash.Kill {
		fmt.Fprintf(&b, "if the store relies on sync(2) or syncfs(2), it may be correct: dist cannot see those calls here: %v\n", err)
	}
	if kept, err := s.keep(f, b.String()); err != nil {
		fmt.Fprintf(&b, "the directory was not kept: %v\nrun the sweep again: DIST_SEED=%d %s", err, s.seed, scope.Identify(s.t).Command())
	} else {
		fmt.Fprintf(&b, "kept: %s\nverify it again: %s=%s %s", stateIn(kept), envCrash, shellword.Quote(kept), scope.Identify(s.t).Command())
	}
	return b.String()
}

// details returns the text of a result beyond the first line of its symptom.
func details(r verifier.Result) string {
	_, more, _ := strings.Cut(r.Symptom, "\n")
	return excerpt.Lines(strings.TrimSpace(more+"\n"+r.Detail), "  | ")
}
