package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/sys/simulated"
)

// An Injector applies ops to one cluster. It is safe for concurrent use.
type Injector struct {
	*state
	log   Log
	seeds *Seeds // nil: use the seeds of the current schedule, or of the test
	group bool
}

// state is shared by all Injectors of a cluster.
type state struct {
	settings sync.Map // the IDs of ops that are not faults, see KeepSpeedUp
	limits   sync.Map // the Result.Limits that have been logged

	cluster  Cluster
	topology func() *topology // most tests never need it

	mu      sync.Mutex
	lanes   map[lane]*sync.Mutex
	ledger  Ledger
	records map[int]*record // by ID; nil for an op that is in progress or has failed
	order   []*record       // in the order in which the ops took effect
	lastID  int
	closed  bool
	harms   map[string]Harm // by node
	tainted map[string]bool // by node; see Tainted

	audience audience

	settling sync.Mutex // taken before mu
	untold   []string   // lines about triggers that have yet to be logged
	failures []error    // errors of triggers, reported at the end of the test
	unarmed  []*Op      // see Announce

	relays sync.Map // *relay by node

	test      *Seeds // nil until an op needs it
	numbered  uint64
	schedules []*Seeds
}

// A lane executes one op at a time. Ops in different lanes never end each other, and must not wait for each other: a restarting
// node may need a heal to become ready.
type lane struct {
	layer Layer
	node  int // 0 for the network
}

type record struct {
	Applied
	count   func() int64 // nil if Hits is final
	witness func() bool

	trigger  Trigger
	required bool   // the trigger fails the test unless it fires
	fired    string // describes the firing; "" if the trigger has not fired
	seen     int64  // how many operations the trigger counted, if it ended without firing
	missed   error  // describes those operations
	testSeed uint64

	began, done time.Time // of Apply
	ended       time.Time // when an active op ended; otherwise zero
}

// New returns an Injector that logs nothing.
func New(c Cluster) *Injector {
	s := &state{cluster: c, lanes: make(map[lane]*sync.Mutex), records: make(map[int]*record), harms: make(map[string]Harm), tainted: make(map[string]bool)}
	s.topology = sync.OnceValue(func() *topology {
		names := make([]string, len(c.Nodes))
		for i, n := range c.Nodes {
			names[i] = n.Name
		}
		return newTopology(names)
	})
	return &Injector{state: s, log: Log{T: noTest{}, Logf: func(string, ...any) {}}}
}

// Logging returns an Injector for the same cluster that reports its ops to log.
func (in *Injector) Logging(log Log) *Injector { return &Injector{in.state, log, in.seeds, in.group} }

// ForGroup returns the Injector of a dist.Cluster that the test has asked for as a group, even if the group contains all nodes.
func (in *Injector) ForGroup() *Injector { return &Injector{in.state, in.log, in.seeds, true} }

// IsForGroup reports whether the Injector came from ForGroup.
func (in *Injector) IsForGroup() bool { return in.group }

// Apply checks an op, executes it, records it and logs it. It returns when the op has taken
// effect. The result has the op with its ID and seed, also after an error: an op that nodes
// bypass is active all the same, and has to be undone.
func (in *Injector) Apply(ctx context.Context, op Op) (Applied, error) {
	in.log.T.Helper()
	return in.apply(ctx, op, nil)
}

// Track is like Apply, for a fault of messages, which the caller's Watch carries out. hits returns its hits so far.
func (in *Injector) Track(ctx context.Context, op Op, hits func() int64) (Applied, error) {
	in.log.T.Helper()
	return in.apply(ctx, op, hits)
}

func (in *Injector) apply(ctx context.Context, op Op, tracked func() int64) (Applied, error) {
	in.log.T.Helper()
	defer simulated.ActAsTest()()
	simulated.ExpectBypasses()
	in.settleFor(op.Subject())
	defer in.settleFor(op.Subject()) // a trigger may fire while a node stops or starts
	a := attempt{Event: Event{Applied: Applied{Op: op}, Began: time.Now()}, words: words{done: "given " + op.Kind}, tracked: tracked}
	if a.Err = in.check(&a, in.identify); a.Err == nil {
		in.execute(ctx, &a)
	} else {
		a.Active = in.active()
		in.cluster.Record(a.Event)
	}
	switch {
	case a.Err == nil:
		in.Logf(a.Op.Subject(), "%s", a.line())
		for _, limit := range a.Limits {
			if _, logged := in.limits.LoadOrStore(limit, true); !logged {
				in.Logf(a.Op.Subject(), "%s", limit)
			}
		}
	case errors.Is(a.Err, ErrExcused):
		in.Logf(a.Op.Subject(), "%s was not %s, which is tolerated because %s: %v", a.Op.Subject(), a.done, in.excuse(a.Op), brief(a.Err))
	case in.log.Fail == nil:
		in.Logf(a.Op.Subject(), "%s was not %s: %v", a.Op.Subject(), a.done, a.Err)
	default:
		in.log.Fail(a.Err)
	}
	return a.Applied, a.Err
}

