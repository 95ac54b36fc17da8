package execute

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/message"
	"github.com/distkit/dist/internal/search/trial"
)

// An Executor carries out the steps of one trial. Report and Calls are safe for concurrent use.
type Executor struct {
	Config
	created           time.Time
	cluster           faultplan.Cluster
	members           map[string]*member
	roles             map[string]*role
	able              map[string][]string // by kind: the nodes that steps may apply it to
	drawn             bool                // the steps were drawn, not replayed, so they may be aimed at other targets
	failpoints, early []string            // see beginPoints

	grouped     bool           // the cluster has several groups
	traffic     *fault.Traffic // nil unless the cluster is grouped or replies may be lost
	outages     outages
	servers     []string // of a grouped cluster: see fault.Injector.Servers
	supervising atomic.Bool
	own         ownConnections

	lasting context.Context // ends with the trial
	ctx     context.Context // canceled when the trial fails, which ends the waits of all steps
	stop    context.CancelFunc

	operator operator
	journal  journal
	messages messages
	recess   recess
	calls    sync.Map // see Calls

	slowest atomic.Int64 // see Observe; in nanoseconds
	active  atomic.Int64 // steps that have been triggered, and whose nodes are not back yet
	begun   atomic.Int64 // steps that have been triggered
}

// New returns an Executor that works until ctx ends. The error reports an invalid role name.
func New(ctx context.Context, c Config) (*Executor, error) {
	x := &Executor{
		Config: c, cluster: faultplan.Cluster{Nodes: c.Targets}, lasting: ctx, created: time.Now(), operator: operator{turn: newTurn()},
		members: make(map[string]*member), roles: make(map[string]*role), able: make(map[string][]string),
	}
	for _, node := range c.Targets {
		x.members[node] = &member{name: node, pid: c.Nodes.PID(node), turn: newTurn()}
	}
	for _, r := range c.Roles {
		if err := x.cluster.CheckRole(r.Name); err != nil {
			return nil, err
		}
		x.cluster.Roles = append(x.cluster.Roles, r.Name)
		x.roles[r.Name] = &role{Role: r, turn: newTurn()}
	}
	all := c.Lenient.Nodes()
	x.messages.watcher = message.NewWatcher(all, !c.Virtual)
	x.messages.watcher.Name = c.Namer
	x.grouped = slices.ContainsFunc(all, func(n fault.Node) bool { return n.Group != all[0].Group })
	if x.grouped {
		x.servers = c.Lenient.Servers()
	}
	if x.grouped || c.Replies {
		x.traffic = c.Lenient.Traffic()
	}
	x.ctx, x.stop = context.WithCancel(ctx)
	return x, nil
}

// Explore executes steps that were drawn from a space of [Executor.Survey]. Then, on the healed cluster, it tries
// each action that has not succeeded in this trial and is not listed in proven.
func (x *Executor) Explore(space faultplan.Space, steps []faultplan.Step, proven []string) {
	x.able, x.drawn, x.Replies = space.Kinds, true, space.Replies
	if s, ok := faultplan.RareCrash(x.Seed, space, x.Points); ok {
		steps = append(steps, s)
	}
	if x.Restrict != nil {
		for i := range steps {
			steps[i] = x.Restrict(steps[i])
		}
	}
	defer x.begin()()
	defer x.watch(steps)()
	defer x.beginPoints(space.Failpoints)()
	x.run(steps)
	// An action may hit any node, so no action runs in a trial that destroys data.
	if slices.ContainsFunc(steps, func(s faultplan.Step) bool { return faultplan.Harms(s.Kind) }) {
		return
	}
	for _, action := range space.Actions {
		if !slices.Contains(proven, action) {
			x.prove(action, space.Clients)
		}
	}
}

// Replay executes steps that have each passed [Executor.Admit].
func (x *Executor) Replay(steps []faultplan.Step) {
	defer x.begin()()
	defer x.watch(steps)()
	x.run(steps)
}

// begin prepares for the first step. Call end after the last step.
func (x *Executor) begin() (end func()) {
	began, unlimit := time.Now(), x.Clients.Limit()
	var watcher sync.WaitGroup
	watcher.Go(x.watchCrashes)
	for _, name := range x.cluster.Roles { // find the holder now: a step may first ask at a time when there is none
		x.holders(name)
	}
	return func() {
		unlimit()
		x.noteUntested(began)
		x.stop()
		watcher.Wait()
	}
}

// noteUntested records what drawn steps cannot have tested since began: unused links, and a disk without writes.
func (x *Executor) noteUntested(began time.Time) {
	if x.ctx.Err() != nil || !x.drawn {
		return
	}
	x.noteUnusedLinks()
	needsDisk := func(kind string) bool { return x.able[kind] != nil && fault.Lookup(kind).Needs&fault.NeedDisk != 0 }
	// Having files is not enough: a server may read its configuration there, and keep its data elsewhere.
	wrote := func(node string) bool { return x.Lenient.Inventory(x.lasting, node).Modified.After(began) }
	if slices.ContainsFunc(x.Named, needsDisk) {
		const why = "no node wrote to its own directory during the faults, so none could lose unsynced data"
		x.journal.addEvidence(evidence.Disk.Item("", slices.ContainsFunc(x.Targets, wrote), evidence.Always, why))
	}
}

// Stop ends the steps, and undoes their faults. It is safe for concurrent use.
func (x *Executor) Stop() { x.stop() }

// decided reports whether more steps cannot change the trial's verdict. After a crash they would mostly wait
// for operations that never come, and lengthen the plan.
func (x *Executor) decided() bool {
	return x.ctx.Err() != nil || slices.ContainsFunc(x.Targets, x.Nodes.Crashed)
}

// crashPoll is the interval between checks for crashes. A goroutine of the test that has made a node exit has at least that long
// to mark the exit as expected.
const crashPoll = 500 * time.Millisecond

// watchCrashes confirms the crashes of the targets, so that the trial does not wait for the remaining steps. An action may expect
// an exit until the action has been undone. After the last step it is too late to expect a crash, since steps have been skipped
// because of it.
func (x *Executor) watchCrashes() {
	seen := make(map[string]bool)
	for ; x.ctx.Err() == nil; x.sleep(crashPoll) {
		for _, node := range x.Targets {
			crashed := !x.operator.taken() && x.Nodes.Crashed(node)
			if crashed && seen[node] {
				x.Nodes.Confirm(node)
			}
			seen[node] = crashed
		}
	}
	for _, node := range x.Targets {
		if x.Nodes.Crashed(node) {
			x.Nodes.Confirm(node)
		}
	}
}

// excuse counts the error of a function of the test, unless the end of the trial may have caused it.
func (x *Executor) excuse(e *excuse.Excuse, subject string, err error) {
	if x.ctx.Err() == nil {
		use := e.Once(subject, trial.Text(err.Error()))
		x.journal.update(func(r *Report) { r.Excuses = append(r.Excuses, use) })
	}
}

// fail fails the trial, and ends the steps.
func (x *Executor) fail(f finding.Finding, format string, args ...any) {
	x.Test.Fail(f, "explore: "+fmt.Sprintf(format, args...))
	x.stop()
}
