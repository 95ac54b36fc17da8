package explore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/execute"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/harness"
)

// Started calls f after each restart of a node, to start the node's server again. Programs and functions
// run by [dist.Cluster.Serve] do not need it. f should return once the node is serving. It may be called
// for several nodes at once.
//
// An error fails the trial. But if other faults were active during the call, the node is restarted once more after
// they have healed, and only an error from that second call counts.
func Started(f func(ctx context.Context, n *dist.Node) error) Option {
	return func(o *options) {
		if o.started = f; f == nil {
			o.err = errors.New("the function given to Started is nil")
		}
	}
}

// Role lets faults target the node that f returns, such as the leader, and be timed to the moment when
// the role moves to another node. The name is one word, which plans use to refer to that node.
//
// f is called when a step starts, and every 10 to 30 ms while a step waits for the role to change.
// It returns nil or an error if no node has the role; steps then target the last node that had it. Its
// context expires after 250 ms, and a call that takes longer is abandoned.
func Role(name string, f func(ctx context.Context) (*dist.Node, error)) Option {
	return func(o *options) {
		if o.roles = append(o.roles, &role{name: name, find: f}); f == nil {
			o.err = fmt.Errorf("the function of role %q is nil", name)
		}
	}
}

// Only replaces the default kinds of fault. Kinds are named as in [dist.Fault]: "kill", "pause",
// "cut" and so on. docs/reference/fault-kinds.md lists them. For [Exchanges], it takes the ways to break an exchange, and
// for [DiskErrors] the errors.
func Only(kinds ...string) Option {
	return func(o *options) {
		if o.only = append(o.only, kinds...); len(kinds) == 0 {
			o.err = errors.New("Only was given no kind of fault: pass at least one, or do not call Faults")
		}
	}
}

// Also adds kinds of fault to the defaults, or to the kinds given to [Only]: "disk-fail", "clock-step",
// "flip-bits", "replace" and so on. Name only the faults that the system promises to survive.
func Also(kinds ...string) Option {
	return func(o *options) { o.also = append(o.also, kinds...) }
}

// Without leaves out kinds of fault that the system does not promise to survive, or whose failures are known. Unlike [Only], it
// keeps the other defaults, those of later releases too. Leaving out "kill" or "power-off" also leaves out the same crash at a file
// operation. Leaving out "partition" or "isolate" leaves out every default that blocks links: cuts, severed links, and
// faults that keep losing or delaying a message when it is sent again. Like Only, it also takes the names that [Exchanges]
// and [DiskErrors] list, such as "lost-reply" and "eio".
func Without(kinds ...string) Option {
	return func(o *options) { o.without = append(o.without, kinds...) }
}

// Lease declares how long the system's leases, locks or visibility timeouts last: up to two minutes of real time, or up
// to a day in a simulation. Many trials then include an outage or a wait longer than d; without Lease, few outages
// exceed three seconds. Without Lease, a trial that runs workload.Lock uses that lock's TTL as d, if it is at most two
// minutes. In [Exchanges], retries and held requests outlast d. [Interleavings] only waits longer, by d, before it
// gives up on a request.
func Lease(d time.Duration) Option {
	return func(o *options) {
		o.lease = max(o.lease, d)
		if d < time.Millisecond {
			o.err = leaseError(d)
		}
	}
}

func leaseError(d time.Duration) error {
	return fmt.Errorf("Lease(%v): pass a duration from 1ms to %v, or to %v in a search with the word simulate; shorten a longer lease, or speed up the nodes' clocks",
		d, faultplan.MaxLease, faultplan.MaxVirtualLease)
}

// Faults injects a few seconds of faults into the running nodes of c, which may be a group. It returns
// when all faults have healed and the crashed nodes have restarted. A node that does not come back fails
// the trial, unless its files were damaged. Call Faults once per trial, on the trial's goroutine, while
// clients are running. If a workload is running, Faults first waits for an acknowledged write, for up to
// the workload's Liveness timeout.
//
// If c is a group, Faults also breaks its links to the groups that it depends on, which keep running, and loses
// replies to the test's own clients. A node may exit while its dependencies are unreachable, and is restarted.
//
// A search generates the faults from the trial's seed; a replay takes them from its plan. The defaults are
// kills, pauses, power failures, stalled disks, cut, severed, reset and slow links, and late and lost messages.
// Crashes may be timed to a file operation or to a message, and may hit all nodes at once.
// If the nodes are instrumented, half of the trials preempt goroutines: see
// docs/reference/explore.md#preemption. If the machine lacks one of the defaults, the search runs the others, and
// reports a skip instead of a pass. A kind that [Only] or [Also] names has to affect something, and the search adds
// trials until it has.
//
// A step that waits for an event, such as an election, gives up after two seconds. If the first successful request or a
// restart has taken more than a second, the step waits twice as long as that took, up to 20 seconds. The kind clock-step
// moves a clock by between one second and one hour, clock-rate runs it at between half and twice its speed, and failpoint
// panics at any failpoint of the program.
//
// The steps end as soon as the trial has failed. If the trial has called [dist.Observation.Converges], some faults last as
// long as the system may take to converge, and Faults returns only when the check has run on the healed cluster.
func (t *T) Faults(c *dist.Cluster, opts ...Option) {
	o := collect(forFaults, opts)
	if c == nil {
		t.trial.Refuse("explore: Faults: the cluster is nil: pass the result of dist.Require")
	}
	if o.lease > t.trial.MaxLease() {
		o.err = leaseError(o.lease)
	}
	if err := o.check(); err != nil {
		t.trial.Refuse("explore: Faults: %v", err)
	}
	t.trial.Faults(t, c, harness.FaultOptions{Functions: o.functions(c), Lease: o.lease, Kinds: o.kinds(), Named: o.namedKinds()})
}

