package sim

import (
	"cmp"
	"context"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/search/vary"
	"github.com/distkit/dist/internal/sim/cause"
	"github.com/distkit/dist/internal/sim/job"
	"github.com/distkit/dist/internal/sys/trouble"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file runs a trial of plain tests: see job.Plain.

// A PlainTrial describes one such trial. The Simulator says which tests it runs.
type PlainTrial struct {
	Plan    faultplan.Plan // its seed, its schedule and what it varies
	Without []vary.Kind    // see job.Job
	Omit    []string       // see job.Plain
	Singles *[]vary.Single // see job.Job

	// MayRestore lets a process run it that has been restored after other trials. That changes only its cost.
	MayRestore bool
}

// NewPlainTrial returns the trial of a seed, with some rare variations, and without some variations or parts of them.
func NewPlainTrial(seed uint64, with, without []vary.Kind) PlainTrial {
	t := PlainTrial{Plan: faultplan.Plan{Seed: seed}, Without: without}
	if !faultplan.IsLean(seed) {
		t.Plan.Vary = vary.Draw(WithoutDice(seed))
	}
	t.Plan.Vary = t.Plan.Vary.WithRare(with).Without(without)
	return t
}

// Shrunk returns the trial as it has been shrunk.
func (t PlainTrial) Shrunk(to vary.Shrunk) PlainTrial {
	t.Plan, t.Singles = shrunkPlan(t.Plan.Seed, to), &to.Yields
	return t
}

// A PlainRun is the result of a PlainTrial. A test is named as by testing.T.Name, and "" stands for TestMain.
type PlainRun struct {
	Log      *transcript.Test // has no name; its subtests are the top-level tests
	Failures []Failure        // in their order
	Stop     *Stop            // nil unless a limit has ended the trial
	Limits   []job.Limit      // those that have not
	Inputs   *job.Inputs      // nil if they are not known

	SelectsNothing bool // -run or -skip has left out all subtests
	Facts          facts.Simulation
	Efforts        job.Efforts
	CPU            time.Duration
	Service        job.Service
}

// A Stop is a limit of the simulation that has ended a trial.
type Stop struct {
	Test       string // that has met it
	Text       string // one line, the same for all tests that meet it
	Details    string // may be ""
	NeedsNodes bool   // it is no plain test
}

// RunPlain runs a trial. One that outlasts the deadline of ctx has a Stop. The error is the machine's trouble, or context.Canceled.
func (s *Simulator) RunPlain(ctx context.Context, t PlainTrial) (PlainRun, error) {
	run, _, err := s.runPlain(ctx, s.plainJob(t))
	return run, err
}

func (s *Simulator) runPlain(ctx context.Context, j job.Job) (PlainRun, job.Report, error) {
	records := j.Records // see addRecord
	j.Records = false
	j, report, err := s.executePlain(ctx, j)
	if err == nil && report.Plain.CrashedAfter > 0 {
		j, report, err = s.linger(ctx, j, report)
	}
	if err == nil && (records || waitsForLock(report)) {
		err = s.addRecord(ctx, j, &report)
	}
	switch {
	case errors.Is(ctx.Err(), context.Canceled):
		return PlainRun{}, report, ctx.Err()
	case trouble.IsMarked(err):
		return PlainRun{}, report, err
	}
	return s.plainRun(j, report, err), report, nil
}

// linger follows a trial that has crashed after its tests. A real process would be gone by then, unless another test kept it alive, and
// TestMain would not have cleaned up in that case. So it returns a trial that waits before TestMain goes on, if that crashes too.
func (s *Simulator) linger(ctx context.Context, j job.Job, report job.Report) (job.Job, job.Report, error) {
	longer := j
	longer.Plain = new(*j.Plain)
	longer.Plain.Linger = report.Plain.CrashedAfter + time.Second
	lingering, err := s.execute(ctx, longer)
	switch {
	case err == nil && isLateCrash(lingering):
		lingering.CPU += report.CPU
		return longer, lingering, nil
	case trouble.IsMarked(err):
		return j, report, err
	}
	return j, report, nil
}

// watchdogTime is the time after the tests from which a crash that none of them has started is taken for a watchdog of TestMain.
const watchdogTime = 5 * time.Second

// isLateCrash reports whether a trial that has lingered has had a data race, or has crashed and the tests are to blame.
func isLateCrash(r job.Report) bool {
	return r.Ordinary.Exit != "" && (r.Races != nil || r.Plain.EndedBy != "" || r.Facts.Length-r.Plain.TestsEndAt < watchdogTime)
}

// DebugPlain is like [Simulator.Debug].
func (s *Simulator) DebugPlain(ctx context.Context, t PlainTrial, fingerprint string, tell func(string)) error {
	j, _, err := s.executePlain(ctx, s.plainJob(t))
	if err != nil {
		return err
	}
	return s.debug(ctx, j, fingerprint, tell)
}

func (s *Simulator) plainJob(t PlainTrial) job.Job {
	if IsShared(t.Plan.Seed) {
		return s.sharedJob(t)
	}
	return s.wholeJob(t)
}

// wholeJob keeps those settings of the user's environment that tests with nodes do without.
func (s *Simulator) wholeJob(t PlainTrial) job.Job {
	plan := t.Plan
	plan.Seed = WithoutDice(plan.Seed)
	j := s.newJob(trial.Spec{Plan: plan, Discard: true})
	j.Plain, j.Without, j.Singles, j.MayRestore = &job.Plain{Omit: t.Omit}, t.Without, t.Singles, t.MayRestore
	j.Plain.HasDice = plan.Seed != t.Plan.Seed || IsShared(plan.Seed)
	j.Env = slices.DeleteFunc(j.Env, func(v string) bool { return strings.HasPrefix(v, "TMPDIR=") })
	if zone, ok := s.launch.lookup("TZ"); ok {
		j.Env = append(j.Env, "TZ="+zone)
	}
	addTempDir := func(variable, real string) {
		dir := tempDirLike(real)
		j.Env, j.Plain.TempDirs = append(j.Env, variable+"="+dir), append(j.Plain.TempDirs, dir)
	}
	dir, _ := s.launch.lookup("TMPDIR")
	addTempDir("TMPDIR", cmp.Or(dir, "/tmp"))
	if dir, _ := s.launch.lookup("GOTMPDIR"); dir != "" {
		addTempDir("GOTMPDIR", dir)
	}
	return j
}

// tempDirLike returns the directory that stands for a real temporary one. It has none of that one's files, but a name of the same
// length, since the path of a socket has to fit into 107 bytes.
func tempDirLike(real string) string {
	const shortest, longest = "/sim", 255
	return shortest + strings.Repeat("_", min(max(len(path.Clean(real)), len(shortest)), longest)-len(shortest))
}

// plainRun returns the result of a job. err is that of its execution.
func (s *Simulator) plainRun(j job.Job, report job.Report, err error) PlainRun {
	r := PlainRun{Log: new(transcript.Test), Facts: report.Facts, CPU: report.CPU, Service: report.Service}
	if report.Ordinary == nil { // the process has left no report, or has printed too much
		r.Stop = stopAt(err)
		return r
	}
	o := s.outputOf(*report.Ordinary)
	o.Observed, o.Races, o.length, o.hasLingered = *report.Plain, report.Races, report.Facts.Length, j.Plain.Linger > 0
	r.Log, r.Limits, r.Inputs, r.Failures = o.log, o.Limits, o.Inputs, o.checks()
	r.SelectsNothing, r.Efforts = o.selectsNothing(), o.Efforts
	switch {
	case report.Problem != "":
		r.Stop = stopAt(limitAt(report.Stack, report.Problem))
		r.Stop.Test = o.workedFor(o.EndedBy)
	case o.IsSearch:
		r.Stop = &Stop{Test: transcript.Top(o.workedFor(o.EndedBy)), Text: "it has nodes", NeedsNodes: true}
	case o.IsCutOff:
		r.Stop = &Stop{Test: o.workedFor(""), Text: tooSlow, Details: strings.TrimSpace(whereItHangs(o.Hang))}
	default:
		r.Failures = o.withEnd(r.Failures)
	}
	r.addStuck(o, s.test.Leaks, cause.HasCycle(report.Record))
	for _, f := range r.Failures {
		if f.How == Panic && strings.Contains(f.Message, "stack overflow") {
			r.Limits = append(r.Limits, job.Limit{Test: f.Test, Request: "a stack of more than 128 MiB"})
		}
	}
	return r
}

// addStuck makes failures of the goroutines that are stuck for good: with leaks of all, and otherwise of a cycle of locks.
func (r *PlainRun) addStuck(o testOutput, leaks, hasCycle bool) {
	stuck, first := r.Facts.Stuck, slices.IndexFunc(r.Facts.Stuck, isDeadlocked)
	switch n := len(r.Failures); {
	case n > 0 && r.Failures[n-1].How.IsHang():
		r.Failures[n-1].HasCycle = hasCycle
	case n > 0, r.Stop != nil: // which may have left them
	case leaks:
		r.Failures = o.stuck(stuck)
	case hasCycle && first >= 0:
		r.Failures = o.stuck(stuck[first : first+1])
		r.Failures[0].Text, r.Failures[0].HasCycle = describeCycle(stuck[first]), true
	default:
		return
	}
	r.Facts.Stuck = nil
}

const tooSlow = "a trial takes longer than -timeout"

// stopAt returns the Stop for the error of a trial.
func stopAt(err error) *Stop {
	if errors.Is(err, context.DeadlineExceeded) || errors.As(err, new(cutOff)) {
		return &Stop{Text: tooSlow}
	}
	limit := trial.Unsupported{Text: err.Error()}
	errors.As(err, &limit)
	limit.Callers = slices.DeleteFunc(slices.Clone(limit.Callers), stack.Frame.IsStandard)
	_, details, _ := strings.Cut(limit.Error(), "\n")
	return &Stop{Test: limit.Test, Text: excerpt.FirstLine(limit.Text), Details: details}
}
