package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/fault/nodeset"
	"github.com/distkit/dist/internal/finding"
	"github.com/distkit/dist/internal/private"
)

// An Option changes what [T.Faults] does. An invalid one ends the search.
type Option func(*options)

type options struct {
	started func(context.Context, *dist.Node) error
	roles   []*role
	actions map[string]action
	only    []string
	also    []string
	err     error
}

// Started calls f after each restart of a node, to start the node's server again. Programs and functions
// run by [dist.Cluster.Serve] do not need it. f should return once the node is serving. It may be called
// for several nodes at once.
//
// An error fails the trial. But if other faults were active during the call, the node is restarted
// once more after they have healed, and only an error then counts.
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
// "cut" and so on. docs/reference/explore-faults.md lists them.
func Only(kinds ...string) Option {
	return func(o *options) {
		if o.only = append(o.only, kinds...); len(kinds) == 0 {
			o.err = errors.New("Only was given no kind of fault: pass at least one, or do not call Faults")
		}
	}
}

// Also adds kinds of fault to the default ones, or to those of [Only]: "disk-fail", "clock-step",
// "flip-bits", "replace" and so on. Name only what the system promises to survive.
func Also(kinds ...string) Option {
	return func(o *options) { o.also = append(o.also, kinds...) }
}

// Faults injects a few seconds of faults into the running nodes of c, which may be a group. It returns
// when all faults have healed and the crashed nodes have restarted. A node that does not come back fails
// the trial, unless its files were damaged. Call Faults once per trial, on the trial's goroutine, while
// clients are running. If a workload is running, Faults first waits for an acknowledged write, for up to
// the workload's Liveness timeout.
//
// A search generates the faults from the trial's seed; a replay takes them from its plan. The defaults are
// kills, pauses, power failures, and cut, severed and slow links. Crashes may be timed to a file operation,
// and may hit all nodes at once. If the nodes are instrumented, half of the trials preempt goroutines: see
// docs/reference/races.md. Kinds that the machine or the cluster does not support are left out, and the
// search's summary lists them.
func (t *T) Faults(c *dist.Cluster, opts ...Option) {
	t.Helper()
	x, err := newExecutor(t, t.site(), c, opts)
	if err != nil {
		t.refuse("explore: Faults: %v", err)
	}
	x.ctx, x.stop = context.WithCancel(t.Context())
	defer x.stop()
	t.spec.tracker.enter(awaitingService)
	began := time.Now()
	if err := t.scope.Tally.AwaitService(); err != nil {
		t.Fatal(finding.Classify(finding.Unusable, err).Text(err.Error()))
	}
	x.observe(time.Since(began))
	t.spec.tracker.enter(injecting)
	defer t.spec.tracker.enter(checking)
	steps := t.spec.plan.Steps
	if t.spec.replay {
		if saved := t.spec.plan.Nodes; len(steps) > 0 && saved != nil && !slices.Equal(saved, x.cluster.Nodes) {
			t.misfit("step 1 and those after it were generated for the nodes %s, but Faults was given %s", nodeset.Format(saved), nodeset.Format(x.cluster.Nodes))
		}
		for i, s := range steps {
			if err := x.admit(s); errors.Is(err, fault.ErrUnprepared) {
				t.refuse("explore: Faults: %v", err)
			} else if errors.Is(err, fault.ErrUnavailable) {
				t.unavailable("step %d (%v) cannot be executed on this machine: %v", i+1, s, err)
			} else if err != nil {
				t.misfit("step %d (%v) cannot be executed: %v", i+1, s, err)
			}
		}
	} else {
		space, err := x.space()
		if err != nil {
			t.refuse("explore: Faults: %v", err)
		}
		steps = faultplan.Draw(t.spec.plan.Seed, space)
		t.addSteps(x.cluster.Nodes, anyFileAsAll(steps), 0) // in case they never end
	}
	before := t.scope.Tally.Counts().Operations
	steps = x.run(steps)
	t.addSteps(x.cluster.Nodes, steps, t.scope.Tally.Counts().Operations-before)
	x.conclude(began)
}

