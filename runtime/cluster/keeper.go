package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
	"github.com/distkit/dist/runtime/events"
	"github.com/distkit/dist/runtime/manager/allowance"
	"github.com/distkit/dist/runtime/network"
)

// A Keeper owns clusters. It is safe for concurrent use, and an Owner. Its exported fields must
// be set before the first lease.
type Keeper struct {
	// Room, if not nil, is asked for room on the machine before a cluster starts. Without
	// it, leases that ask for the same queue for one cluster.
	Room   func(ctx context.Context, a *Ask) (*allowance.Grant, error)
	Spares *Spares // nil: it has no clusters of the test binary

	Containers *Containers      // of its own
	Events     *events.Recorder // of what becomes of nodes; nil: nobody wants to know
	Logs       *events.Logs     // of what nodes print; nil likewise
	// Show says for people what a function was asked, and what it answered; nil: nobody wants
	// to know.
	Show func(function string, in, out []byte) (string, string)

	engine engine.Engine
	pods   *Pods
	seq    atomic.Int64
	crash  atomic.Pointer[Problem]
	settle time.Duration // see settleTime

	guardOnce sync.Once
	guarded   chan struct{} // closed when what nodes do is guarded

	starting chan struct{} // holds one for each cluster that starts, see throttle

	mu       sync.Mutex
	clusters []*cluster        // oldest first
	starters []*starter        // in the order in which they came
	leaving  map[*cluster]bool // retired, and not ended yet
	closed   bool
	used     time.Time                        // when the last lease ended
	nets     map[[2]string]*network.Allocator // by what they were made of
}

// New returns a Keeper that starts nodes by an engine, which it does not close.
func New(e engine.Engine) *Keeper {
	root := func() (string, error) { return e.Root() } // e may be nil where nothing is started
	return &Keeper{
		engine: e, pods: newPods(root), Containers: newContainers(root), settle: settleTime, used: time.Now(),
		starting: make(chan struct{}, startsMost), leaving: make(map[*cluster]bool),
		nets: make(map[[2]string]*network.Allocator),
	}
}

// Guard makes the engine guard the processes of nodes. That takes about as long as the
// first call, and the channel is closed when it is done.
func (k *Keeper) Guard() <-chan struct{} {
	k.guardOnce.Do(func() {
		k.guarded = make(chan struct{})
		go func() {
			defer close(k.guarded)
			k.engine.Guard()
		}()
	})
	return k.guarded
}

// Lease implements Owner. A lease gets an idle cluster that fits, or a shared one the cluster that
// others share. Otherwise it waits for room for a new cluster, or until one becomes idle.
//
// Leases of one cluster in particular are given in the order in which they were asked for: an
// exclusive one when the one before has ended, shared ones that follow each other together.
func (k *Keeper) Lease(ctx context.Context, a Ask) (Lease, error) {
	l, err := k.take(ctx, a, false)
	if err != nil {
		return nil, err
	}
	return l, nil
}

// Up starts the cluster that an Ask is about, if it is not up, without leasing
// it to anybody: the first exclusive lease has it as it is. It is never evicted.
func (k *Keeper) Up(ctx context.Context, a Ask) (Info, error) {
	a.Shared, a.queues = false, true
	l, err := k.take(ctx, a, true)
	if err != nil {
		return Info{}, err
	}
	k.mu.Lock()
	l.c.pinned = true
	k.mu.Unlock()
	if room := l.c.grant(); room != nil {
		room.Keep()
	}
	l.c.leave(l, true)
	return l.c.info(), nil
}

// nodesMost is more than any machine carries: whoever asks for more is mistaken.
const nodesMost = 4096

// lease is Lease for another process. That one knows when it is stuck, and withdraws. Packages take
// turns on one cluster whose data last, or a test would not find those of the test before it.
func (k *Keeper) lease(ctx context.Context, a Ask, idle bool) (*Hold, error) {
	a.Stuck, a.queues = func() bool { return false }, a.lasting()
	return k.take(ctx, a, idle)
}

