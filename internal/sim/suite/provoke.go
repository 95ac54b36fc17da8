package suite

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist/internal/delay"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/internal/text/result"
)

// This file finds the delays that bring a failure about on real Go, and replays them. It never takes a failure back.

const (
	// plansForCause is how many plans are tried for a failure that has occurred by itself.
	plansForCause = 30
	// commonRate is the share of plain runs from which a failure needs no delay to be seen.
	commonRate = 0.7
	// A failure is explained within the time of some runs, and so much more, up to a limit.
	explainingRuns, explainingSlack, longestExplaining = 80, time.Minute, 5 * time.Minute
	// maxListed is how many delays a report names.
	maxListed = 3
)

// delayBound returns the sum of the delays that a run of a package's tests may have; 0 for none.
func (r *run) delayBound(p *Package) time.Duration {
	switch {
	case slices.Contains(r.Without, vary.Pause), slices.Contains(r.Without, vary.Yield):
		return 0
	case p.Unsupported != "" && !slices.Contains(r.With, vary.LongStall): // on Linux they may be simulated, and pass
		return vary.MostDelay
	}
	return delay.MostDelay
}

// allow sets the deadline for explaining a failure. The user's own limit comes first.
func (x *realTest) allow(length time.Duration) {
	if x.ShrinkTime != nil {
		length = *x.ShrinkTime
	}
	x.deadline = time.Now().Add(length)
}

// explainFirst explains a failure that go test has had.
func (x *repeater) explainFirst(ctx context.Context, f *Failure) {
	if x.Accept || x.bound == 0 || !x.pkg.mayExplain() {
		return
	}
	x.Progress(fmt.Sprintf("%s of %s fails under go test: %s", x.top, x.pkg.Path, excerpt.FirstLine(f.Text)))
	x.account(func() {
		if !f.How.IsHang() {
			x.expect(f.Failure, x.usual)
		} else if x.usual, x.limit = 0, hangTime; x.runPlain(ctx).has(f.Is) { // go test has not shown how long it usually takes
			return
		}
		x.allow(min(explainingSlack+explainingRuns*x.usual, longestExplaining))
		x.explain(ctx, f, nil, x.firstBaseline(ctx, f.Is))
	})
}

// explain gives a failure its delays, its replay and its patch, as far as it can. run has had it, and may be nil.
func (x *repeater) explain(ctx context.Context, f *Failure, run *realRun, b baseline) {
	var shrunk delay.Shrunk
	if run != nil {
		shrunk = delay.Shrunk{Plan: run.delays, Needed: run.delays.Total()}
		x.allow(min(explainingSlack+explainingRuns*x.last, longestExplaining))
	}
	if b.failed > 0 {
		shrunk = delay.Shrunk{} // unless they prove to matter
	}
	if !x.Accept {
		if found := x.provoke(ctx, f.Is, run, &b); found.IsReliable {
			shrunk = found
		}
	}
	if b.failed > 0 {
		f.Report.Causes = append(f.Report.Causes, fmt.Sprintf("without delays, it failed this way in %d of %s", b.failed, plural.Of(b.runs, "run")))
	}
	if shrunk.Plan == nil {
		if b.failed == 0 && b.runs > 0 {
			f.Report.Causes = append(f.Report.Causes, "it is flaky: without delays it has passed "+plural.Of(b.runs, "more run")+", and no delay reproduced the failure reliably")
		}
		return
	}
	x.describe(f, shrunk)
	if shrunk.IsReliable && len(shrunk.Plan) == 1 {
		x.prove(ctx, f, f.Is, x.patchesFor(shrunk.Plan), b)
	}
}

// provoke returns delays with which a failure repeats, if it finds any. It begins with those of a run that has had it, which may be nil.
func (x *realTest) provoke(ctx context.Context, is symptom, run *realRun, b *baseline) delay.Shrunk {
	fails := func(plan delay.Plan) bool {
		run := x.runDelayed(ctx, plan)
		return run.has(is) && run.delays != nil
	}
	for tried := 0; tried <= plansForCause && b.rate() < commonRate && x.sites() != nil; tried++ {
		if tried > 0 {
			run = x.runNextPlan(ctx)
		}
		if !run.has(is) || run.delays == nil {
			continue
		}
		shrunk := delay.Shrinker{Fails: fails, Rate: b.rate(), Bound: x.bound}.Shrink(run.delays)
		if shrunk.IsReliable && x.beatsChance(ctx, is, func() bool { return fails(shrunk.Plan) }, b) {
			return shrunk
		}
	}
	return delay.Shrunk{}
}