// anyFileAsAll returns drawn steps as they can be saved before they have chosen their files.
func anyFileAsAll(steps []faultplan.Step) []faultplan.Step {
	steps = slices.Clone(steps)
	for i := range steps {
		if steps[i].Args.Files == faultplan.AnyFile {
			steps[i].Args.Files = ""
		}
	}
	return steps
}

// check returns what is wrong with the options on any cluster.
func (o *options) check() error {
	known := append(faultplan.Kinds(), fault.DiskReorder)
	for _, kind := range slices.Concat(o.only, o.also) {
		if !slices.Contains(known, kind) && o.actions[kind] == nil && o.err == nil {
			return fmt.Errorf("unknown kind of fault %q: use one of %s", kind, strings.Join(known, ", "))
		}
	}
	if kinds := o.kinds(); slices.Contains(kinds, fault.DiskReorder) && !slices.Contains(kinds, fault.PowerOff) && !slices.Contains(kinds, fault.PowerOffAt) {
		return fmt.Errorf("%q only affects power failures: also pass %q or %q", fault.DiskReorder, fault.PowerOff, fault.PowerOffAt)
	}
	return o.err
}

// kinds returns those of the faults to draw. Actions are always drawn.
func (o *options) kinds() []string {
	kinds := slices.Concat(o.only, o.also)
	for _, k := range fault.Kinds {
		if o.only == nil && k.Drawn == fault.ByDefault {
			kinds = append(kinds, k.Name)
		}
	}
	return slices.DeleteFunc(kinds, func(name string) bool { return name == fault.Action || o.actions[name] != nil })
}

func newExecutor(t *T, at string, c *dist.Cluster, opts []Option) (*executor, error) {
	if c == nil {
		return nil, errors.New("the cluster is nil: pass the result of dist.Require")
	}
	if !t.faultsAt.CompareAndSwap(nil, &at) {
		return nil, errors.New("called twice in one trial: call it once, with all nodes")
	}
	x := &executor{t: t, nodes: make(map[string]*member), able: make(map[string][]string), operator: operator{turn: make(chan struct{}, 1)}}
	for _, opt := range opts {
		if opt == nil {
			return nil, errors.New("an option is nil")
		}
		opt(&x.options)
	}
	if err := x.check(); err != nil {
		return nil, err
	}
	seeds := fault.NewSeeds(t.spec.plan.Seed, 1)
	x.strict, x.in = private.Get(c).Seeded(seeds), private.Get(c.Node(0).Try()).Seeded(seeds)
	servers := x.in.Servers()
	for _, n := range c.Nodes() {
		if x.started == nil && !slices.Contains(servers, n.Name()) {
			return nil, fmt.Errorf("%s runs the test binary, and would do nothing after a restart: start its server with Serve, or pass explore.Started", n.Name())
		}
		if n.Running() {
			x.cluster.Nodes = append(x.cluster.Nodes, n.Name())
			x.nodes[n.Name()] = &member{Node: n, pid: n.PID(), turn: make(chan struct{}, 1)}
		}
	}
	if x.cluster.Nodes == nil {
		return nil, errors.New("no node is running: start at least one first")
	}
	for _, r := range x.roles {
		if err := x.cluster.CheckRole(r.name); err != nil {
			return nil, err
		}
		x.cluster.Roles = append(x.cluster.Roles, r.name)
	}
	return x, nil
}

// clientsTimeout is how long clients that have just been started get to complete an operation.
const clientsTimeout = 100 * time.Millisecond