func (k *Keeper) take(ctx context.Context, a Ask, idle bool) (*Hold, error) {
	if n := a.Size(); n > nodesMost || len(a.Groups) == 0 || slices.ContainsFunc(a.Groups, func(g Group) bool { return g.Nodes < 1 || g.Program == nil && a.Binary == nil }) {
		return nil, fmt.Errorf("lease a cluster for %s: programs and 1 to %d nodes are needed, not %d", a.Who, nodesMost, n)
	}
	a.Groups = slices.Clone(a.Groups)
	if a.programs() != "" {
		a.Env = environment(a.Env)
	}
	for {
		l, err := k.join(&a, idle)
		if err != nil {
			return nil, err
		}
		for err = l.c.lease(ctx, l, &a); l.moved != nil; err = l.c.lease(ctx, l, &a) {
			l = l.moved
		}
		switch err {
		case nil:
			return l, nil
		case errRetired: // while we waited for it; there is a new one, or will be
		default:
			return nil, err
		}
	}
}

// environment is what nodes get of an environment: not what concerns only the
// process that it is of.
func environment(env []string) []string {
	if env == nil {
		env = os.Environ()
	}
	return slices.DeleteFunc(slices.Clone(env), func(v string) bool {
		return strings.HasPrefix(v, EnvOwner+"=")
	})
}

// join puts a lease into the queue of the cluster that an Ask is about, or of a new one.
func (k *Keeper) join(a *Ask, idle bool) (*Hold, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.closed {
		return nil, gone("lease a cluster of "+a.programs(), "", errors.New("it is ending"))
	}
	if a.Cluster != "" {
		for _, c := range k.clusters {
			if c.id != a.Cluster {
				continue
			}
			if reason := why(a, c.ask.sizes(), c.ask.shape(), "", ""); reason != "" {
				return nil, unfit("lease cluster "+c.id, c.id, reason)
			}
			return c.join(a, idle), nil
		}
		return nil, gone("lease cluster "+a.Cluster, a.Cluster, nil)
	}
	key := ""
	if !a.single() {
		key = a.key()
	}
	if c := k.pick(key, a, nil); c != nil { // none has an empty key
		return c.join(a, idle), nil
	}
	root, err := k.engine.Root()
	if err != nil {
		return nil, prepareError("create the directory of this run", "", err)
	}
	seq := strconv.FormatInt(k.seq.Add(1), 10)
	id := strings.TrimPrefix(filepath.Base(root), "dist-") + "-" + seq
	if key == "" {
		key = id // nobody else ever gets it
	}
	if a.Binary == nil {
		id = a.programs() + "-" + id
	}
	c := &cluster{ // its directory has a short name, for sockets in there
		k: k, id: id, key: key, ask: *a, dir: filepath.Join(root, seq), made: time.Now(),
		holders: make(map[*Hold]bool), acting: make(chan struct{}, 1),
	}
	c.events, c.logs = private.Get(a).Sinks(k.Events, k.Logs)
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.ask.Announce, c.ask.Stuck = nil, nil
	k.clusters = append(k.clusters, c)
	return c.join(a, idle), nil
}

// gone is the error of whoever wants something of a cluster that has ended, or
// whose owner has.
func gone(op, cluster string, err error) error {
	return &engine.Error{Failure: diagnostics.Failure{
		Phase: diagnostics.PhasePrepare, Code: diagnostics.ClusterGone, Op: op, Name: cluster, Err: err,
	}}
}

// unfit is the error of whoever wants a cluster in particular that will not do.
func unfit(op, cluster, reason string) error {
	return &engine.Error{Failure: diagnostics.Failure{
		Phase: diagnostics.PhaseLimits, Code: diagnostics.ClusterUnfit, Op: op, Name: cluster, Err: errors.New(reason),
	}}
}

// forget takes a cluster that is being retired off the list; leaving says that its
// end is still to come. k.mu is held.
func (k *Keeper) forget(c *cluster, leaving bool) {
	if leaving {
		k.leaving[c] = true
	}
	k.clusters = slices.DeleteFunc(k.clusters, func(o *cluster) bool { return o == c })
}

func (k *Keeper) list() []*cluster {
	k.mu.Lock()
	defer k.mu.Unlock()
	return slices.Clone(k.clusters)
}

