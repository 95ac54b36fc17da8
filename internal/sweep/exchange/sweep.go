// Package exchange implements explore.Exchanges: it records a request, runs it again for each exchange and each way to
// break it, and reports the failures by symptom. explore.Interleavings is the same sweep with another list of runs: see orders.go.
package exchange

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/recording"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/sweep/exchange/reaper"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/internal/text/plural"
)

// A Request sends one request to a member of the subject, and waits for its result.
type Request = func(ctx context.Context, member int, id string) error

// A Check verifies the invariant, given the results of the calls with an id.
type Check = func(ctx context.Context, id string, calls []error) error

// A Scenario has the arguments of explore.Exchanges or Interleavings.
type Scenario struct {
	Subject
	Requests []Request // one for Run, and two for Interleave
	Check    Check
	// CheckIsStub says that the test's check can never return an error.
	CheckIsStub bool

	Opener      Opener                                      // nil if the members are nodes
	Started     func(ctx context.Context, member int) error // may be nil
	Before      Request                                     // may be nil
	Ways        []tap.Way
	Named       []tap.Way // those of them that the test has asked for by name
	Except      []string  // parts of labels and of addresses
	Lease       time.Duration
	AllowErrors bool
	// ComparesWithOne says that a failed order should also be tried with both requests on one member.
	ComparesWithOne bool
}

// A sweep is one call of Exchanges or Interleavings.
type sweep struct {
	Scenario
	t      testing.TB
	number int // among the calls in the test
	began  time.Time
	tap    *tap.Tap
	reaper reaper.Reaper

	assertions *assertions
	solo       *recording.Solo // for the diagrams, unless the test has a cluster or keeps nothing

	sharing Sharing
	script  *tap.Script
	latest  *tap.Recording // of the last run without a fault
	limits  limits
	misuse  error // the first failure that was a misuse of dist

	retried   map[retry]bool
	overloads int  // see despiteLoad
	isRepeat  bool // see repeatWithOne

	opens openVetting

	substituted bool // see noteSubstitute

	progress atomic.Pointer[string]
	results
}

// A target is one way to break one turn.
type target struct {
	turn *tap.Turn
	way  tap.Way
}

// sweeps numbers the calls of Exchanges and Interleavings in a test.
var sweeps scope.Counter

// Run implements explore.Exchanges, and stops when ctx is done. It fails t for each failure that it finds, and returns any
// error that has prevented a verdict.
func Run(ctx context.Context, t testing.TB, scenario Scenario) error {
	t.Helper()
	return conduct(ctx, t, scenario, func(s *sweep, chosen selection) error {
		t.Helper()
		if chosen.order != nil {
			return errOtherSweep
		}
		defer s.installReaper()()
		if err := s.record(ctx); err != nil {
			return err
		}
		targets, err := s.targets(chosen)
		if err != nil {
			return err
		}
		certain := slices.DeleteFunc(slices.Clone(targets), func(t target) bool {
			return t.way == tap.RepeatedError && slices.Contains(targets, target{t.turn, tap.ErrorReply}) // see neverRetried
		})
		s.announce(fmt.Sprintf("breaking %s takes at least %s:\n%s", plural.Of(len(s.script.Turns), "exchange"), plural.Of(len(certain), "run"), s.table(nil)))
		err = s.breakAll(ctx, targets, chosen)
		err = cmp.Or(err, s.findUnseen()) // a retry may dial other addresses
		s.report(len(targets))
		if err := cmp.Or(err, s.lackOfEvidence()); err != nil {
			return err
		}
		items, work := s.evidenceItems(chosen), s.work()
		if s.failures == nil && s.takeovers != nil {
			if err := s.repeatWithOne(ctx, chosen); err != nil {
				return err
			}
			work += fmt.Sprintf(", and in %d more with one copy", len(s.hit))
		}
		s.settle(chosen, items, work, "race two requests with explore.Interleavings")
		return nil
	})
}

// work says how much the sweep has broken.
func (s *sweep) work() string {
	turns := make(map[*tap.Turn]bool)
	for _, t := range s.hit {
		turns[t.turn] = true
	}
	return fmt.Sprintf("%s broken in %s", plural.Of(len(turns), "exchange"), plural.Of(len(s.hit), "run"))
}

