// Package pool owns the clusters of one process, and decides which cluster a request gets.
//
// Clusters of programs keep running between leases, because they take seconds to start. The pool
// keeps as many clusters of each kind as tests use at once, within the machine's quota, and evicts
// idle clusters. A cluster with nodes of the test binary is leased only once, unless it is shared or reusable.
//
// A request waits in at most three places, all in acquire.go: in the queue of its cluster, for the
// machine's quota, and for its turn to start nodes.
package pool

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/lifecycle"
	"github.com/distkit/dist/internal/cluster/placement"
	"github.com/distkit/dist/internal/cluster/quota"
	"github.com/distkit/dist/internal/cluster/teardown"
	"github.com/distkit/dist/internal/sys/standby"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Pool is a [lease.Owner]. It is safe for concurrent use. Its exported fields must be set before
// the first request.
type Pool struct {
	Host  *placement.Host
	Sinks lease.Sinks // for requests that have no sinks of their own

	// Quota, if not nil, waits until the machine has capacity for a cluster. Without it, nothing would bound the pool, so
	// requests for the same kind of cluster queue for a single cluster.
	Quota func(context.Context, *lease.Request) (*quota.Grant, error)

	table  table
	starts chan struct{} // holds one element for each cluster of programs that is starting or resetting
	seq    atomic.Int64
	crash  atomic.Pointer[lease.Problem]
}

// New returns a Pool that starts nodes with an engine, which it does not close.
func New(e engine.Engine) *Pool {
	// More concurrent starts would only compete for the CPUs, and all time out together.
	p := &Pool{Host: placement.NewHost(e), starts: make(chan struct{}, 2*max(runtime.GOMAXPROCS(0), 2))}
	p.table.leaving, p.table.lastUsed = make(map[*slot]bool), time.Now()
	p.table.evicted = func(s *slot) { p.boundedStop(s, 0, func() { p.stop(context.Background(), s) }) }
	return p
}

// An Offer describes a running cluster to a client that is looking for a matching cluster.
type Offer struct {
	Info  lease.Info
	Shape lease.Shape
	Env   lease.Environment
}

// Offers returns the clusters that have nodes, by ID.
func (p *Pool) Offers() []Offer {
	offers := []Offer{}
	for _, s := range p.table.list() {
		if info := p.describe(s); info.Nodes != nil {
			offers = append(offers, Offer{info, s.request.Shape(), s.request.Environment(s.request.Env)})
		}
	}
	slices.SortFunc(offers, func(a, b Offer) int { return strings.Compare(a.Info.ID, b.Info.ID) })
	return offers
}

func (p *Pool) describe(s *slot) (info lease.Info) {
	if c := s.occupant.cluster.Load(); c != nil {
		info = c.Describe()
	}
	p.table.describe(s, &info)
	return info
}

// IdleFor returns how long the pool has had no lease and no waiting request.
func (p *Pool) IdleFor() time.Duration { return p.table.idleFor() }

// SetBusy records whether the pool's owner is using it. IdleFor treats a busy pool as if it had a lease.
func (p *Pool) SetBusy(busy bool) { p.table.setBusy(busy) }

// Empty reports whether the pool has no cluster, not even one that is being stopped.
func (p *Pool) Empty() bool { return p.table.empty() }

// Down stops the clusters that match, and returns the outcome for each, sorted by ID. Without force, it skips clusters that are
// leased or have waiting requests.
func (p *Pool) Down(ctx context.Context, match func(lease.Info) bool, force bool) []lease.Ended {
	slots := slices.DeleteFunc(p.table.list(), func(s *slot) bool { return !match(p.describe(s)) })
	ended := make([]lease.Ended, len(slots))
	var wg sync.WaitGroup
	for i, s := range slots {
		wg.Go(func() {
			if ended[i].Cluster = s.id; p.table.retire(s, force) {
				p.stop(ctx, s)
			} else {
				ended[i].Refused = users(p.describe(s))
			}
		})
	}
	wg.Wait()
	slices.SortFunc(ended, func(a, b lease.Ended) int { return strings.Compare(a.Cluster, b.Cluster) })
	return ended
}

// ByID returns a function for Down that matches these IDs, or all clusters if ids is nil.
func ByID(ids []string) func(lease.Info) bool {
	return func(info lease.Info) bool { return ids == nil || slices.Contains(ids, info.ID) }
}

// users describes the holders of a cluster, or else the requests that wait for it.
func users(info lease.Info) string {
	var who []string
	for _, l := range info.Leases {
		who = append(who, l.Who)
	}
	switch {
	case who != nil:
		return "leased to " + strings.Join(who, ", ")
	case info.Waiting != nil:
		return "asked for by " + strings.Join(info.Waiting, ", ")
	}
	return "about to be leased"
}

// Close stops all clusters, leased or not: gracefully, or by force when ctx is done. It gives up a minute after the longest
// grace period of a program, in which case Crash reports the hang.
func (p *Pool) Close(ctx context.Context) {
	slots := p.table.close()
	var grace time.Duration
	for _, s := range slots {
		grace = max(grace, s.request.Grace())
	}
	p.Bounded("stop the clusters of this run", grace, func() {
		var wg sync.WaitGroup
		for _, s := range slots {
			wg.Go(func() {
				p.table.retire(s, true)
				p.stop(ctx, s)
			})
		}
		wg.Wait()
		p.Host.Close()
	})
}

