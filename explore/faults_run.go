package explore

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/finding"
)

// An executor carries out the steps of one trial, each on a goroutine of its own. Every wait of a step
// has a limit, so all faults end whatever the system does.
type executor struct {
	options
	t       *T
	strict  *fault.Injector // its errors fail the trial
	in      *fault.Injector // its errors are only logged
	cluster faultplan.Cluster
	nodes   map[string]*member
	able    map[string][]string // by kind: the nodes that it works on

	operator operator

	ctx  context.Context // ends the waits of all steps, once the trial has its verdict
	stop context.CancelFunc

	slowest atomic.Int64 // see observe; in nanoseconds

	active atomic.Int64 // steps that have been triggered, and whose nodes are not back yet
	begun  atomic.Int64 // steps that have been triggered
}

// methodOfExecutor begins the names of the functions whose messages belong to the test's call of Faults.
const methodOfExecutor = "github.com/distkit/dist/explore.(*executor)."

// A progress tells later steps how far one is.
type progress struct {
	triggered, injected, undoing, healed context.Context
	trigger, inject, undo, heal          context.CancelFunc
	reached                              bool // to be read when all steps have ended
}

// run executes steps. It returns them up to the last one that it has reached, with the file patterns and
// the sites that they were given.
func (x *executor) run(steps []faultplan.Step) []faultplan.Step {
	defer x.t.scope.Pace.Limit()()
	steps = slices.Clone(steps)
	all := make([]progress, len(steps))
	for _, r := range x.roles { // a step may first ask when there is no holder
		x.poll(x.paced(faultplan.Patience), slowPoll, func() bool { return r.look(x).last != "" })
	}
	began := time.Now()
	var wg sync.WaitGroup
	for i := range all {
		p := &all[i]
		p.healed, p.heal = context.WithCancel(x.ctx)
		p.undoing, p.undo = context.WithCancel(p.healed)
		p.injected, p.inject = context.WithCancel(p.undoing)
		p.triggered, p.trigger = context.WithCancel(p.injected)
	}
	for i := range steps {
		s, p := &steps[i], &all[i]
		var next *progress
		if s.Across && i+1 < len(steps) && !steps[i+1].Healed { // which would wait for this one
			next = &all[i+1]
		}
		wg.Go(func() {
			defer p.heal()
			x.sleep(time.Duration(s.At) - time.Since(began))
			if s.With && i > 0 {
				<-all[i-1].triggered.Done()
			}
			if s.Then && i > 0 {
				<-all[i-1].injected.Done()
			}
			if s.Healed {
				for earlier := range i {
					<-all[earlier].healed.Done()
				}
			}
			if p.reached = !x.decided(); p.reached { // the operations that it waits for may be what causes a crash
				x.expect(s.On, fastPoll)()
				x.sleep(time.Duration(s.After))
			}
			p.trigger()
			x.t.scope.Pace.Refill() // the fault is to meet operations
			if s.Args.Files == faultplan.AnyFile {
				s.Args.Files = x.pattern(i, *s)
			}
			if p.reached && !x.decided() {
				*s = x.step(i, *s, p, next)
			} else {
				x.t.miss(i, "not reached")
			}
		})
	}
	wg.Wait()
	x.revive()
	x.finishActions()
	for len(steps) > 0 && !all[len(steps)-1].reached {
		steps = steps[:len(steps)-1]
	}
	return steps
}

// decided reports whether more steps cannot change the trial's verdict. After a crash they would mostly wait
// for operations that never come, and lengthen the plan. But that crash may be a known one.
func (x *executor) decided() bool {
	return x.ctx.Err() != nil || len(x.t.spec.known) == 0 && slices.ContainsFunc(x.cluster.Nodes, x.in.HasCrashed)
}

// pattern draws the files of a step from those that the nodes have had so far.
func (x *executor) pattern(i int, s faultplan.Step) string {
	if x.ctx.Err() != nil {
		return ""
	}
	r, sizes := rand.New(rand.NewPCG(x.t.spec.plan.Seed, uint64(2+i))), x.inventory(x.cluster.Nodes).Files
	weight := x.t.spec.files.weight
	if faultplan.Harms(s.Kind) { // any byte is as likely to rot as any other
		weight = func(pattern string) float64 { return float64(sizes[pattern]) }
	}
	chosen, sum := "", 0.0
	for _, p := range slices.Sorted(maps.Keys(sizes)) {
		w := weight(p)
		if sum += w; r.Float64()*sum < w {
			chosen = p
		}
	}
	return chosen
}