// space returns what can be drawn, and records what is left out.
func (x *executor) space() (faultplan.Space, error) {
	s := faultplan.Space{Cluster: x.cluster, Kinds: make(map[string][]string), Actions: slices.Sorted(maps.Keys(x.actions))}
	x.poll(clientsTimeout, fastPoll, func() bool {
		s.Clients = x.t.scope.Tally.Counts().Operations > 0
		return s.Clients
	})
	if slices.Contains(x.kinds(), fault.Failpoint) {
		s.Failpoints = x.inventory(x.cluster.Nodes).Failpoints
	}
	leftOut := make(map[string][]string) // kinds, by reason
	for _, kind := range slices.Compact(slices.Sorted(slices.Values(x.kinds()))) {
		err := x.probe(faultplan.Step{Kind: kind, Args: faultplan.Example(kind, s.Failpoints)})
		switch {
		case errors.Is(err, fault.ErrUnprepared):
			return s, err
		case kind == fault.Preempt && err != nil && !x.t.spec.instrumented && !slices.Contains(slices.Concat(x.only, x.also), kind):
			continue // it is a default only where the configuration asks for it
		case kind == fault.Failpoint && s.Failpoints == nil:
			err = errors.New("no node has failpoints: add failpoints = true to the program's section")
		case err == nil && faultplan.Harms(kind) && !slices.ContainsFunc(x.able[kind], func(n string) bool { return x.cluster.Minority(n) > 0 }):
			err = errors.New("only a minority of nodes may lose data, which needs a group of at least three")
		}
		if err == nil {
			s.Kinds[kind] = x.able[kind]
			continue
		}
		// Without the op's name, kinds that fail for one reason share a line.
		reason, _, _ := strings.Cut(cmp.Or(errors.Unwrap(err), err).Error(), "\n")
		leftOut[reason] = append(leftOut[reason], kind)
	}
	var lines []string
	for _, reason := range slices.Sorted(maps.Keys(leftOut)) {
		lines = append(lines, strings.Join(leftOut[reason], ", ")+": "+reason)
		x.t.leaveOut(lines[len(lines)-1])
	}
	// Actions are enough only if the test has asked for nothing else.
	if (s.Actions == nil || lines != nil) && !slices.ContainsFunc(faultplan.Kinds(), func(kind string) bool { return s.Kinds[kind] != nil }) {
		return s, fmt.Errorf("none of the faults can be injected, so the trials would test nothing:\n%s", strings.Join(lines, "\n"))
	}
	return s, nil
}

// probe finds the nodes on which a fault works. It returns an error if there is none.
func (x *executor) probe(s faultplan.Step) (err error) {
	kind := s.Kind
	if fault.Lookup(kind).Layer == fault.Network && len(x.cluster.Nodes) < 2 {
		return errors.New("a single node has no links")
	}
	var able []string
	for _, node := range x.cluster.Nodes {
		op := x.ops(faultplan.Step{Kind: kind, Args: s.Args, Sites: s.Sites}, []string{node}, x.cluster.Nodes)[0]
		if refused := x.in.Check(x.t.Context(), op); refused == nil {
			able = append(able, node)
		} else if err == nil {
			err = refused
		}
	}
	if able == nil {
		return err
	}
	x.able[kind] = slices.Compact(slices.Sorted(slices.Values(append(able, x.able[kind]...))))
	return nil
}

// admit returns why a step of a plan cannot be executed.
func (x *executor) admit(s faultplan.Step) error {
	if err := cmp.Or(s.Validate(), x.cluster.Fits(s)); err != nil {
		return err
	}
	if s.Kind == fault.Action {
		if x.actions[s.Action] == nil {
			return fmt.Errorf("the test passes no explore.Action(%q, …) to Faults", s.Action)
		}
		return nil
	}
	if s.Reorder {
		if err := x.probe(faultplan.Step{Kind: fault.DiskReorder}); err != nil {
			return err
		}
	}
	if err := x.probe(s); err != nil {
		return err
	}
	for _, target := range s.Nodes {
		if node := string(target); x.nodes[node] != nil && !slices.Contains(x.able[s.Kind], node) {
			return x.in.Check(x.t.Context(), x.ops(s, []string{node}, x.cluster.Nodes)[0])
		}
	}
	return nil
}

// inventory returns the file patterns and the failpoints of some nodes.
func (x *executor) inventory(nodes []string) (all fault.Inventory) {
	all.Files = make(map[string]int64)
	for _, node := range nodes {
		own := x.in.Inventory(x.t.Context(), node)
		for path, size := range own.Files {
			all.Files[faultplan.Pattern(path)] += size
		}
		all.Failpoints = append(all.Failpoints, own.Failpoints...)
	}
	all.Failpoints = slices.Compact(slices.Sorted(slices.Values(all.Failpoints)))
	return all
}
