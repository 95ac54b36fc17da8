//go:build !distsim

package gotest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/account"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/search/shard"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/rerun"
)

// A run connects the campaign of a subject to package testing.
type run struct {
	subject
	campaign  *campaign.Campaign
	backend   campaign.Backend
	simulator *sim.Simulator // that of the backend; nil if it has none
	printer   *output.Printer
	shard     shardFile
	seed      uint64 // of the first new trial

	current testing.TB           // the subtest that is running, or else t
	running func(seeds []uint64) // see keepLastWords
}

// newRun begins a campaign.
func (s subject) newRun(b campaign.Backend, plans corpus.Corpus) *run {
	r := &run{subject: s, backend: b, seed: s.firstSeed(b), current: s.t, running: func([]uint64) {}}
	r.simulator, _ = b.Simulator.(*sim.Simulator)
	r.printer = &output.Printer{
		Verbose: testing.Verbose(), For: s.settings.For, Command: r.command, Distkit: rerun.Distkit(),
		Print: func(text string) { r.live(r.current, text) },
	}
	r.campaign = campaign.New(campaign.Test{
		Name: s.t.Name(), Policy: s.settings.policy, IsShard: os.Getenv(shard.EnvShard) != "", Corpus: plans,
		Seed: r.seed, For: s.settings.For, Shrink: s.settings.shrink, Keep: s.settings.keep, Verbose: testing.Verbose(),
		WantsSimulation: s.wantsSimulation(), SkipBy: s.settings.skipBy,
		Observe: r.observe, Interruptible: untilInterrupt,
	}, b)
	return r
}

func (r *run) observe(event campaign.Event) {
	switch e := event.(type) {
	case campaign.Running:
		r.running(e.Seeds)
		r.shard.writeSoon()
	case campaign.Progress, campaign.Changed:
		r.shard.write()
	}
	r.printer.Observe(event)
}

// beginSearch returns the context of the new trials. Call stop after the last.
func (r *run) beginSearch() (_ context.Context, stop func()) {
	ctx, cancel := beforeTimeout(r.t)
	s := r.settings
	if s.For == 0 {
		return ctx, cancel
	}
	ctx, release := untilInterrupt(ctx)
	r.printer.Begin(r.seed, r.backend.Parallel)
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < s.For {
		r.live(r.current, fmt.Sprintf("-timeout leaves only %v: add -timeout=0 to search longer", max(time.Until(deadline), 0).Round(time.Second)))
	}
	var dismiss func()
	r.running, dismiss = keepLastWords(r.command(output.SearchName).String())
	return ctx, func() {
		dismiss()
		release()
		cancel()
	}
}

// search runs new trials until the next failure, or to the end.
func (r *run) search(ctx context.Context) campaign.Result {
	least := 0
	if r.backend.IsSimulated() && r.settings.For == 0 && r.settings.Seed == 0 {
		least = search.UsualTrials
	}
	return r.campaign.Search(ctx, r.settings.For, least)
}

// report prints a result, and fails t if it does. It leaves skipping to the caller, since that ends the goroutine.
func (r *run) report(t testing.TB, result campaign.Result) {
	t.Helper()
	for _, note := range result.Notes {
		t.Logf("explore: %s", note)
	}
	if testing.Verbose() {
		for _, fingerprint := range result.Fingerprints {
			t.Logf("explore: fingerprint %s", fingerprint)
		}
	}
	for _, warning := range result.Warnings {
		r.live(t, warning)
	}
	for _, line := range r.printer.NewStuck(r.t.Name(), result) {
		account.Show(t, line)
		scope.NotCovered(r.t.Name(), []string{line})
	}
	if result.Skips() {
		return
	}
	say := func(text string) { t.Helper(); t.Logf("explore: %s", text) }
	if wasAwaited := result.Plan == nil && r.settings.For > 0; wasAwaited && !result.Fails() {
		say = func(text string) { r.live(t, text) }
	}
	short, details := r.printer.Result(result)
	if details != "" && r.wantsDetails() {
		say(details)
	}
	if result.Failure != nil {
		r.printer.Record(result)
	}
	if result.Fails() {
		t.Errorf("explore: %s", short)
	} else {
		say(short)
	}
}

// debug opens a simulated trial in Delve, if DIST_DEBUG asks for that: the one that has ended a series, or else its first.
func (r *run) debug(ctx context.Context, t testing.TB, result campaign.Result) {
	t.Helper()
	if !r.settings.debug || result.Tally == nil {
		return
	}
	if o := cmp.Or(result.Tally.End, &result.Tally.Earliest); o.IsSimulated() {
		if err := r.simulator.Debug(ctx, o.Result, session.Tell); err != nil {
			t.Errorf("explore: %s: %v", session.EnvDebug, err)
		}
	}
}

// command implements output.Printer.Command.
func (r *run) command(subtest string) rerun.Command {
	c := r.id.Command()
	if _, hasSubtests := r.t.(*testing.T); hasSubtests && subtest != "" {
		c = rerun.Test(r.t.Name() + "/" + subtest)
	}
	return r.withMode(c)
}
