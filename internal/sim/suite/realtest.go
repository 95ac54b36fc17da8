package suite

import (
	"cmp"
	"context"
	"os"
	"slices"
	"time"

	"github.com/distkit/dist/internal/delay"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file runs one test on real Go, again and again, and counts how often it has a failure.

const (
	// countedRuns is how many runs tell how often a failure occurs.
	countedRuns = 10
	// hangTime is how long a test may take beyond ten times its usual length, before it counts as hung.
	hangTime = time.Minute
	// spacing is the time between the runs of a test that cannot follow itself quickly, as when it takes a name from the current second.
	spacing = time.Second
)

// A realTest is a top-level test on real Go. Call its methods from one goroutine at a time. After an error, or its deadline, it runs
// nothing.
type realTest struct {
	*run
	pkg    *Package
	builds *realBuilds
	top    string
	order  realOrder     // without its timeout
	bound  time.Duration // of the sum of a run's delays

	usual    time.Duration // the longest that a run has taken and passed, without its delays
	limit    time.Duration // for a run, if the failure in question is known to take less
	deadline time.Time     // zero for none
	isSpaced bool
	err      error // an infrastructure error, or context.Canceled

	planner *delay.Planner // nil before the first plan
	survey  delay.Survey   // the last
	plans   int

	runs     int
	ended    time.Time     // the last of those
	last     time.Duration // its length
	shortest time.Duration // of any run, without its delays; a busy machine makes the others longer
}

// A realRun is one process of a realTest.
type realRun struct {
	*transcript.Package
	failures []trial.Failure
	took     time.Duration

	delays   delay.Plan // that it has taken
	isSurvey bool
}

// A symptom recognizes one failure on real Go.
type symptom func(trial.Failure) bool

// has reports whether a run has had a failure. It is false for nil.
func (run *realRun) has(is symptom) bool { return run != nil && slices.ContainsFunc(run.failures, is) }

// passes reports whether a test has run, and nothing has failed.
func (run *realRun) passes(test string) bool {
	own := run.Root().Find(test)
	return run.Verdict == transcript.Pass && own != nil && own.Verdict == transcript.Pass
}

// showsSleeper reports whether its output has the stack of a goroutine in a delay.
func (run *realRun) showsSleeper() bool {
	return delay.ShowsSleeper(run.Output) || slices.ContainsFunc(slices.Collect(run.Root().All()), func(log *transcript.Test) bool {
		return log.HasFailed() && delay.ShowsSleeper(log.Output())
	})
}

func (x *realTest) hasTime() bool {
	return x.err == nil && (x.deadline.IsZero() || time.Now().Before(x.deadline))
}

// runOnce runs a binary with some more variables. It returns nil if it cannot.
func (x *realTest) runOnce(ctx context.Context, binary realRunner, env ...string) *realRun {
	if !x.hasTime() {
		return nil
	}
	if x.isSpaced {
		select {
		case <-time.After(time.Until(x.ended.Add(spacing))):
		case <-ctx.Done():
		}
	}
	o, began := x.order, time.Now()
	o.env, o.timeout = slices.Concat(o.env, env), cmp.Or(x.limit, hangTime+10*x.usual.Round(time.Second))
	if x.Timeout > 0 {
		o.timeout = min(o.timeout, x.Timeout+x.bound)
	}
	ran, err := binary(ctx, o)
	if x.err = err; err != nil {
		return nil
	}
	x.realRuns.Add(1)
	x.runs, x.ended, x.last = x.runs+1, time.Now(), time.Since(began)
	run := &realRun{Package: ran, failures: sim.RealFailures(ran, x.pkg.Dir), took: x.last}
	// A check for leaks has seen the delay itself. A panic prints only its own goroutine, and a timeout all that happen to be there.
	if run.failures != nil && run.showsSleeper() {
		run.failures = slices.DeleteFunc(run.failures, func(f trial.Failure) bool { return f.How != trial.Race && f.How != trial.Panic })
	}
	return run
}

// runPlain runs the test as it is.
func (x *realTest) runPlain(ctx context.Context) *realRun {
	if !x.hasTime() {
		return nil
	}
	binary, err := x.builds.plain()
	x.err = err
	return x.noteLength(x.runOnce(ctx, binary))
}

func (x *realTest) noteLength(run *realRun) *realRun {
	if run == nil {
		return nil
	}
	length := run.took - run.delays.Total()
	if x.shortest = min(cmp.Or(x.shortest, length), length); run.Verdict == transcript.Pass {
		x.usual = max(x.usual, length)
	}
	return run
}

// nextLength returns how long another run will probably take, with the wait before it.
func (x *realTest) nextLength() time.Duration {
	if x.isSpaced {
		return spacing + x.last
	}
	return x.last
}

// isQuick reports whether two runs may begin within the spacing.
func (x *realTest) isQuick() bool { return x.shortest < 2*spacing }

// sites returns the binary that takes delays; nil if the test is to have none.
func (x *realTest) sites() *delayable {
	if x.bound == 0 || !x.hasTime() {
		return nil
	}
	d, err := x.builds.withSites()
	x.err = err
	return d
}

// runDelayed runs the test with a plan. With an empty one, it surveys the test instead.
func (x *realTest) runDelayed(ctx context.Context, plan delay.Plan) *realRun {
	d := x.sites()
	if d == nil {
		return x.runPlain(ctx)
	}
	os.Remove(d.log)
	run := x.runOnce(ctx, d.run, d.Orders(x.top, plan, d.log))
	if run == nil {
		return nil
	}
	text, _ := os.ReadFile(d.log) // without which the run counts as one without delays
	log := delay.ParseLog(string(text))
	if run.delays, run.isSurvey = plan.TakenIn(log), plan == nil; run.isSurvey {
		x.survey = log
	}
	return x.noteLength(run)
}

// runNextPlan runs the test with new delays. Now and then it has none, to learn of the sites that only some runs reach.
func (x *realTest) runNextPlan(ctx context.Context) *realRun {
	const surveyEvery = 16
	if x.planner == nil {
		x.planner = delay.NewPlanner(x.planSeed, x.bound)
	}
	var plan delay.Plan
	if x.plans++; x.plans%surveyEvery != 0 {
		plan = x.planner.Next()
	}
	run := x.runDelayed(ctx, plan)
	if run != nil && run.isSurvey {
		x.planner.Add(x.survey)
	}
	return run
}

// count returns in how many of some runs a failure has occurred. It stops once isDecided says so, given that and the runs so far.
func count(is symptom, run func() *realRun, isDecided func(failed, runs int) bool) (failed, runs int) {
	for !isDecided(failed, runs) {
		next := run()
		if next == nil {
			break
		}
		if runs++; next.has(is) {
			failed++
		}
	}
	return failed, runs
}

// A baseline says how often a failure occurs without delays.
type baseline struct{ failed, runs int }

// rate returns the share of the runs that have had it; 0 if there are none.
func (b baseline) rate() float64 { return float64(b.failed) / float64(max(b.runs, 1)) }

// measure extends a baseline to so many runs.
func (x *realTest) measure(ctx context.Context, is symptom, b *baseline, runs int) {
	failed, more := count(is, func() *realRun { return x.runPlain(ctx) }, func(_, more int) bool { return b.runs+more >= runs })
	b.failed, b.runs = b.failed+failed, b.runs+more
}

// firstBaseline returns a baseline that is long enough to begin with. That of a slow test is shorter.
func (x *realTest) firstBaseline(ctx context.Context, is symptom) (b baseline) {
	if x.measure(ctx, is, &b, 3); x.isQuick() || b.failed > 0 {
		x.measure(ctx, is, &b, countedRuns)
	}
	return b
}

// isOfHaste reports whether a failure occurs only if a run follows another quickly, given the baseline of such runs. If so, all further
// runs are spaced, and the failure counts if one of those has it.
func (x *realTest) isOfHaste(ctx context.Context, is symptom, b baseline) bool {
	if x.isSpaced || !x.isQuick() || b.failed < 2 {
		return false
	}
	x.isSpaced = true
	enough := 5 * b.runs / b.failed // so a true flake stays away less than once in a hundred times
	failed, runs := count(is, func() *realRun { return x.runPlain(ctx) }, func(failed, runs int) bool { return failed > 0 || runs >= enough })
	x.isSpaced = failed == 0 && runs >= enough
	return x.isSpaced
}

// expect limits further runs to about the time in which a failure has occurred. A hang then no longer costs a minute.
func (x *realTest) expect(f trial.Failure, took time.Duration) {
	if f.How.IsHang() {
		took = x.usual
	}
	x.limit = 3*max(took, x.usual) + x.bound + time.Second
}