func (k *Keeper) empty() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.clusters)+len(k.leaving) == 0
}

// Clusters describes what there is, by id.
func (k *Keeper) Clusters() []Info {
	var infos []Info
	for _, o := range k.offers() {
		infos = append(infos, o.Info)
	}
	return infos
}

// offers are the clusters that are up.
func (k *Keeper) offers() []offer {
	offers := []offer{}
	for _, c := range k.list() {
		if i := c.info(); len(i.Nodes) > 0 {
			offers = append(offers, offer{Info: i, Sizes: c.ask.sizes(), Shape: c.ask.shape()})
		}
	}
	slices.SortFunc(offers, func(a, b offer) int { return strings.Compare(a.Info.ID, b.Info.ID) })
	return offers
}

// Idle is how long nobody has had a lease, nor waited for one.
func (k *Keeper) Idle() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, c := range k.clusters {
		if c.busy() {
			return 0
		}
	}
	return time.Since(k.used)
}

// Retire ends the clusters that nobody has or waits for and that match says yes
// to; all of those if it is nil.
func (k *Keeper) Retire(ctx context.Context, match func(Info) bool) {
	var wg sync.WaitGroup
	for _, c := range k.list() {
		if match == nil || match(c.info()) {
			wg.Go(func() {
				if c.retireIfIdle() {
					c.end(ctx)
				}
			})
		}
	}
	wg.Wait()
}

// Close ends all clusters, leased or not: gracefully, or when ctx ends by
// force. Nobody gets a lease from now on. Close gives up a minute after the longest grace of a
// program; Crash says so then.
func (k *Keeper) Close(ctx context.Context) {
	k.mu.Lock()
	k.closed = true
	all := slices.AppendSeq(slices.Clone(k.clusters), maps.Keys(k.leaving))
	k.mu.Unlock()
	var grace time.Duration
	for _, c := range all {
		grace = max(grace, c.ask.grace())
	}
	k.bounded("stop the clusters of this run", grace, func() { k.close(ctx, all) })
}

func (k *Keeper) close(ctx context.Context, all []*cluster) {
	var wg sync.WaitGroup
	for _, c := range all {
		wg.Go(func() {
			c.retire()
			c.end(ctx)
		})
	}
	wg.Wait()
	k.Containers.close()
	k.pods.close()
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, a := range k.nets {
		a.Close()
	}
	clear(k.nets)
}

// EndSpares ends the processes of the test binary that no lease has. It returns what goes wrong
// on those that have served.
func (k *Keeper) EndSpares(ctx context.Context) (problems []Problem) {
	spares, clean := k.Spares.drain()
	for _, s := range spares {
		k.Spares.discard(s)
	}
	var mu sync.Mutex
	var wg sync.WaitGroup
	var ended []engine.Node
	for _, s := range clean {
		wg.Go(func() {
			l := &Hold{who: strings.Join(s.served, ", ")}
			n := &node{name: "a reused node", log: s.process.LogFile(), problems: map[*Hold][]Problem{l: nil}, group: &group{}}
			n.c = &cluster{k: k, events: k.Events, logs: k.Logs, ask: Ask{Test: l.who, Binary: &Binary{}}}
			n.run = &runsBinary{n: n, from: s}
			n.lives.Begin(s.process)
			n.end(ctx)
			found := n.settle(l, 0)
			mu.Lock()
			defer mu.Unlock()
			problems, ended = append(problems, found...), append(ended, s.process)
		})
	}
	wg.Wait()
	k.Spares.going.Wait()
	k.engine.Sweep(ended)
	return problems
}

func (k *Keeper) allocator(c config.Network) (*network.Allocator, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	conf := [2]string{c.Addresses, c.Range}
	if a := k.nets[conf]; a != nil {
		return a, nil
	}
	a, err := network.New(c.Addresses, c.Range)
	if err != nil {
		return nil, &engine.Error{Failure: diagnostics.Failure{Phase: diagnostics.PhaseConfig, Op: "choose addresses", Code: diagnostics.ConfigInvalid, Err: err}}
	}
	k.nets[conf] = a
	return a, nil
}
