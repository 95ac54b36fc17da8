package pool

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/maphash"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/runtime/diagnostics"
)

// EnvOwner is the variable that names the registry file of a run's owner, for its test binaries.
const EnvOwner = "DIST_OWNER"

// maxNodes is a sanity limit: no machine can run this many nodes.
const maxNodes = 4096

// Acquire implements [lease.Owner]. A request gets an idle cluster that fits or, if it is shared, a cluster that other shared
// requests are using. Otherwise it waits until there is quota for a new cluster, or until a cluster becomes idle.
func (p *Pool) Acquire(ctx context.Context, r lease.Request) (*lease.Lease, error) {
	return p.acquire(ctx, &claim{Request: &r})
}

// AcquireForPeer is Acquire for another process. That process detects its own deadlocks, and then withdraws the request.
// Processes take turns on a cluster that keeps its data, since otherwise a test would not find the data of the previous test.
func (p *Pool) AcquireForPeer(ctx context.Context, r lease.Request) (*lease.Lease, error) {
	r.Stuck = func() bool { return false }
	return p.acquire(ctx, &claim{Request: &r, queues: r.KeepsData()})
}

// Up starts a cluster unless it is already up. It does not lease the cluster, so the first lease needs no reset. The cluster is
// never evicted.
func (p *Pool) Up(ctx context.Context, r lease.Request) (lease.Info, error) {
	if r.Shared = false; r.SingleUse() {
		return lease.Info{}, fmt.Errorf("keep a cluster up for %s: a cluster with late nodes, or with nodes of the test binary, is single-use and stops after one test", r.Who)
	}
	c := &claim{Request: &r, queues: true, warmUp: true}
	if _, err := p.acquire(ctx, c); err != nil {
		return lease.Info{}, err
	}
	p.table.pin(c.slot)
	if g := c.slot.grant.Load(); g != nil {
		g.Keep()
	}
	p.leave(ctx, c, true)
	return p.describe(c.slot), nil
}

var (
	errRetired = errors.New("the cluster is gone")
	errStuck   = errors.New("the test that holds the cluster cannot go on while this request waits")
	errMoved   = errors.New("another cluster has become free")
)

// acquire waits until the cluster of a claim is ready. It returns the lease; nil for a warm-up.
func (p *Pool) acquire(ctx context.Context, c *claim) (*lease.Lease, error) {
	if err := p.admit(c); err != nil {
		return nil, err
	}
	for {
		if c.slot == nil {
			if err := p.table.enqueue(c, func() (*slot, error) { return p.newSlot(c) }); err != nil {
				return nil, err
			}
		}
		err := p.awaitTurn(ctx, c)
		if err == nil {
			began := time.Now()
			var l *lease.Lease
			if l, err = p.prepare(ctx, c); err == nil {
				return l, nil
			}
			err = c.unprepared(err, time.Since(began))
		}
		p.leave(ctx, c, true)
		if err == errStuck {
			c.queues = false // it gets a cluster of its own
		}
		if c.moved.slot == nil && err != errRetired && err != errStuck {
			return nil, err
		}
		c.place, c.moved = c.moved, place{}
	}
}

// admit checks the request of a new claim, and fills in what it leaves to the pool.
func (p *Pool) admit(c *claim) error {
	invalid := func(g lease.Group) bool { return g.Nodes < 1 || g.Program == nil && c.Binary == nil }
	if n := c.Size(); n > maxNodes || len(c.Groups) == 0 || slices.ContainsFunc(c.Groups, invalid) {
		return fmt.Errorf("lease a cluster for %s: a cluster needs a program for each group, and 1 to %d nodes, not %d", c.Who, maxNodes, n)
	}
	c.Groups, c.queues = slices.Clone(c.Groups), c.queues || p.Quota == nil || c.TakesTurns()
	if c.Sinks == nil {
		c.Sinks = &p.Sinks
	}
	if c.Programs() != "" {
		if c.Env == nil {
			c.Env = os.Environ()
		}
		c.Env = Without(c.Env, EnvOwner)
	}
	if !c.SingleUse() {
		c.key = keyOf(c.Request)
	}
	return nil
}

// Without returns a copy of an environment that lacks a variable.
func Without(env []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(v string) bool { return strings.HasPrefix(v, name+"=") })
}

var fingerprintSeed = maphash.MakeSeed()