// beatsChance reports whether some delays fail a test far more often than none do. The rate of a flake changes with the load of the
// machine, so the two kinds of run alternate. It adds to the baseline.
func (x *realTest) beatsChance(ctx context.Context, is symptom, fails func() bool, b *baseline) bool {
	const convincing = 5
	before, failed := b.failed, 0
	for pairs := 1; pairs <= countedRuns; pairs++ {
		if fails() {
			failed++
		}
		x.measure(ctx, is, b, b.runs+1)
		lead := failed - (b.failed - before)
		if lead >= convincing || b.failed == 0 && lead == 2 {
			return x.hasTime()
		} else if lead+countedRuns-pairs < convincing {
			break
		}
	}
	return false
}

// patchesFor returns those that could stand for a plan of one delay.
func (x *realTest) patchesFor(plan delay.Plan) []delay.Patch {
	if d := x.sites(); d != nil {
		return d.Patches(plan[0], x.survey)
	}
	return nil
}

// describe adds some delays to the report of a failure, and the command that takes them.
func (x *repeater) describe(f *Failure, shrunk delay.Shrunk) {
	d, _ := x.builds.withSites() // which has taken them
	plan, report := shrunk.Plan, &f.Report
	f.delays, f.Delay, f.needsDelays = plan, shrunk.Needed, shrunk.IsReliable || x.Delays != nil
	for _, one := range plan[:min(len(plan), maxListed)] {
		report.Causes = append(report.Causes, fmt.Sprintf("a goroutine was delayed for %v at %v", one.Length, d.Sites[one.Site]))
	}
	if len(plan) > maxListed {
		report.Causes = append(report.Causes, fmt.Sprintf("there were %d more delays, and all delays add up to %v", len(plan)-maxListed, plan.Total()))
	}
	switch {
	case x.Delays != nil, x.Accept:
	case shrunk.IsReliable:
		report.Causes = append(report.Causes, fmt.Sprintf("a delay of %v is enough", shrunk.Needed))
	default:
		report.Notes = append(report.Notes, "the failure did not reproduce reliably with these delays, so it may not depend on them")
	}
	command := x.commandFor(x.pkg, x.order.run, x.order.skip)
	command.Flags = slices.Insert(command.Flags, 0, "-delay="+x.top+","+plan.String())
	if x.realShuffle != "" {
		command.Flags = append(command.Flags, "-shuffle="+x.realShuffle)
	}
	command.Flags = append(command.Flags, x.RealFlags...)
	report.Next = []result.Item{{Label: result.Replay, Text: command.String()}}
}

// replayDelays runs the test that -delay names with its delays, until it fails. The error is an infrastructure error, or context.Canceled.
func (r *run) replayDelays(ctx context.Context, p *Package) error {
	t := p.testOf(r.DelayedTest)
	if r.Delays == nil || t.Name == "" || !r.goesOn(ctx) {
		return nil
	}
	builds := r.newRealBuilds(ctx, p)
	defer builds.remove()
	defer r.takeRealSlot()()
	x, delayed := r.newRepeater(builds, t, p.Elapsed), 0
	x.order, x.bound, x.needsOthers = r.orderFor(p, nil), r.Delays.Total(), true
	x.isSpaced, x.ended = true, time.Now()
	x.account(func() {
		for range countedRuns {
			run := x.runDelayed(ctx, r.Delays)
			if run == nil {
				return
			}
			if len(run.failures) > 0 {
				x.addRepetition(run)
				if f := x.firstRed(p.real.failures); f != nil && run.has(f.Is) && run.delays != nil {
					x.describe(f, delay.Shrunk{Plan: run.delays, Needed: run.delays.Total()})
				}
				return
			}
			if len(run.delays) == len(r.Delays) {
				delayed++
			}
		}
	})
	if p.IsCutOff = p.IsCutOff || x.err != nil; p.real.failures == nil && x.err == nil {
		p.Diverged = delayedInVain(delayed)
	}
	return x.err
}

// delayedInVain returns the note on a replay that has passed, and has taken all its delays in some runs.
func delayedInVain(runs int) string {
	if runs == 0 {
		return "the replay diverged: a statement that it delays has been changed, or is no longer reached; to confirm a fix, search again with -for"
	}
	return fmt.Sprintf("the test has passed with the delays of the replay, in %s; to look for other flakes, search again with -for", plural.Of(runs, "run"))
}
