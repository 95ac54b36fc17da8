package exchange

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
)

// results are what a sweep has found so far.
type results struct {
	tried        int // targets
	hit, missed  []target
	hung         []target   // targets whose first or last call timed out
	vanished     *tap.Turn  // the first turn that was missed although it should have occurred; nil if there is none
	unsettled    *unsettled // nil if there is none
	takeovers    []takeover
	neverRetried []*tap.Turn // the service has taken their first refusal for final
	standbys     []string    // the nodes that cannot serve alone
	unproven     string      // why no node can be made to serve alone; "" if nothing is known to prevent that
	failures     []*run
	excused      []error // exits
	unseen       Unseen
	reported     []string // the messages of the failures
	stopped      string   // why the sweep stopped with targets left; "" if it did not

	// These are about the recordings.
	bypassed      []string // the addresses of the unseen servers that the request may use
	uncommitted   []tap.Write
	missesRows    bool          // see tap.MissesRows
	repeatsItself bool          // see tap.RepeatsItself
	late          *tap.Exchange // has the id of an earlier rehearsal; nil if that is not usual
}

// An unsettled is an acknowledgment whose loss had no consequence in time.
type unsettled struct {
	turn  *tap.Turn
	cause evidence.Cause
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
		capture.Progress(s.t, progressEvery, done, func() string {
			return "explore: " + s.t.Name() + ": " + *s.progress.Load()
		})
	})
	return func() {
		close(done)
		wg.Wait()
	}
}

// announce lists what the sweep is going to do, with -v.
func (s *sweep) announce(agenda string) {
	s.t.Helper()
	if testing.Verbose() {
		capture.Notef(s.t, "explore: %s: %s", s.t.Name(), agenda)
	}
}

var zero = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`(^|[ =])0($|[ ,;])`) })

// symptom returns a key that is equal for failures with the same cause. It ignores numbers, except that it distinguishes zero
// from other numbers: "none" is a different failure from "too many".
func (r *run) symptom() string {
	if p, ok := errors.AsType[Symptomatic](r.failure); ok {
		return p.Symptom()
	}
	return finding.Gist(zero().ReplaceAllString(r.ownWords(r.failure), " zero "))
}

// bySymptom groups the failed runs, and keeps their order.
func (s *sweep) bySymptom() (groups [][]*run) {
	places := make(map[string]int)
	for _, r := range s.failures {
		symptom := r.symptom()
		if _, ok := places[symptom]; !ok {
			places[symptom] = len(groups)
			groups = append(groups, nil)
		}
		groups[places[symptom]] = append(groups[places[symptom]], r)
	}
	return groups
}

// report logs the summary, and fails the test once for each symptom.
func (s *sweep) report(targets int) {
	s.t.Helper()
	capture.Notef(s.t, "%s", s.summary(targets))
	for i, group := range s.bySymptom() {
		r := group[0]
		text := result.Text{Headline: fmt.Sprintf("exchange %d (%s) fails if %s", s.numberOf(r.turn), r.label(), r.way.Explain())}
		if i < maxGroups {
			text.Causes, text.Notes = append([]string{s.table(group)}, r.callLines()...), r.hints()
			s.draw(r)
		}
		s.fail(r, "a broken exchange", text, s.replayCommand(string(r.way), s.script.Key(r.turn)))
	}
}

// fail completes the result of a failed run, and fails the test with it. what begins the failure's signature.
func (s *sweep) fail(r *run, what string, text result.Text, replay string) {
	s.t.Helper()
	if h := tenant.Current.Inherited(scope.Of(s.t)); h != nil {
		h.FailedInSweep.Store(true)
	}
	text.Problem = r.failure.Error()
	message := "explore: " + s.Conceal(text.String()) + "\n" + result.Item{Label: result.Replay, Text: replay}.String()
	s.reported = append(s.reported, message)
	capture.Errorf(s.t, "%v", finding.New(finding.Violation, what+": "+r.symptom()).Text(message))
}

// settle gives its verdict to a sweep that has ended without an error, unless that has reported a failure.
func (s *sweep) settle(chosen selection, items evidence.List, work, more string) {
	s.t.Helper()
	items = append(items, evidence.Verify.Item("check", !s.CheckIsStub, evidence.Always, "it only returns nil"))
	if s.failures != nil || account.Settle(s.t, items...) != evidence.Pass {
		return
	}
	if chosen.isReplay() || chosen.order != nil {
		work, more = "the run that "+envExchange+" selects has passed", scope.Identify(s.t).Command().String()
	}
	capture.Notef(s.t, "explore: %v", result.Pass(work, more))
}

