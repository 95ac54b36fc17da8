package harness

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/observe"
	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/search/execute"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/infra"
	"github.com/distkit/dist/internal/sys/sleep"
	"github.com/distkit/dist/internal/text/nodeset"
)

// FaultOptions are the options of a call of Faults.
type FaultOptions struct {
	execute.Functions
	Kinds []string      // the kinds of fault to draw, without duplicates
	Named []string      // the kinds that the test has asked for by name
	Lease time.Duration // 0 if it has stated none
}

// faults is what a trial's call of Faults has done.
type faults struct {
	called atomic.Bool

	mu       sync.Mutex
	executor *execute.Executor // nil until the steps begin
	space    faultplan.Space
	adapted  []string
	exposed  int
	isOver   bool // see stop
}

// Faults is explore.T.Faults. tb is that T.
func (t *Trial) Faults(tb testing.TB, c *dist.Cluster, o FaultOptions) {
	if t.faults.called.Swap(true) {
		t.Refuse("explore: Faults: called twice in one trial: call it once, with all nodes")
	}
	outer := t.callers.behalf.Swap(new(stack.Callers()))
	defer t.callers.behalf.Store(outer)
	x, err := t.newExecutor(tb, c, o)
	if err != nil {
		t.Refuse("explore: Faults: %v", err)
	}

	t.phases.enter(trial.AwaitingService)
	began := time.Now()
	for _, gate := range t.scope.Tally.Gates() {
		if err := gate.Served(); err != nil {
			x.Test.Fail(finding.Classify(finding.Unusable, err), err.Error())
			t.exit()
		}
	}
	x.Observe(time.Since(began))

	t.phases.enter(trial.Injecting)
	defer t.phases.enter(trial.Checking)
	if t.spec.Replay {
		t.replay(x, o)
	} else {
		t.explore(tb, x, o)
	}

	t.abortIfDecided()
	if t.Failed() || t.ctx.Err() != nil { // there is no point in checking anything else
		t.FailNow()
	}
	if err := x.Vacancy(); err != nil { // if most trials end this way, the search fails for its unknown verdicts
		x.Test.Fail(finding.Finding{Kind: finding.Unknown}, "explore: not checked: "+err.Error())
	}
	t.phases.enter(trial.Checking)
	t.awaitRecovery(x)
	t.awaitConvergence()
}

// awaitConvergence lets the checks of observations run on the healed cluster. A failure ends the trial.
func (t *Trial) awaitConvergence() {
	wait := observe.Remaining(t.scope)
	if wait == 0 || t.Failed() {
		return
	}
	const awake = 2 * time.Second // as during a long fault; their operations would only cost time
	defer t.scope.Pace.Limit()()
	defer t.scope.Pace.Doze(awake)()
	t.scope.Pace.Refill()
	for ; wait > 0 && sleep.For(t.ctx, wait) == nil; wait = observe.Remaining(t.scope) {
		observe.Poll(t.scope)
	}
	if t.Failed() || t.ctx.Err() != nil {
		t.FailNow()
	}
}

// awaitRecovery fails the trial if some clients are not served again. The trial continues, because the clients' history may
// show a more serious failure.
func (t *Trial) awaitRecovery(x *execute.Executor) {
	damaged := slices.ContainsFunc(x.Targets, func(node string) bool { return x.Lenient.Harm(node) == fault.Damaged })
	for _, gate := range t.scope.Tally.Gates() {
		if gate.Recovered == nil {
			continue
		}
		if err := gate.Recovered(damaged); err != nil {
			x.Test.Fail(finding.Classify(finding.Unusable, err), err.Error())
		}
	}
}

// explore draws steps, and executes them.
func (t *Trial) explore(tb testing.TB, x *execute.Executor, o FaultOptions) {
	x.AwaitClients()
	space, refused := x.Survey(o.Kinds)
	for _, kind := range o.Kinds {
		if infra.IsMarked(refused[kind]) { // no reason to leave out any kind
			t.Refuse("explore: Faults: %v", refused[kind])
		}
		if t.isOptional(kind, o) {
			delete(refused, kind)
		}
	}
	space.DefaultSites = space.Kinds[fault.Preempt] != nil && t.isOptional(fault.Preempt, o)
	for _, kind := range o.Kinds {
		if errors.Is(refused[kind], fault.ErrUnprepared) {
			t.Refuse("explore: Faults: %v", refused[kind])
		}
	}
	if space.Replies {
		delete(refused, fault.Sever)
	}
	leftOut := reasons(refused)
	hasFaults := space.Replies || slices.ContainsFunc(o.Kinds, func(kind string) bool { return space.Kinds[kind] != nil })
	if !hasFaults && (space.Actions == nil || leftOut != nil) { // actions are enough only if the test has asked for nothing else
		text := "explore: Faults: none of the faults can be injected, so the trials would test nothing:\n" + strings.Join(leftOut, "\n")
		if !slices.ContainsFunc(o.Kinds, func(kind string) bool { return t.causeOf(kind, refused[kind], o) != evidence.Allowed }) {
			tb.Skip(text)
		}
		t.Refuse("%s", text)
	}
	t.scope.Tally.AddEvidence(t.evidenceOfKinds(o, refused)...)
	defer t.beginSteps(x, space)()
	x.Explore(space, faultplan.DrawWanted(t.spec.Plan.Seed, space, t.spec.Wanted), t.spec.Proven)
	if o.Lease > 0 {
		t.scope.Tally.AddEvidence(evidenceOfOutage(o.Lease, space, x.Report()))
	}
}