// step injects the fault of a step that has been triggered, and undoes it. It returns the step as it is
// to be replayed. next is the progress of the step that it lasts across, or nil.
func (x *executor) step(i int, s faultplan.Step, own, next *progress) faultplan.Step {
	nodes := x.resolve(s.Nodes)
	var ops []fault.Op
	if s.Kind != fault.Action {
		nodes = slices.DeleteFunc(nodes, func(node string) bool { return !slices.Contains(x.able[s.Kind], node) })
		ops = x.ops(s, nodes, x.resolve(s.Peers))
	}
	if len(nodes) == 0 || ops == nil && s.Kind != fault.Action {
		x.t.Logf("explore: step %d skipped, because no node matches its target: %s", i+1, s.Text(i))
		x.t.miss(i, "skipped: no target")
		return s
	}
	x.t.Logf("explore: step %d: %s", i+1, s.Text(i))
	x.begun.Add(1)
	x.active.Add(1)
	defer x.active.Add(-1)

	switch s.Kind {
	case fault.Action:
		x.act(i, s, nodes, own)
	case fault.Preempt:
		parked := x.preempt(s, ops, own, next)
		if x.t.addParked(i, parked); parked == nil {
			x.t.miss(i, "no goroutine reached the preemption points")
		}
		if !x.t.spec.replay {
			s = withSites(s, parked)
		}
	default:
		x.strike(i, s, ops, own)
	}
	return s
}

// strike applies the ops of a step, and undoes them.
func (x *executor) strike(i int, s faultplan.Step, ops []fault.Op, own *progress) {
	// Targets are independent of each other: one may be restarting, and wait for another to be back.
	var left atomic.Int64
	var effective atomic.Bool
	left.Store(int64(len(ops)))
	var wg sync.WaitGroup
	for _, op := range ops {
		wg.Go(func() {
			until := x.expect(s.Until, slowPoll)
			undo, struck := x.inject(op, s.Reorder)
			defer x.t.scope.Pace.Refill()
			defer undo()
			// Of armed faults, the first that fires lets the next step go.
			if left.Add(-1) == 0 || struck && fault.LifeOf(s.Kind).Armed {
				own.inject()
			}
			if struck {
				effective.Store(true)
				until()
				x.sleep(time.Duration(s.For))
				own.undo() // not later: a restart may need a goroutine that is parked across it
			}
		})
	}
	if wg.Wait(); !effective.Load() && fault.LifeOf(s.Kind).Armed {
		x.t.miss(i, "never fired")
	} else if !effective.Load() {
		x.t.miss(i, "skipped: its nodes were down or restarting")
	}
}

// ops returns what a step amounts to on some nodes; nil if it is nothing.
func (x *executor) ops(s faultplan.Step, nodes, peers []string) (ops []fault.Op) {
	op := fault.Op{Kind: s.Kind, Args: s.Args, Sites: s.Sites, Overlay: fault.Lookup(s.Kind).Layer != fault.Process}
	switch {
	case len(nodes) == 0:
	case faultplan.OnLinks(s.Kind):
		if op.Nodes, op.Peers, op.Both = nodes, peers, s.Both; len(peers) > 1 || len(peers) == 1 && !slices.Equal(nodes, peers) {
			ops = append(ops, op)
		}
	case s.Kind == fault.Partition:
		if op.Nodes, op.Sides = x.cluster.Nodes, [][]string{nodes}; len(nodes) < len(op.Nodes) {
			ops = append(ops, op)
		}
	default:
		if s.Kind == fault.Isolate {
			op.Peers = x.cluster.Nodes
		}
		for _, node := range nodes {
			op.Nodes = []string{node}
			ops = append(ops, op)
		}
	}
	return ops
}

func (x *executor) role(name string) *role { return x.roles[slices.Index(x.cluster.Roles, name)] }

func (x *executor) resolve(targets []faultplan.Target) []string {
	return x.cluster.Resolve(targets, func(name string, former bool) string {
		var h holders
		x.poll(x.paced(faultplan.Patience), slowPoll, func() bool {
			h = x.role(name).look(x)
			return h.last != ""
		})
		if former {
			return h.former
		}
		return h.last
	})
}

