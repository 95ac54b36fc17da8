package gotest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/campaign"
	"github.com/distkit/dist/internal/campaign/output"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/corpus"
	"github.com/distkit/dist/internal/session"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/session/simulation"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/text/plural"
)

// A subject is a test that wants a campaign: one call of explore.Run, or an ordinary test.
type subject struct {
	t        testing.TB
	id       scope.ID
	settings settings
	word     simulation.Word
	ordinary bool
}

// A run connects the campaign of a subject to package testing.
type run struct {
	subject
	campaign  *campaign.Campaign
	backend   campaign.Backend
	simulator *sim.Simulator // that of the backend; nil if it has none
	printer   *output.Printer
	shard     shardFile

	current testing.TB           // the subtest that is running, or else t
	running func(seeds []uint64) // see keepLastWords
}

// newRun begins a campaign. plans is zero for an ordinary test.
func (s subject) newRun(b campaign.Backend, plans corpus.Corpus) *run {
	r := &run{subject: s, backend: b, current: s.t, running: func([]uint64) {}}
	r.simulator, _ = b.Simulator.(*sim.Simulator)
	r.printer = &output.Printer{
		Ordinary: s.ordinary, For: s.settings.search, Failures: s.settings.failures, Command: r.command,
		Live: func(text string) { s.live(r.current, text) },
		Log:  func(text string) { r.current.Logf("explore: %s", text) },
	}
	r.campaign = campaign.New(campaign.Test{
		Ordinary: s.ordinary, Corpus: plans,
		Seed: s.settings.firstSeed(), For: s.settings.search, Shrink: s.settings.shrink, Keep: s.settings.keep,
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

// live prints at once. Without -v, a test's log appears only at the end, and only if the test fails.
func (s subject) live(t testing.TB, text string) {
	text = "explore: " + s.t.Name() + ": " + strings.ReplaceAll(text, "\n", "\n    ")
	if testing.Verbose() {
		fmt.Fprintln(t.Output(), text)
	} else {
		fmt.Fprintln(os.Stderr, text)
	}
}

// beginSearch returns the context of the new trials. Call stop after the last.
func (r *run) beginSearch() (_ context.Context, stop func()) {
	ctx, cancel := beforeTimeout(r.t)
	s := r.settings
	if s.search == 0 {
		return ctx, cancel
	}
	ctx, release := untilInterrupt(ctx)
	r.printer.Live(fmt.Sprintf("searching for %v with DIST_SEED=%d, up to %s at once", s.search, s.firstSeed(), plural.Of(r.backend.Parallel, "trial")))
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < s.search {
		r.printer.Live(fmt.Sprintf("-timeout leaves only %v: add -timeout=0 to search longer", max(time.Until(deadline), 0).Round(time.Second)))
	}
	var dismiss func()
	r.running, dismiss = keepLastWords(r.command(searchName))
	return ctx, func() {
		dismiss()
		release()
		cancel()
	}
}

// search runs new trials until the next failure, or to the end.
func (r *run) search(ctx context.Context) campaign.Result {
	least := 0
	hasMinimum := r.ordinary || (r.backend.IsSimulated() && r.settings.search == 0)
	if hasMinimum && r.settings.seed == 0 {
		least = search.PlainTrials
	}
	return r.campaign.Search(ctx, r.settings.search, least)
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
	switch {
	case result.Failure != nil:
		r.printer.Record(result.Failure)
		t.Errorf("%s", r.printer.Failure(result.Failure))
	case result.Fails():
		t.Errorf("%s", r.printer.Inconclusive(result))
		if text := output.Blame(result); text != "" {
			t.Logf("explore: %s", text)
		}
	case result.Skips():
	case result.Plan == nil && r.settings.search > 0:
		r.live(t, r.printer.Summary(result))
	default:
		t.Logf("explore: %s", r.printer.Summary(result))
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

// command returns the command that runs only one subtest of a search, or the ordinary test.
func (r *run) command(subtest string) string {
	command := rerun.Command(r.t.Name() + "/" + subtest)
	if r.ordinary {
		command = r.simulator.Command()
	} else if _, hasSubtests := r.t.(*testing.T); !hasSubtests {
		command = r.id.Command()
	}
	if r.settings.simulate != "" {
		return fmt.Sprintf("%s=%s %s", simulation.Env, r.settings.simulate, command)
	}
	return command
}