// conduct calls runs with a sweep whose subject is tapped, and shows its progress meanwhile.
func conduct(ctx context.Context, t testing.TB, scenario Scenario, runs func(*sweep, selection) error) error {
	t.Helper()
	s := &sweep{Scenario: scenario, t: t, number: sweeps.Next(t), began: time.Now(), retried: make(map[retry]bool), assertions: watchAssertions(t)}
	chosen, err := selectionOf(s.number)
	if err != nil {
		return err
	}
	s.tap = tap.NewTap(s.Node)
	s.tap.WantsOthers = len(s.Requests) > 1
	detach, err := s.Attach(ctx, s.tap)
	if err != nil {
		return s.concealed(err)
	}
	defer detach()
	defer s.prepareDiagrams()()
	defer s.showProgress()()
	defer scope.Of(t).Measure(minTimeout).Stop()
	if err = runs(s, chosen); !errors.Is(err, errOverloaded) {
		return s.concealed(err)
	}
	if s.failures == nil {
		account.Settle(t, evidence.Load.Unmet("", evidence.Chance, s.Conceal(err.Error())))
	}
	return nil
}

// concealed returns an error, which may be nil, without the subject's passwords.
func (s *sweep) concealed(err error) error {
	if err == nil {
		return nil
	}
	return finding.Classify(finding.Unusable, err).Text(s.Conceal(err.Error()))
}

// first returns the node that gets each request, and second the node that gets its retry.
func (s *sweep) first() int  { return s.Members()[0] }
func (s *sweep) second() int { return s.Members()[1%len(s.Members())] }

// knowsSenders reports whether each exchange shows which of two requests it belongs to.
func (s *sweep) knowsSenders() bool { return len(s.Members()) > 1 && s.sharing.Servers == nil }

// ambiguousRuns is how often an ambiguous turn is broken in each way.
const ambiguousRuns = 3

// targets returns what to break, in order.
func (s *sweep) targets(chosen selection) (targets []target, err error) {
	ways, turns := s.Ways, s.script.Turns
	if chosen.isReplay() {
		ways, turns = []tap.Way{chosen.way}, s.turnsOf(chosen.key)
	}
	if s.sharing.CannotKill {
		ways = slices.DeleteFunc(slices.Clone(ways), func(w tap.Way) bool { return w == tap.Kill })
	}
	add := func(such func(*tap.Turn) bool) {
		for _, way := range ways {
			for _, turn := range turns {
				if such(turn) && turn.Allows(way) && (chosen.isReplay() || !s.leavesOut(turn.Exchange)) {
					targets = append(targets, target{turn, way})
				}
			}
		}
	}
	add(func(t *tap.Turn) bool { return t.Regular }) // so that the first failure is the same in each sweep
	add(func(t *tap.Turn) bool { return !t.Regular })
	for range ambiguousRuns - 1 {
		add(func(t *tap.Turn) bool { return t.Ambiguous })
	}
	if targets == nil && turns != nil && chosen.isReplay() {
		return nil, fmt.Errorf("%s does not apply to the exchange that %s names (%s): unset it", chosen.way, envExchange, turns[0].Label())
	}
	if targets == nil && chosen.isReplay() {
		return nil, fmt.Errorf("the request no longer has the exchange that %s names: unset it to break all of these:\n%s", envExchange, s.table(nil))
	}
	return targets, nil
}

// leavesOut reports whether the test has asked to leave an exchange alone.
func (s *sweep) leavesOut(e *tap.Exchange) bool {
	return slices.ContainsFunc(s.Except, e.LabelContains)
}