// An attempt holds the state of one call of Apply.
type attempt struct {
	Event
	words
	kind     *Kind
	reach    reach
	testSeed uint64 // 0 unless the op's seed is derived from the test's
	pid      int
	tracked  func() int64 // see Change
}

func (a *attempt) lane() lane {
	if a.kind.Layer == Network {
		return lane{layer: Network}
	}
	return lane{a.kind.Layer, a.reach.targets[0].From}
}

// Check returns an error if an op cannot work on the cluster, as far as that is known without applying the op. It records and
// logs nothing.
func (in *Injector) Check(ctx context.Context, op Op) error {
	var a attempt
	a.Op = op
	return in.check(&a, func(a *attempt) error {
		defer in.lock(a.lane())() // another schedule may be killing the node that is probed
		return in.cluster.Probe(ctx, Entry{a.Op, a.kind, a.reach.targets})
	})
}

// check returns an error if an op cannot be applied, and otherwise calls next.
func (in *Injector) check(a *attempt, next func(*attempt) error) (err error) {
	k := Lookup(a.Op.Kind)
	if k == nil {
		return fmt.Errorf("apply op %d: there is no fault of kind %q: if a later release of dist saved it, use that release", a.Op.ID, a.Op.Kind)
	}
	a.kind = k
	a.reach, err = in.topology().resolve(k, &a.Op)
	in.describe(a)
	if refused := in.cluster.Allow(a.do); refused != nil {
		return refused
	}
	if err == nil && k.check != nil {
		err = k.check(a.Op.Args)
	}
	if err == nil {
		err = in.checkPlaces(k, a.reach.targets)
	}
	if err == nil {
		err = next(a)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", a.do, err)
	}
	return nil
}

func (in *Injector) checkPlaces(k *Kind, targets []Target) error {
	for _, t := range targets {
		if t.OfClient() {
			if n := in.cluster.Nodes[max(t.From, t.To)]; n.Place == InPod {
				return fmt.Errorf(`%s is a pod, and the test's connections to pods cannot have faults: set engine = "process" in [cluster]`, n.Name)
			}
			continue
		}
		n := in.cluster.Nodes[t.From]
		if n.IsEmbedded && k.Needs&(NeedClock|NeedSites|NeedFailpoints) != 0 {
			return ErrEmbedded
		}
		if k.Places&n.Place != 0 {
			continue
		}
		remedy := fmt.Sprintf("give [program.%s] a `package` or `command` instead of `image`", n.Program)
		switch {
		case n.Place == InPod:
			remedy = `set engine = "process" in [cluster]`
		case k.Needs&NeedFailpoints != 0:
			remedy = fmt.Sprintf("give [program.%s] a `package` instead of `image`, and failpoints = true", n.Program)
		}
		return fmt.Errorf("%s is a %v, and a fault of kind %s does not work there: %s", n.Name, n.Place, k.Name, remedy)
	}
	return nil
}

// identify gives an op its ID and its seed.
func (in *Injector) identify(a *attempt) (err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	op := &a.Op
	if _, taken := in.records[op.ID]; taken || op.ID < 0 {
		return fmt.Errorf("the id %d is taken or negative: give each op an id of its own, or none", op.ID)
	}
	op.ID = cmp.Or(op.ID, in.lastID+1)
	in.records[op.ID], in.lastID = nil, max(in.lastID, op.ID)
	a.testSeed, err = in.seed(a.kind, op)
	return err
}

// execute hands an op to its executor, and enters it into the ledger and the recording.
func (in *Injector) execute(ctx context.Context, a *attempt) {
	c := Change{Entry: Entry{a.Op, a.kind, a.reach.targets}, Do: a.do, Tracked: a.tracked}
	defer in.audience.announce(pendingOp{c.Entry, a.reach.scope})()
	at := a.lane()
	defer in.lock(at)()
	if a.Err = in.cluster.Allow(a.do); a.Err != nil { // the test has ended meanwhile
		return
	}
	c.Before = in.active()
	c.After, _ = c.Before.with(a.kind, a.Op, a.reach)
	// A process counts its own hits, and cannot be queried once it is paused or has exited.
	countsFirst := at.layer == Process
	if countsFirst {
		in.count(c.Before.On(Process, at.node))
		c.Damaged = in.Harm(a.Op.Nodes[0]) == Damaged
	}

	r, err := in.cluster.Executors[at.layer].Execute(ctx, c)
	a.Err, a.Hits, a.Detail, a.Limits, a.pid = err, r.Hits, r.Detail, r.Limits, r.PID
	if r.Detail != nil {
		a.Text += ": " + r.Detail.String()
	}

	var ended []Op
	in.mu.Lock()
	if (err == nil || r.Anyway) && !in.closed {
		in.ledger, ended = in.ledger.with(a.kind, a.Op, a.reach) // other lanes may have changed it
		rec := &record{Applied: a.Applied, began: a.Began, done: time.Now()}
		if a.Op.Lasts() {
			rec.count, rec.witness, rec.trigger, rec.testSeed = r.Count, r.Witness, r.Trigger, a.testSeed
		}
		in.records[a.Op.ID], in.order = rec, append(in.order, rec)
		in.noteHarm(a.Op)
		in.noteTaint(a.Op)
	}
	a.Active = in.ledger
	in.mu.Unlock()
	in.cluster.Record(a.Event)
	if !countsFirst {
		in.count(ended)
	}
	in.end(ended)
}

