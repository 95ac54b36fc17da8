package cluster

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/distkit/dist/config"
	"github.com/distkit/dist/internal/core/attached"
	"github.com/distkit/dist/internal/core/cluster"
	"github.com/distkit/dist/internal/core/lease"
	"github.com/distkit/dist/internal/core/legacy"
	"github.com/distkit/dist/internal/core/pool"
	"github.com/distkit/dist/internal/core/warm"
	"github.com/distkit/dist/internal/engine"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/sys/allowance"
)

// A Keeper owns clusters. It is safe for concurrent use, and implements Owner. Its exported fields must be set before the first
// lease, and before it is served.
type Keeper struct {
	// Room, if not nil, is asked for capacity on the machine before a cluster starts. Without it, requests for the same kind of
	// cluster queue for a single cluster.
	Room   func(ctx context.Context, a *Ask) (*allowance.Grant, error)
	Spares *Spares // nil: the Keeper has no clusters of the test binary

	Containers *Containers
	Events     *events.Recorder // may be nil
	Logs       *events.Logs     // may be nil
	// Show, if not nil, formats the argument and the result of a function for display.
	Show func(function string, in, out []byte) (string, string)

	core *pool.Pool
	once sync.Once
}

// New returns a Keeper that starts nodes with an engine, which it does not close.
func New(e engine.Engine) *Keeper {
	p := pool.New(e)
	return &Keeper{Containers: legacy.ContainersOf(p.Host.Containers), core: p}
}

// configured returns the pool, with the Keeper's fields as they were at the first call.
func (k *Keeper) configured() *pool.Pool {
	k.once.Do(func() {
		k.core.Quota, k.core.Sinks = legacy.Quota(k.Room), lease.Sinks{Events: k.Events, Logs: k.Logs, Show: k.Show}
		if images := legacy.Images(k.Containers); images != nil {
			k.core.Host.Containers = images
		}
		if k.Spares != nil {
			k.core.Warm = k.Spares.configured()
		}
	})
	return k.core
}

// Lease implements Owner, and returns a *Hold. A request gets an idle cluster that fits or, if it is shared, a cluster that
// others share. Otherwise it waits for capacity for a new cluster, or until a cluster is idle.
func (k *Keeper) Lease(ctx context.Context, a Ask) (Lease, error) {
	l, err := k.configured().Acquire(ctx, *legacy.Request(&a))
	if err != nil {
		return nil, err
	}
	return &Hold{leased{l}}, nil
}

// Up starts a cluster unless it is already up, without leasing it. Such a cluster is never evicted.
func (k *Keeper) Up(ctx context.Context, a Ask) (Info, error) {
	return k.configured().Up(ctx, *legacy.Request(&a))
}

// Guard makes the engine guard the processes of nodes. The channel is closed when it does.
func (k *Keeper) Guard() <-chan struct{} { return k.core.Host.Guard() }

// Clusters describes the clusters that have nodes, by ID.
func (k *Keeper) Clusters() (infos []Info) {
	for _, o := range k.core.Offers() {
		infos = append(infos, o.Info)
	}
	return infos
}

// Idle returns how long it has been since any lease was held or awaited.
func (k *Keeper) Idle() time.Duration { return k.core.IdleFor() }

// Retire stops the idle clusters that match; all idle ones if match is nil.
func (k *Keeper) Retire(ctx context.Context, match func(Info) bool) {
	k.core.Down(ctx, func(i Info) bool { return match == nil || match(i) }, false)
}

// Down stops the clusters with these IDs, or all with nil. Without force, it skips the clusters that are leased or awaited.
func (k *Keeper) Down(ctx context.Context, ids []string, force bool) []Ended {
	return k.core.Down(ctx, pool.ByID(ids), force)
}

// Close stops all clusters, leased or not: gracefully, or by force when ctx ends. It gives up a minute after the longest grace
// period of a program, and Crash then reports that.
func (k *Keeper) Close(ctx context.Context) { k.core.Close(ctx) }

// Crash returns the first crash of a program that was stopped while no test had leased it, or the first teardown that hung then,
// or nil. Call it after Close.
func (k *Keeper) Crash() *Problem { return k.core.Crash() }

// EndSpares stops the processes of Spares, and returns the problems of those that have served tests.
func (k *Keeper) EndSpares(ctx context.Context) []Problem {
	return cluster.CloseWarm(ctx, k.Spares.core, k.core.Host.Engine)
}

// Spares is the warm pool: the processes of the test binary that no lease holds. They were started ahead of time, or have been
// used and are clean. The exported fields must be set before the first process starts.
type Spares struct {
	Room   *allowance.Allowance // the quota that they count against; may be nil
	Unused func() int           // returns how many more nodes fit into the memory that is free now

	core *warm.Pool
	once sync.Once
}

// NewSpares returns empty Spares. env returns the current environment for nodes.
func NewSpares(e engine.Engine, env func() []string) *Spares { return &Spares{core: warm.New(e, env)} }

func (p *Spares) configured() *warm.Pool {
	p.once.Do(func() { p.core.Quota, p.core.Fit = p.Room, p.Unused })
	return p.core
}

// IsChanged reports whether the environment has changed since NewSpares.
func (p *Spares) IsChanged() bool { return p.core.EnvChanged() }

// WarmFirst starts one spare, however many nodes run on this machine, unless a test is waiting for capacity.
func (p *Spares) WarmFirst(timeout time.Duration) { p.Warm(1, math.MaxInt, timeout, false) }

// Warm starts spares until n are ready or starting, if no more than total nodes run on this machine
// then. With soon it waits a moment, or until WarmNow.
func (p *Spares) Warm(n, total int, timeout time.Duration, soon bool) {
	p.configured().Refill(n, total, timeout, soon)
}

// WarmNow starts the spares that are due.
func (p *Spares) WarmNow() { p.core.Flush() }

// Usable returns how many of n nodes would not have to be started. used says whether used nodes are acceptable.
func (p *Spares) Usable(n int, used bool) int { return p.core.Usable(n, used) }

// Clean returns how many used nodes are available.
func (p *Spares) Clean() int { return p.core.Clean() }

// GiveUp stops all spares.
func (p *Spares) GiveUp() { p.core.Clear() }

// Await returns when every spare is ready or has failed, or with ctx's error.
func (p *Spares) Await(ctx context.Context) error { return p.core.Await(ctx) }

// Attached is the Owner of a cluster that already runs at the addresses in the configuration. dist
// uses it as it is, and never changes it.
type Attached struct {
	*config.Attach
	Engine  engine.Engine // runs the command of the ready setting
	Timeout time.Duration // how long its nodes may take to answer
}

// Lease implements Owner. Only the size of the Ask matters.
func (o *Attached) Lease(ctx context.Context, a Ask) (Lease, error) {
	return leaseFrom(ctx, attached.Owner{Attach: o.Attach, Engine: o.Engine, Timeout: o.Timeout}, &a)
}

func leaseFrom(ctx context.Context, o lease.Owner, a *Ask) (Lease, error) {
	l, err := o.Acquire(ctx, *legacy.Request(a))
	if err != nil {
		return nil, err
	}
	return leased{l}, nil
}