// isOptional reports whether a kind of fault is a default that many systems have no use for. It is then never a gap.
func (t *Trial) isOptional(kind string, o FaultOptions) bool {
	isExtra := fault.OnMessages(kind) || kind == fault.Preempt && !t.test.Instrumented
	return isExtra && !slices.Contains(o.Named, kind)
}

// reasonOf returns the first line of a refusal, without the op that was tried.
func reasonOf(refusal error) string {
	reason, _, _ := strings.Cut(cmp.Or(errors.Unwrap(refusal), refusal).Error(), "\n")
	return reason
}

// reasons returns a line for each reason why kinds cannot be injected.
func reasons(refused map[string]error) (lines []string) {
	kinds := make(map[string][]string)
	for _, kind := range slices.Sorted(maps.Keys(refused)) {
		reason := reasonOf(refused[kind])
		kinds[reason] = append(kinds[reason], kind)
	}
	for _, reason := range slices.Sorted(maps.Keys(kinds)) {
		lines = append(lines, strings.Join(kinds[reason], ", ")+": "+reason)
	}
	return lines
}

// replay executes the steps of the plan, if they fit.
func (t *Trial) replay(x *execute.Executor, o FaultOptions) {
	plan := t.spec.Plan
	if len(plan.Steps) > 0 && plan.Nodes != nil && !slices.Equal(plan.Nodes, x.Targets) {
		t.misfit(trial.Misfit{Step: 1}, "step 1 and those after it were generated for the nodes %s, but Faults was given %s", nodeset.Format(plan.Nodes), nodeset.Format(x.Targets))
	}
	if !x.Virtual && plan.Outlasts(defaultLimit) {
		t.misfit(trial.Misfit{Step: 1, Unavailable: true, TooLong: true}, "the steps take too long for real processes: replay them where the test can be simulated")
	}
	var steps []faultplan.Step
	for i, saved := range plan.Steps {
		s, changes := x.Adapt(saved)
		steps = append(steps, s)
		t.faults.noteChanges(changes)
		switch err := x.Admit(s); {
		case errors.Is(err, fault.ErrUnprepared), infra.IsMarked(err):
			t.Refuse("explore: Faults: %v", err)
		case errors.Is(err, preempt.ErrNotInstrumented) && plan.IsSimulated():
			t.misfit(trial.Misfit{Step: i + 1, NoSites: true}, "step %d preempts a goroutine, but outside a simulation %s", i+1, reasonOf(err))
		case errors.Is(err, fault.ErrUnavailable):
			t.misfit(trial.Misfit{Step: i + 1, Unavailable: true}, "step %d (%v) cannot be executed on this machine: %v", i+1, saved, err)
		case err != nil:
			t.misfit(trial.Misfit{Step: i + 1}, "step %d (%v) cannot be executed: %v", i+1, saved, err)
		}
	}
	space, _ := x.Survey(o.Kinds) // the plan needs none of the kinds that are refused
	defer t.beginSteps(x, space)()
	x.Replay(steps)
}

func (f *faults) noteChanges(changes []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.adapted = append(f.adapted, changes...)
}

// beginSteps records that an executor is about to run its steps. Call end after the steps.
func (t *Trial) beginSteps(x *execute.Executor, space faultplan.Space) (end func()) {
	f := &t.faults
	before, _ := x.Clients.Counts()
	leave := t.exits.enterFaults(x.Deprived)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.executor, f.space = x, space
	if f.isOver {
		x.Stop()
	}
	return func() {
		leave()
		after, _ := x.Clients.Counts()
		f.mu.Lock()
		defer f.mu.Unlock()
		f.exposed = after - before
	}
}

// stop ends the steps of a trial that has failed. Later steps would cost time, and shrinking would have to find out that they do
// not matter.
func (f *faults) stop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.isOver = true; f.executor != nil {
		f.executor.Stop()
	}
}

// calls returns the functions of the test that steps are waiting for.
func (f *faults) calls() []execute.Call {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.executor == nil {
		return nil
	}
	return f.executor.Calls()
}

// recessEnd is execute.Executor.RecessEnd.
func (f *faults) recessEnd() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.executor == nil {
		return time.Time{}
	}
	return f.executor.RecessEnd()
}

// report adds the steps to a result. The plan of a replay stays as it is.
func (f *faults) report(r *trial.Result, replay bool) {
	if len(r.Plan.Steps) > 0 && !f.called.Load() {
		r.Unused = &trial.Failure{Text: "step 1 was not executed: the test does not call Faults", Misfit: &trial.Misfit{Step: 1}}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.executor == nil {
		return
	}
	done := f.executor.Report()
	r.Space = f.space
	r.Exposed = f.exposed
	r.Steps = done.Results
	r.Outage = done.Outage
	r.Points, r.Adapted = done.Points, append(r.Adapted, f.adapted...)
	r.EvidenceItems = done.EvidenceItems
	r.Excuses = append(r.Excuses, done.Excuses...)
	if r.Hits == nil {
		r.Hits = make(map[string]int64)
	}
	maps.Copy(r.Hits, done.Hits)
	if !replay {
		r.Plan.Nodes = f.space.Nodes
		r.Plan.Steps = done.Steps[:done.Reached]
		r.Steps = done.Results[:done.Reached]
	}
}