// Fingerprint returns a hash of an environment, valid within this process. It leaves out PWD and OLDPWD, because nodes do not
// start in the test's working directory.
func Fingerprint(env []string) uint64 {
	return maphash.String(fingerprintSeed, strings.Join(Without(Without(env, "PWD"), "OLDPWD"), "\x00"))
}

// keyOf returns a string that is equal for requests that the same cluster can serve.
func keyOf(r *lease.Request) string {
	env := Fingerprint(Without(r.Env, "GOCOVERDIR")) // which the go command sets for each package
	ports := make(map[string][]string)               // the shape has only those of programs
	for _, g := range r.Groups {
		ports[g.Name] = slices.Sorted(slices.Values(g.Ports))
	}
	key, err := json.Marshal([]any{r.Shape(), ports, r.Pods, r.Faults, r.Disks, r.Network, r.Dir, r.Flags, env, r.TakesTurns()})
	if err != nil {
		panic(err) // strings, numbers and lists of them
	}
	return string(key)
}

func (p *Pool) newSlot(c *claim) (*slot, error) {
	root, err := p.Host.Engine.Root()
	if err != nil {
		return nil, clustererr.Prepare("create the directory of this run", "", err)
	}
	seq := strconv.FormatInt(p.seq.Add(1), 10)
	id := strings.TrimPrefix(filepath.Base(root), "dist-") + "-" + seq
	if c.Binary == nil {
		id = c.Programs() + "-" + id
	}
	s := &slot{id: id, key: c.key, dir: filepath.Join(root, seq), request: *c.Request, created: time.Now()}
	s.request.Announce, s.request.Stuck = nil, nil // their test may have ended before they would be called
	s.recorder = &lease.Recorder{Sinks: *c.Sinks, Cluster: id}
	s.retired, s.retire = context.WithCancel(context.Background())
	s.occupant.busy = make(chan struct{}, 1)
	return s, nil
}

// announceAfter is how long a request waits in a queue before its test is told why.
const announceAfter = time.Second

// stuckInterval is how often a request that waits for its turn checks for a deadlock.
const stuckInterval = 100 * time.Millisecond

// awaitTurn waits until the tests that hold the claim's cluster have released it.
func (p *Pool) awaitTurn(ctx context.Context, c *claim) error {
	began := time.Now()
	announce := time.NewTimer(announceAfter)
	defer announce.Stop()
	for {
		// A test with parallel subtests holds its cluster while they wait for the slot of package testing that this test has.
		var poll <-chan time.Time
		if c.TakesTurns() && c.Stuck != nil {
			poll = time.After(stuckInterval)
		}
		select {
		case <-poll:
			if c.Stuck() {
				return errStuck
			}
		case <-c.ticket.turn:
			if c.slot.isRetired() {
				return errRetired
			}
			return nil
		case <-announce.C:
			if c.Announce != nil {
				c.Announce(p.table.ahead(c))
			}
		case <-ctx.Done():
			select {
			case <-c.ticket.turn: // the turn has just come, so do not report the cluster as busy
				continue
			default:
			}
			return &engine.Error{Failure: diagnostics.Failure{
				Phase: diagnostics.PhasePrepare, Code: diagnostics.ClusterBusy, Op: "lease cluster " + c.slot.id,
				Name: c.slot.id, Err: ctx.Err(), Elapsed: time.Since(began), Details: []string{p.table.ahead(c)},
			}}
		}
	}
}

// awaitCapacity waits for the machine's quota, and then calls awaitStart. It returns errMoved if a cluster with the same key
// becomes free first.
func (p *Pool) awaitCapacity(ctx context.Context, c *claim) (done func(), err error) {
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()
	if p.table.beginStart(c, interrupt) {
		return nil, errMoved
	}
	if p.Quota != nil && c.Pods == nil && c.Processes() > 0 && c.slot.grant.Load() == nil {
		grant, quotaErr := p.Quota(ctx, c.Request)
		c.slot.grant.Store(grant)
		err = quotaErr
	}
	if err == nil {
		done, err = p.awaitStart(ctx, c)
	}
	if !p.table.endStart(c) {
		return done, err
	}
	if err == nil {
		done()
	}
	return nil, errMoved
}

// awaitStart limits how many clusters of programs start at once: it waits for a free slot, which done releases.
func (p *Pool) awaitStart(ctx context.Context, c *claim) (done func(), err error) {
	if c.Programs() == "" {
		return func() {}, nil
	}
	select {
	case p.starts <- struct{}{}:
		return func() { <-p.starts }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