// expect returns a function that waits for an event. A role's holder is new if it is first seen after
// the call of expect.
func (x *executor) expect(e faultplan.Event, every time.Duration) (wait func()) {
	var before holders
	if e.New != "" {
		before = x.role(e.New).look(x)
	}
	return func() {
		if e.New != "" {
			x.poll(x.paced(faultplan.Patience), every, func() bool { return x.role(e.New).look(x).handovers > before.handovers })
		}
		if e.Answers > 0 {
			x.awaitAnswers(x.t.answers() + e.Answers)
		}
	}
}

// awaitAnswers waits until the clients have had n answers in all. It is more patient while they keep a
// pace that will soon get there, so that a step means the same on a busy machine.
func (x *executor) awaitAnswers(n int) {
	for rounds := 2; rounds >= 0; rounds-- {
		before := x.t.answers()
		if x.answered(n-before, x.paced(faultplan.Patience)) {
			return
		}
		if now := x.t.answers(); now+rounds*(now-before) < n {
			return
		}
	}
}

// answered lets the clients run at full speed until they have had n more answers, and reports whether
// that was within a limit.
func (x *executor) answered(n int, limit time.Duration) bool {
	defer x.t.scope.Pace.Hurry()()
	ctx, cancel := context.WithTimeout(x.ctx, limit)
	defer cancel()
	return x.t.awaitAnswers(ctx, x.t.answers()+n) == nil
}

// maxSlowness limits how much longer steps wait for a slow system.
const maxSlowness = 10

// observe notes how long the system has taken to serve its first write, or to restart a node.
func (x *executor) observe(took time.Duration) {
	for slowest := x.slowest.Load(); int64(took) > slowest && !x.slowest.CompareAndSwap(slowest, int64(took)); {
		slowest = x.slowest.Load()
	}
}

// paced stretches a limit that suits a system which recovers within a second to the pace of this one.
func (x *executor) paced(limit time.Duration) time.Duration {
	return time.Duration(float64(limit) * min(max(time.Duration(x.slowest.Load()).Seconds(), 1), maxSlowness))
}

// poll waits until a condition holds, for at most some time.
func (x *executor) poll(limit, every time.Duration, holds func() bool) {
	for began := time.Now(); x.ctx.Err() == nil && !holds() && time.Since(began) < limit; {
		x.sleep(every)
	}
}

func (x *executor) sleep(d time.Duration) {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-x.ctx.Done():
		}
	}
}

// apply applies an op that has to work, and reports whether it has. Unless the error is excused, it has
// given the trial its verdict.
func (x *executor) apply(ctx context.Context, op fault.Op) (fault.Op, bool) {
	a, err := x.strict.Apply(ctx, op)
	if fault.UnlessExcused(err) != nil {
		x.stop()
	}
	return a.Op, err == nil
}

// guard, if deferred, makes a failure of the panic of a function of the test.
func (x *executor) guard(what string) {
	if v := recover(); v != nil {
		x.t.Error(finding.Finding{Kind: finding.Unusable}.Text(fmt.Sprintf("explore: %s panicked: %v\n%s", what, v, debug.Stack())))
		x.stop()
	}
}

// conclude notes what the faults since began could not test, and ends a trial in which nothing more is worth checking.
func (x *executor) conclude(began time.Time) {
	x.t.Helper()
	// Having files is not enough: a server may read its configuration there, and keep its data elsewhere.
	wrote := func(node string) bool { return x.in.Inventory(x.t.Context(), node).Modified.After(began) }
	if (x.able[fault.PowerOff] != nil || x.able[fault.PowerOffAt] != nil) && x.ctx.Err() == nil && !slices.ContainsFunc(x.cluster.Nodes, wrote) {
		x.t.leaveOut("loss of unsynced data: no node wrote to its own directory during the faults")
	}
	for _, r := range x.roles {
		if h := r.seen; h.last == "" && h.vacancy != nil && !x.t.Failed() {
			// Its steps were skipped. If that is the rule, the search fails for its unknown verdicts.
			x.t.Error(finding.Finding{Kind: finding.Unknown}.Text(fmt.Sprintf("explore: not checked: no node ever had the role %s: %v", r.name, h.vacancy)))
			return
		}
	}
	if x.t.Failed() || x.t.Context().Err() != nil {
		x.t.FailNow()
	}
}