// check returns an error if the options are invalid regardless of the cluster.
func (o *options) check() error {
	known := append(faultplan.Kinds(), fault.DiskReorder)
	named := o.namedKinds()
	for _, kind := range o.without {
		switch {
		case kind == fault.Action, o.actions[kind] != nil && !slices.Contains(known, kind):
			return fmt.Errorf("Without(%q): actions cannot be excluded: remove the option Action instead", kind)
		case slices.Contains(named, kind):
			return fmt.Errorf("Without(%q): Only or Also asks for that kind: remove it from one of them", kind)
		}
	}
	for _, kind := range slices.Concat(named, o.without) {
		if !slices.Contains(known, kind) && o.err == nil {
			return fmt.Errorf("unknown kind of fault %q: use one of %s", kind, strings.Join(known, ", "))
		}
	}
	if slices.Contains(named, fault.DiskReorder) && !slices.Contains(o.kinds(), fault.DiskReorder) {
		return fmt.Errorf("%q only affects power failures: also pass %q or %q", fault.DiskReorder, fault.PowerOff, fault.PowerOffAt)
	}
	return o.err
}

// namedKinds returns the kinds of fault that Only and Also ask for. There, the name of an action means that action, even if a kind
// has the name too. Otherwise a release that adds a kind would inject it into tests that have never asked for it.
func (o *options) namedKinds() []string {
	return slices.DeleteFunc(slices.Concat(o.only, o.also), func(name string) bool { return o.actions[name] != nil })
}

// kinds returns the kinds of fault to draw. It omits actions, which are always drawn.
func (o *options) kinds() []string {
	kinds := o.namedKinds()
	for _, k := range fault.Kinds {
		isLeftOut := slices.ContainsFunc(o.without, func(name string) bool { return leavesOut(name, &k) })
		if o.only == nil && k.Drawn == fault.ByDefault && !isLeftOut {
			kinds = append(kinds, k.Name)
		}
	}
	losesPower := slices.Contains(kinds, fault.PowerOff) || slices.Contains(kinds, fault.PowerOffAt)
	slices.Sort(kinds)
	return slices.DeleteFunc(slices.Compact(kinds), func(name string) bool {
		return name == fault.Action || name == fault.DiskReorder && !losesPower
	})
}

// leavesOut reports whether Without(name) applies to a kind.
func leavesOut(name string, k *fault.Kind) bool {
	return name == k.Name || name == k.LifeCycle.Unarmed || meansPartitions(name) && k.BlocksLinks()
}

// meansPartitions reports whether a name stands for any separation of nodes. A search brings that about with other kinds.
func meansPartitions(name string) bool { return name == fault.Partition || name == fault.Isolate }

// restrict keeps a drawn step from blocking a link by other means than the kinds that Without has left out.
func (o *options) restrict(s faultplan.Step) faultplan.Step {
	if slices.ContainsFunc(o.without, meansPartitions) {
		return s.SparingRetries()
	}
	return s
}

// functions adapts the test's callbacks to the executor, which identifies c's nodes by name.
func (o *options) functions(c *dist.Cluster) execute.Functions {
	nodes := make(map[string]*dist.Node)
	for _, n := range c.Nodes() {
		nodes[n.Name()] = n
	}
	f := execute.Functions{Actions: make(map[string]execute.NodeFunc), Restrict: o.restrict}
	if o.started != nil {
		f.Started = func(ctx context.Context, node string) error { return o.started(ctx, nodes[node]) }
	}
	for name, act := range o.actions {
		f.Actions[name] = func(ctx context.Context, node string) error { return act(ctx, nodes[node].Try()) }
	}
	for _, r := range o.roles {
		f.Roles = append(f.Roles, execute.Role{Name: r.name, Find: r.holder})
	}
	return f
}

type role struct {
	name string
	find func(context.Context) (*dist.Node, error)
}

func (r *role) holder(ctx context.Context) (string, error) {
	n, err := r.find(ctx)
	if err != nil {
		return "", err
	}
	if n == nil {
		return "", errors.New("its function returned no node")
	}
	return n.Name(), nil
}