func (s *sweep) numberOf(t *tap.Turn) int { return slices.Index(s.script.Turns, t) + 1 }

// mention names a turn in a sentence.
func (s *sweep) mention(t *tap.Turn) string {
	return fmt.Sprintf("exchange %d (%s)", s.numberOf(t), t.Label())
}

// label returns that of the broken exchange, which may know a statement that was prepared too long before the recordings.
func (r *run) label() string {
	if r.turn.IsUnnamed() {
		return r.caught.Label()
	}
	return r.turn.Label()
}

// table lists the turns. It marks the turn of the first failure, and says in which ways each turn has failed.
func (s *sweep) table(failures []*run) string {
	var b strings.Builder
	var failed []target
	for _, r := range failures {
		failed = append(failed, r.target)
	}
	neverHit := slices.DeleteFunc(slices.Clone(s.missed), func(t target) bool { return slices.Contains(s.hit, t) })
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
		if s.leavesOut(t.Exchange) {
			remarks = append(remarks, "left out")
		}
		if !t.Regular {
			remarks = append(remarks, "in some runs")
		}
		if t.Trails > 0 {
			remarks = append(remarks, "after request returned")
		}
		remarks = slices.DeleteFunc(remarks, func(r string) bool { return r == "" })
		fmt.Fprintf(&b, "%s %2d\t%s → %s\t%s\t%s\n", mark, i+1, s.nameOf(t.Link.From), s.nameOf(t.Link.To), t.Label(), strings.Join(remarks, "; "))
	}
	return aligned(b.String())
}

// aligned returns lines with their tabs replaced by padding.
func aligned(table string) string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, table)
	w.Flush()
	var lines []string
	for line := range strings.Lines(b.String()) {
		lines = append(lines, strings.TrimRight(line, " \n"))
	}
	return strings.Join(lines, "\n")
}

// waysOf lists the ways of a turn among some targets; "" if it has none.
func waysOf(turn *tap.Turn, prefix string, targets []target) string {
	var ways []string
	for _, way := range tap.Ways {
		if slices.Contains(targets, target{turn, way}) {
			ways = append(ways, string(way))
		}
	}
	if ways == nil {
		return ""
	}
	return prefix + strings.Join(ways, ", ")
}

// callLines returns a line for each of the first calls of a run, and for its last.
func (r *run) callLines() (lines []string) {
	for i, c := range r.calls {
		if i < maxCalls-1 || c == r.last() {
			lines = append(lines, fmt.Sprintf("call %d to %s: %s", i+1, r.s.nameOf(c.member), c.outcome()))
		}
	}
	return lines
}

// hints says what else may explain a failed run.
func (r *run) hints() []string {
	s := r.s
	_, stuck := errors.AsType[*stuckError](r.failure)
	switch {
	case r.restarted && (stuck || r.lasting) && !s.canRestart():
		return []string{"nothing starts the service again after a restart: run it with Serve, or pass explore.Started"}
	case errors.As(r.failure, new(*deadWorker)):
		return []string{"if it only takes longer to reconnect, pass explore.Lease"}
	case r.exited && r.way == tap.Held && s.Lease == 0:
		return []string{"if a node is meant to exit when its lease has expired, state that lease with explore.Lease"}
	case r.lasting:
		return []string{"if the replay passes, the damage has built up over several faults, as when each leaks a connection"}
	case stuck && !s.isRepeat:
		return []string{"if the service needs longer, pass explore.Lease; if it may refuse the retry, explore.AllowErrors"}
	case r.mayBeFinal() && !r.succeeded() && !r.crashed && !s.AllowErrors:
		return []string{"no call has succeeded: if the service may give up after an error reply, pass explore.AllowErrors, and have check look at calls"}
	case s.isRepeat:
		return []string{"this run had one copy, and passes when another copy's background worker can do the job; if a single copy just needs longer, pass explore.Lease"}
	case r.turn.Trails > 0:
		return []string{"request had returned by then: if the service finishes its work later, wait for that"}
	}
	return nil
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
	if left := targets - s.tried; left > 0 && s.stopped != "" {
		fmt.Fprintf(&b, "; %d not tried: %s", left, s.stopped)
	}
	if announced := testing.Verbose() && s.missed == nil && s.hung == nil; s.failures == nil && !announced {
		b.WriteString("\n" + s.table(nil))
	}
	return b.String() + s.notesOnExchanges().String()
}