// Crash returns the first problem that no test is responsible for, or nil: a program that crashed when it was stopped between
// leases, or a teardown that hung. Call it after Close, which stops the last nodes.
func (p *Pool) Crash() *lease.Problem { return p.crash.Load() }

// Bounded runs a teardown that no test is responsible for. If the teardown exceeds limit by a minute, it is abandoned: Crash
// reports it, and the error is an *engine.Error.
func (p *Pool) Bounded(op string, limit time.Duration, f func()) error {
	hang := teardown.Run(op, limit, f)
	if hang == nil {
		return nil
	}
	p.crash.CompareAndSwap(nil, &lease.Problem{Diagnosis: diagnostics.Diagnose(hang.Failure), Fails: true, Stacks: hang.Stacks})
	return &engine.Error{Failure: hang.Failure}
}

// boundedStop is Bounded for stopping the nodes of one slot, which is abandoned if that hangs.
func (p *Pool) boundedStop(s *slot, extra time.Duration, f func()) error {
	err := p.Bounded("stop cluster "+s.id, s.request.Grace()+extra, f)
	if err != nil {
		p.abandon(s)
	}
	return err
}

// abandon gives up a slot, so that requests, the quota and Close no longer wait for it.
func (p *Pool) abandon(s *slot) {
	s.occupant.hung.Store(true)
	p.table.retire(s, true)
	p.table.forget(s)
}

// stop stops the cluster of a retired slot. Any crashes are charged to the run, not to a test.
func (p *Pool) stop(ctx context.Context, s *slot) {
	p.vacate(ctx, s, func(crashes []lease.Problem) { p.charge(s, crashes) })
}

// vacate stops the cluster of a retired slot, and passes the resulting crashes to report. Close waits until report has
// returned.
func (p *Pool) vacate(ctx context.Context, s *slot, report func(crashes []lease.Problem)) {
	s.occupant.lock(context.Background()) // the current holder of the lock is being canceled
	defer s.occupant.unlock()
	defer p.table.forget(s)
	report(s.occupant.remove(ctx))
}

// remove stops and removes the cluster, if there is one, and returns its crashes. o is locked.
func (o *occupant) remove(ctx context.Context) []lease.Problem {
	c := o.cluster.Load()
	if c == nil {
		return nil
	}
	c.Stop(ctx)
	o.cluster.Store(nil)
	c.Remove()
	return c.TakeCrashes()
}

// charge fails the run for crashes that no test is responsible for.
func (p *Pool) charge(s *slot, crashes []lease.Problem) {
	for _, crash := range crashes {
		p.crash.CompareAndSwap(nil, &crash)
		after := ""
		if test := s.recorder.Test(); test != "" {
			after = " after " + test
		}
		what := "crashed when it was stopped"
		if crash.Diagnosis.Code == diagnostics.NodeAssertion {
			what = "broke an assertion"
		} else if s.request.Binary != nil {
			what = "failed"
		}
		fmt.Fprintf(os.Stderr, "dist: %s of cluster %s %s%s\n", crash.Node, s.id, what, after)
	}
}

// leave ends a claim. If that stops the cluster, leave returns the cluster's crashes. If the cluster stays, anything that the
// claim has broken is repaired in the background.
func (p *Pool) leave(ctx context.Context, c *claim, keep bool) (crashes []lease.Problem) {
	switch p.table.leave(c, keep && !(c.slot.busyWhenIdle() && standby.Strict())) {
	case retired:
		p.vacate(ctx, c.slot, func(found []lease.Problem) { crashes = found })
	case idle:
		p.tidy(c)
	}
	return crashes
}

// tidy starts to get an idle cluster ready in the background, so that the next lease does not have to wait for that. A cluster
// that is kept up is reset, if that takes a restart. Any other is only repaired, since no further test may come.
func (p *Pool) tidy(last *claim) {
	s := last.slot
	o := &s.occupant
	c := o.cluster.Load()
	if c == nil || s.request.Binary != nil || c.Damaged() {
		return
	}
	resets := p.table.isPinned(s) && !last.Shared && !last.warmUp && lifecycle.RestartsAny(&s.request)
	if !resets && !c.NeedsRepair() {
		return
	}
	o.abortRepair()
	ctx, cancel := s.until(context.Background())
	if !resets { // the next lease would have to begin a reset all over again
		o.cancelRepair.Store(&cancel)
	}
	go func() {
		defer cancel()
		if o.lock(ctx) != nil {
			return
		}
		defer o.unlock()
		switch {
		case o.cluster.Load() != c || p.table.holders(s) > 0: // it would undo the faults of a lease that got the lock first
		case !resets:
			o.repairErr = c.Repair(ctx)
		case !o.fresh:
			limited, cancel := lifecycle.WithLimit(ctx, s.request.StartTimeout())
			defer cancel()
			o.resetErr = c.Reset(limited)
			o.fresh = o.resetErr == nil
		}
		p.charge(s, c.TakeCrashes())
	}()
}