func (s *sweep) breakAll(ctx context.Context, targets []target, chosen selection) error {
	for i, t := range targets {
		if s.stopped == "" && !chosen.all && s.hasEnough() {
			s.stopped = stoppedEarly
		}
		reproduced := chosen.isReplay() && s.failures != nil
		if s.stopped != "" || reproduced {
			return nil
		}
		s.progress.Store(new(fmt.Sprintf("%d of %d runs, %d failed", i, len(targets), len(s.failures))))
		s.tried++
		if t.way == tap.RepeatedError && slices.Contains(s.neverRetried, t.turn) { // it would be the same run
			continue
		}
		r, err := s.breakDespiteLoad(ctx, attempt{target: t}, chosen.isReplay())
		if err == nil && r != nil && s.needsRetry(r) {
			_, err = s.breakDespiteLoad(ctx, attempt{target: t, sameNode: true}, chosen.isReplay())
		}
		if err != nil {
			return fmt.Errorf("at exchange %d (%s): %w", s.numberOf(t.turn), t.way, err)
		}
	}
	return nil
}

// An attempt is a target, and where the retry goes.
type attempt struct {
	target
	sameNode bool
}

// A retry is a class of runs whose first call leaves the node in the same state.
type retry struct {
	turn           *tap.Turn
	acted, refused bool // what the server has done with the request
}

// needsRetry reports whether to repeat a run with the retry on the same node, which may remember the id. Once is enough for each
// class of runs.
func (s *sweep) needsRetry(r *run) bool {
	class := retry{r.turn, r.way.LosesReply(), r.way.IsRefusal()}
	if s.retried[class] || r.failure != nil || r.restarted || r.calls[0].err == nil || r.way == tap.Held || len(s.Members()) == 1 {
		return false
	}
	s.retried[class] = true
	return true
}

const stoppedEarly = envExchange + "=" + everything + " goes on after a failure"

// hasEnough reports whether the sweep should stop and show the failures it has, instead of making the user wait for more.
func (s *sweep) hasEnough() bool {
	return slices.ContainsFunc(s.failures, func(r *run) bool {
		return time.Since(s.began)+r.took() > enough
	})
}

// How many runs may miss a target.
const (
	regularTries   = 10
	irregularTries = 3
)

// extraRounds is how many more times as many runs a sweep spends on a target or an order without which it would be skipped.
const extraRounds = 2

// breakDespiteLoad is breakOne within despiteLoad.
func (s *sweep) breakDespiteLoad(ctx context.Context, a attempt, insist bool) (r *run, err error) {
	err = s.despiteLoad(func() (err error) {
		r, err = s.breakOne(ctx, a, insist)
		return err
	})
	return r, err
}

// breakOne runs the scenario until it hits the target, and then makes sure that the service is as it was before. It returns
// the run that has hit, if any.
func (s *sweep) breakOne(ctx context.Context, a attempt, insist bool) (*run, error) {
	t, tries := a.target, irregularTries
	if insist || t.turn.Regular {
		tries = regularTries
	}
	if t.needsHit() && s.uncaught() == nil {
		tries += extraRounds * regularTries
	}
	later := []*tap.Recording{s.latest}
	vanished := func() bool {
		hitBefore := slices.ContainsFunc(s.hit, func(other target) bool { return other.turn == t.turn })
		return s.vanished == nil && !slices.Contains(s.hit, t) && s.script.Vanished(t.turn, t.way, later[1:], hitBefore)
	}
	for try := range tries {
		if try == regularTries-irregularTries && vanished() { // a worker may be backing off after an earlier fault
			sleep.For(ctx, s.Lease+s.limits.waitTimeout)
		}
		r := s.newRun()
		r.attempt = a
		if err := r.broken(ctx, s.script.Select(t.turn, t.way, later...)); err != nil {
			return nil, err
		}
		if r.caught != nil {
			return r, s.conclude(ctx, r)
		}
		if r.failure != nil {
			return nil, r.unprovoked(fmt.Sprintf("the scenario fails in a run without a fault, after %d with a fault", len(s.hit)))
		}
		later = append(later, r.recording)
	}
	if vanished() && t.turn.Trails > 0 && s.isStarved() { // background work may only be slower than it was
		return nil, overloaded(fmt.Errorf("%s has not come in time", s.mention(t.turn)))
	}
	s.missed = append(s.missed, t)
	if vanished() {
		s.vanished = t.turn
	}
	return nil, nil
}
