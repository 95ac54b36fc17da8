package workload

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/check/verdict"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/text/shellword"
)

// A Workload is a set of running clients, and the history of their operations. The test must call
// [Workload.Check].
type Workload struct {
	t      testing.TB
	driver *clients.Driver
}

// Await returns a function that waits for n more successful operations. Use it as During in
// [github.com/distkit/dist/nemesis.Options] to hold each fault until clients make progress. If its
// context is done first, it returns an error that lists the clients' last errors.
//
// The function has no timeout of its own, and may be called from any goroutine. It also fails the
// test if n is not positive, if Check has been called, or if -timeout is about to expire.
func (w *Workload) Await(n int) func(context.Context) error {
	return func(ctx context.Context) error {
		w.t.Helper()
		return w.driver.Await(ctx, n)
	}
}

// Check stops the workload, and fails the test unless the system kept its guarantees. Call it once,
// from the test's goroutine or a cleanup, after all fault schedules have ended. It has six steps:
//
//  1. If faults are still active, clients run for 200 more operations, or for one [Timeout].
//  2. Healing: all network, disk, clock, pause and failpoint faults in the cluster are undone.
//     Killed, stopped and crashed nodes are restarted, except with [NoRestart]. Late nodes stay
//     down, as do nodes of the test binary with no [dist.Node.Serve] function.
//  3. Liveness: the running nodes must become ready, and clients must complete a write and a read. Each
//     node must serve or refuse a request, except with [AnyNode].
//  4. Convergence, if the adapter has State and several nodes are running.
//  5. The final read.
//  6. The verdict on the history, even if an earlier step failed.
//
// A node with damaged files may stay down, lag or return errors, but its answers are checked. If
// half or more of the nodes are damaged, the system need not serve at all.
//
// An invalid history fails the test with a counterexample, and an undecided history with "not
// checked". For a valid history, Check logs what it checked. If only an overloaded machine has kept
// it from a verdict, Check skips the test and stops it.
func (w *Workload) Check() {
	w.t.Helper()
	w.driver.Check()
}

// newPrefix returns the prefix for a workload's keys or values. It does not depend on the seed: a
// test that is repeated may find the data of its last run.
func newPrefix() string { return fmt.Sprintf("w%08x-", rand.Uint32()) }

// between returns a random duration in the range [least, most].
func between(r *rand.Rand, least, most time.Duration) time.Duration {
	return least + time.Duration(r.Int64N(int64(most-least)+1))
}

// start fills in the rest of w and starts its clients. If the arguments are invalid, it fails the
// test and returns a Workload that does nothing.
func start[C any](t testing.TB, c *dist.Cluster, w clients.Workload, dial func(*dist.Node) (C, error), opts []Option, generator func(clients.Options) clients.Generator) *Workload {
	t.Helper()
	o := options{driver: clients.Options{Timeout: time.Second, Liveness: clients.DefaultLiveness}}
	for _, opt := range opts {
		o.require(opt != nil, "an option is nil")
		if opt != nil {
			opt(&o)
		}
	}
	o.require(c != nil, "the cluster is nil: pass the result of dist.Require")
	o.require(dial != nil, "the dial function is nil")
	o.require(o.driver.ValueSize == 0 || slices.Contains([]string{"register", "set", "queue", "stream"}, w.Name), "ValueSizes is for Register, Set, Queue and Stream: remove it")
	if models := verdict.Models(w.Name); len(models) > 1 {
		o.require(slices.Contains(models, w.Model), "there is no model %q: use one of %s", w.Model, strings.Join(models, ", "))
	}
	if o.err == nil && o.driver.Seed == 0 {
		o.driver.Seed, o.err = scope.Named(private.Get(c).Test()).Seed()
	}
	if o.err != nil {
		return &Workload{t, clients.Refuse(t, w.Name, o.err)}
	}
	if o.driver.Clients == 0 {
		o.driver.Clients, o.driver.Standbys = max(3*len(clients.Members(c)), 8), true
	}
	w.Generator, w.Checker = generator(o.driver), cmp.Or[clients.Checker](w.Checker, builtIn{})
	w.Dial = func(n *dist.Node) (any, error) { return dial(n) }
	return &Workload{t, clients.Start(t, c, o.driver, w)}
}

// builtIn is the standard checker for a workload's name, the same one that distkit check uses.
type builtIn struct{}

func (builtIn) Check(ctx context.Context, l *oplog.Log) check.Conclusion {
	return verdict.Check(ctx, l)
}
func (builtIn) Explain(l *oplog.Log, c check.Conclusion) string { return verdict.Explain(l, c) }

func (builtIn) Recheck(l *oplog.Log, file string) string {
	model := ""
	if l.Model != "" {
		model = " -model " + l.Model
	}
	return fmt.Sprintf("check the saved history again: go tool distkit check -workload %s%s %s", l.Workload, model, shellword.QuoteIfNeeded(file))
}
