package sweep

import (
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/search/exchange"
	"github.com/distkit/dist/internal/session/capture"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
)

// results are what a sweep has found so far.
type results struct {
	hit, missed []target
	hung        []target       // targets whose first call timed out
	vanished    *exchange.Turn // the first turn that was missed although it should have occurred; nil if there is none
	failures    []*run
	excused     []error          // exits
	elsewhere   []netip.AddrPort // see fault.Proxy.Untapped
	stopped     string           // why the sweep stopped with targets left; "" if it did not
}

// How much is shown.
const (
	maxGroups = 5
	maxCalls  = 4
	maxTable  = 30 // turns; beyond that, only those near a failure
)

// showProgress reports how far the sweep is, until stop is called.
func (s *sweep) showProgress() (stop func()) {
	s.progress.Store(new("recording the request"))
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		capture.Progress(s.t, progressEvery, done, func() string { return "explore: " + s.t.Name() + ": " + *s.progress.Load() })
	})
	return func() {
		close(done)
		wg.Wait()
	}
}

var zero = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(^|[ =])0($|[ ,;])`) })

// symptom returns a key that is equal for failures with the same cause. It ignores numbers, except that it distinguishes zero
// from other numbers: "none" is a different failure from "too many".
func (r *run) symptom() string {
	if p, ok := errors.AsType[*handlerPanic](r.failure); ok {
		return p.symptom()
	}
	return finding.Gist(zero().ReplaceAllString(r.ownWords(r.failure), " zero "))
}

// report fails the test once for each symptom, and logs the summary.
func (s *sweep) report(targets int) {
	s.t.Helper()
	var symptoms []string
	groups := make(map[string][]*run)
	for _, r := range s.failures {
		symptom := r.symptom()
		if groups[symptom] == nil {
			symptoms = append(symptoms, symptom)
		}
		groups[symptom] = append(groups[symptom], r)
	}
	for i, symptom := range symptoms {
		example := groups[symptom][0]
		text := s.headline(example)
		if i < maxGroups {
			text += "\n" + s.table(groups[symptom]) + example.describe()
			s.draw(example)
		}
		text += "\nreplay: " + s.replayCommand(example.target)
		capture.Errorf(s.t, "%v", finding.New(finding.Violation, "a broken exchange: "+symptom).Text(text))
	}
	capture.Notef(s.t, "%s", s.summary(targets))
}

func (s *sweep) numberOf(t *exchange.Turn) int { return slices.Index(s.script.Turns, t) + 1 }

func (s *sweep) headline(r *run) string {
	return fmt.Sprintf("explore: exchange %d (%s) fails if %s:\n%s",
		s.numberOf(r.turn), s.glossary.Label(r.turn.Exchange), r.way.Explain(), excerpt.Lines(r.failure.Error(), "  "))
}

// table lists the turns. It marks the turn of the first failure, and says in which ways each turn has failed.
func (s *sweep) table(failures []*run) string {
	var b strings.Builder
	var failed []target
	for _, r := range failures {
		failed = append(failed, r.target)
	}
	neverHit := slices.DeleteFunc(slices.Clone(s.missed), func(t target) bool { return slices.Contains(s.hit, t) })
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for i, t := range s.script.Turns {
		fails, mark := waysOf(t, "fails: ", failed), " "
		if failures != nil {
			distance := i + 1 - s.numberOf(failures[0].turn)
			if distance == 0 {
				mark = ">"
			}
			if fails == "" && len(s.script.Turns) > maxTable && max(distance, -distance) > maxTable/3 {
				continue
			}
		}
		remarks := []string{fails, waysOf(t, "hangs: ", s.hung), waysOf(t, "not hit: ", neverHit)}
		if !t.Regular {
			remarks = append(remarks, "in some runs")
		}
		if t.Trails > 0 {
			remarks = append(remarks, "after request returned")
		}
		remarks = slices.DeleteFunc(remarks, func(r string) bool { return r == "" })
		fmt.Fprintf(w, "%s %2d\t%s → %s\t%s\t%s\n", mark, i+1, s.nameOf(t.Link.From), s.nameOf(t.Link.To), s.glossary.Label(t.Exchange), strings.Join(remarks, "; "))
	}
	w.Flush()
	var lines []string
	for line := range strings.Lines(b.String()) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return strings.Join(lines, "\n")
}

// waysOf lists the ways of a turn among some targets; "" if it has none.
func waysOf(turn *exchange.Turn, prefix string, targets []target) string {
	var ways []string
	for _, way := range exchange.Ways {
		if slices.Contains(targets, target{turn, way}) {
			ways = append(ways, string(way))
		}
	}
	if ways == nil {
		return ""
	}
	return prefix + strings.Join(ways, ", ")
}

// describe returns lines about the calls of a failed run, and about what else may explain it.
func (r *run) describe() string {
	var b strings.Builder
	for i, c := range r.calls {
		if i < maxCalls-1 || c == r.last() {
			fmt.Fprintf(&b, "\ncall %d to %s: %s", i+1, c.node.Name(), c.outcome())
		}
	}
	s := r.s
	_, stuck := errors.AsType[*stuckError](r.failure)
	switch {
	case r.restarted && (stuck || r.lasting) && s.Started == nil && !slices.Contains(s.faults.Servers(), s.first().Name()):
		b.WriteString("\nnote:   nothing starts the service again after a restart: run it with Serve, or pass explore.Started")
	case r.lasting:
		b.WriteString("\nnote:   if the replay passes, the damage has built up over several faults, as when each leaks a connection")
	case stuck:
		b.WriteString("\nnote:   if the service needs longer, pass explore.Lease; if it may refuse the retry, explore.AllowErrors")
	case r.turn.Trails > 0:
		b.WriteString("\nnote:   request had returned by then: if the service finishes its work later, wait for that")
	}
	return b.String()
}

func (c *call) outcome() string {
	if c.err == nil {
		return "ok"
	}
	return excerpt.FirstLine(c.err.Error())
}

func (s *sweep) summary(targets int) string {
	var b strings.Builder
	fmt.Fprintf(&b, "explore: %s, %s in %v, %d failed", plural.Of(len(s.script.Turns), "exchange"), plural.Of(len(s.hit), "broken run"),
		time.Since(s.began).Round(10*time.Millisecond), len(s.failures))
	if left := targets - len(s.hit) - len(s.missed); left > 0 && s.stopped != "" {
		fmt.Fprintf(&b, "; %d not tried: %s", left, s.stopped)
	}
	if s.failures == nil {
		b.WriteString("\n" + s.table(nil))
	}
	if s.excused != nil {
		fmt.Fprintf(&b, "\nnote:   %s, such as: %s", excuse.Deprived.Line(len(s.excused)), excerpt.FirstLine(s.excused[0].Error()))
	}
	return b.String()
}

// owed returns what the sweep had to exercise, beyond what lackOfEvidence requires.
func (s *sweep) owed() owed.List {
	return owed.List{
		owed.Server.Item("", s.elsewhere == nil, s.untapped()),
		owed.Encrypted.Item("", !s.script.Blurred, "some encrypted exchanges look like polls or pings, and were left out"),
		owed.ID.Item("", !s.script.LacksID(), "no exchange has the id: unless each run makes a new request, only the path of a duplicate was tested"),
	}
}

func (s *sweep) untapped() string {
	return fmt.Sprintf("the group also dials %v, which is not a node, so those exchanges cannot be broken", s.elsewhere)
}

func (s *sweep) untappedLine() string {
	if s.elsewhere == nil {
		return ""
	}
	return "\nnote:   " + s.untapped()
}

// lackOfEvidence returns an error if a sweep without failures has tested too little to count as a pass.
func (s *sweep) lackOfEvidence() error {
	if s.failures != nil {
		return nil
	}
	unknown := finding.Finding{Kind: finding.Unknown}
	if err := scope.CheckLogs(); err != nil {
		return unknown.Mark(err)
	}
	if t := s.vanished; t != nil {
		return unknown.Mark(fmt.Errorf("not checked: exchange %d (%s) was recorded, and then missing from %d runs: the request has to do the same for each new id; if a node only backs off, pass explore.Lease",
			s.numberOf(t), s.glossary.Label(t.Exchange), regularTries))
	}
	if s.hit == nil {
		return unknown.Mark(errors.New("not checked: no exchange was broken in the ways that were asked for"))
	}
	return nil
}
