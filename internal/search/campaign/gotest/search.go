//go:build !distsim

package gotest

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/cluster/session/unused"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/harness"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sys/inputs"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/text/inert"
)

// This file implements explore.Run.

// searched is the set of top-level tests that have called Search.
var searched sync.Map

// Search replays the saved plans of a test, and then searches for a trial in which body fails. at is the "file:line" of the user's call.
func Search(t testing.TB, at string, body func(*harness.Trial)) {
	t.Helper()
	s, trials, plans, err := prepareSearch(t, body)
	if err != nil {
		t.Fatalf("explore.Run: %v", err)
	}
	simulation.Decide(s.id.Top)
	unused.Failures.Use()
	s.useVariables()
	searched.Store(s.id.Top, true)
	subtestsRun.watch(t)
	if s.settings.For > 0 {
		inputs.Uncache() // a search runs new trials each time, even with the same seed
	}
	if interrupted.Load() {
		t.Skip("explore: interrupted")
	}
	call := shard.Call{Name: t.Name(), At: at}
	call.Test, call.Flags = s.id.Selector()
	if shard.Enlist(call) {
		if err := s.prebuild(trials, plans); err != nil {
			t.Fatalf("explore.Run: %v", err)
		}
		t.Skip("explore: only listed")
	}
	if note := s.settings.NoteForSearch(rerun.Command{}); note != "" {
		s.live(t, note)
	}
	r, err := s.chooseBackend(trials, plans)
	if err != nil {
		t.Fatalf("explore.Run: %v", err)
	}
	r.runSubtests(plans)
}

func prepareSearch(t testing.TB, body func(*harness.Trial)) (s subject, trials harness.Test, plans corpus.Corpus, err error) {
	dir := corpus.Dir(t.Name())
	replayed.Store(filepath.ToSlash(dir), true)
	if s.settings, err = readSettings(); err != nil {
		return s, trials, plans, err
	}
	trials, err = searchTrials(t, body, s.settings.config)
	s.t, s.id, s.isSearch = t, scope.Identify(t), true
	s.word = simulation.WordOf(scope.Planned(s.id.Top))
	return s, trials, corpus.Corpus{Base: source.WorkDir, Dir: filepath.Join(packageHome().dir, dir)}, err
}

// runSubtests runs the campaign: a subtest for each saved plan, and then one for the search.
func (r *run) runSubtests(saved corpus.Corpus) {
	t := r.t
	t.Helper()
	r.shard.open(r)
	parts := subtests{t: t}
	for _, p := range r.loadPlans(saved) {
		parts.run(p.Name(), func(t testing.TB) { t.Helper(); r.replay(t, p) })
	}
	if !r.campaign.Blocked() && r.wantsFailures() {
		parts.run(output.SearchName, r.searchAll)
	} else if r.settings.For > 0 && !r.namesSubtests() {
		r.live(t, "not searching, because a saved plan fails: to search anyway, add /"+output.SearchName+" to -run")
	}
	for _, warning := range r.campaign.ReviewMarks() {
		r.live(t, warning)
	}
	r.shard.finish()
	parts.finish()

	// Tools such as gotestsum rerun only the subtests that failed, and a new search may pass. So also fail the subtest
	// that will replay each new plan.
	for _, p := range r.campaign.Added() {
		parts.run(p.Name(), func(t testing.TB) {
			t.Helper()
			t.Error("explore: from now on, this subtest replays the failure above")
		})
	}
	// -run=/x may be meant for other tests that have such a subtest, but -run=TestThis/x is a mistake.
	top, _, _ := strings.Cut(t.Name(), "/")
	switch {
	case parts.selected == 0 && strings.Contains(testflag.Value("run"), top):
		t.Errorf("explore.Run: nothing was tested: -run and -skip select none of the subtests of %s: %s", t.Name(), strings.Join(parts.names, ", "))
	case parts.selected == parts.skipped && !t.Failed():
		t.Skip("explore: every trial was skipped, or had a known failure")
	}
}

func (r *run) wantsFailures() bool { return r.campaign.Failures() < r.settings.failures }

// loadPlans reads the saved plans, and warns if some may get lost.
func (r *run) loadPlans(saved corpus.Corpus) []*corpus.Entry {
	r.t.Helper()
	plans, err := r.campaign.Plans()
	if err != nil {
		r.t.Fatalf("explore.Run: %v", err)
	}
	if packageHome().guessed {
		r.live(r.t, fmt.Sprintf("found no plans in %s, and no directory of the package: if it has any, run the binary where its testdata is", filepath.Join(saved.Base, saved.Dir)))
	}
	if warning := saved.Ignored(plans...); warning != "" {
		r.live(r.t, inert.Line(warning))
	}
	return plans
}

// replay is the subtest of a saved plan.
func (r *run) replay(t testing.TB, p *corpus.Entry) {
	t.Helper()
	r.current = t
	ctx, cancel := beforeTimeout(r.t)
	defer cancel()
	r.conclude(ctx, t, r.campaign.Replay(ctx, p))
}

// searchAll is the subtest that runs new trials, until they have had enough failures.
func (r *run) searchAll(t testing.TB) {
	t.Helper()
	r.current = t
	ctx, stop := r.beginSearch()
	defer stop()
	result := r.search(ctx)
	for result.Failure != nil && r.wantsFailures() {
		r.report(t, result)
		result = r.search(ctx)
	}
	r.shard.cutShort = ctx.Err() != nil || result.Tally.Hurried
	r.conclude(ctx, t, result)
}

// conclude ends a subtest with its result.
func (r *run) conclude(ctx context.Context, t testing.TB, result campaign.Result) {
	t.Helper()
	r.report(t, result)
	r.debug(ctx, t, result)
	if result.Account.Outcome == evidence.Skip {
		account.SkipAtEnd(r.t) // whatever its other subtests do
	}
	account.Act(t, r.t.Name(), result.Account)
	if result.SkipCause != "" {
		scope.Skipped(t.Name(), result.SkipCause)
	}
	if result.Skips() {
		t.Skip("explore: " + strings.TrimPrefix(result.Reason, "explore: "))
	}
}