func (in *Injector) lock(at lane) (unlock func()) {
	in.mu.Lock()
	mu := in.lanes[at]
	if mu == nil {
		mu = new(sync.Mutex)
		in.lanes[at] = mu
	}
	in.mu.Unlock()
	mu.Lock()
	return mu.Unlock
}

func (in *Injector) active() Ledger {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.ledger
}

// IsActive reports whether the op with this ID is active on any target.
func (in *Injector) IsActive(id int) bool {
	return slices.ContainsFunc(in.active(), func(e Entry) bool { return e.Op.ID == id })
}

// count brings the hits of some ops up to date.
func (in *Injector) count(ops []Op) {
	for _, op := range ops {
		in.mu.Lock()
		r := in.records[op.ID]
		count := r.count
		in.mu.Unlock()
		if count == nil {
			continue
		}
		hits := count() // may query another process
		in.mu.Lock()
		if r.count != nil && (hits > r.Hits || r.Hits <= 0) { // the count never decreases
			r.Hits = hits
		}
		in.mu.Unlock()
	}
}

// end makes the hits of ops final, and records them.
func (in *Injector) end(ops []Op) {
	for _, op := range ops {
		in.mu.Lock()
		r := in.records[op.ID]
		r.count, r.ended = nil, time.Now()
		in.mu.Unlock()
		if r.trigger != nil {
			in.conclude(r)
		}
		witnessed := r.Hits <= 0 && r.witness != nil && r.witness()
		in.mu.Lock()
		if witnessed {
			r.Hits = 1
		}
		e := Event{Applied: r.Applied, Began: time.Now(), Ended: true}
		if r.fired != "" {
			e.Began, e.Text = r.ended, r.fired
		}
		in.mu.Unlock()
		in.cluster.Record(e)
	}
}

// Applied returns the ops that have taken effect, in that order, with their hits so far.
func (in *Injector) Applied() []Applied {
	if in.cluster.Allow("count hits") == nil {
		in.count(in.active().ops())
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	all := make([]Applied, len(in.order))
	for i, r := range in.order {
		if all[i] = r.Applied; r.Op.Lasts() {
			all[i].Over = r.ended
		} else {
			all[i].Over = r.done
		}
	}
	return all
}

// blocker returns the state of the op's node that keeps the op from working, such as "paused"; "" if there is none.
func (in *Injector) blocker(op Op) string {
	k := Lookup(op.Kind)
	if k == nil || k.Needs&(NeedRunning|NeedDown) == 0 {
		return ""
	}
	r, err := in.topology().resolve(k, &op)
	if err != nil {
		return "" // Apply reports the error
	}
	node := r.targets[0].From
	switch running := in.cluster.Running(node); {
	case k.Needs&NeedDown != 0 && running:
		return "running"
	case k.Needs&NeedRunning != 0 && !running:
		return "down"
	case k.Needs&NeedFailpoints != 0 && slices.ContainsFunc(in.active().On(Process, node), func(op Op) bool { return op.Kind == Pause }):
		return "paused"
	}
	return ""
}

// Close ends the active ops. It returns the errors from ending them and, also as errors, the lines that have yet to be logged. An
// error that is ErrIneffective fails the test. Cluster.Allow must already refuse ops when Close is called.
func (in *Injector) Close() (errs []error) {
	in.mu.Lock()
	lanes := slices.Collect(maps.Keys(in.lanes))
	in.mu.Unlock()
	for _, at := range lanes {
		if at.layer != Process { // a process op may be waiting for the other layers to be healed
			in.lock(at)()
		}
	}
	in.insist()
	for _, layer := range slices.Sorted(maps.Keys(in.cluster.Executors)) {
		if err := in.cluster.Executors[layer].Close(); err != nil {
			errs = append(errs, err)
		}
	}
	in.mu.Lock()
	ops := in.ledger.ops()
	in.ledger, in.closed = nil, true
	in.mu.Unlock()
	in.count(ops)
	in.end(ops)
	in.judgeTriggers()
	for _, line := range in.settle() {
		errs = append(errs, errors.New(line))
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	return append(errs, in.failures...)
}
