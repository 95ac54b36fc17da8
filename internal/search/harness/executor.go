package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/eventually"
	"github.com/distkit/dist/internal/cluster/session/observe"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/execute"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/sys/private"
)

// This file connects an executor to a real cluster, and to its trial.

func (t *Trial) newExecutor(tb testing.TB, c *dist.Cluster, o FaultOptions) (*execute.Executor, error) {
	seed := t.spec.Plan.Seed
	seeds, byName := fault.NewSeeds(seed, 1), make(map[string]*dist.Node)
	config := execute.Config{
		Functions: o.Functions, Named: o.Named, Lease: o.Lease, Seed: seed, FileMisses: t.spec.FileMisses, Points: t.spec.Points,
		Strict: private.Get(c).Seeded(seeds), Lenient: private.Get(c.Node(0).Try()).Seeded(seeds),
		Nodes: nodes{t.exits, byName}, Clients: clients{t.scope.Pace, &t.scope.Tally}, Test: reporter{t, tb, t.Caller()},
	}
	if s := t.test.Simulation; s != nil {
		config.Virtual, config.Halted = true, s.HasForked
	} else if o.Lease > faultplan.MaxLease {
		config.Lease = 0
	}
	asked := o.Named
	if config.Strict.IsForGroup() {
		asked = o.Kinds
	}
	config.Replies = slices.Contains(asked, fault.Sever) || slices.Contains(asked, fault.Reset)
	for _, gate := range t.scope.Tally.Gates() {
		if o.Lease == 0 && gate.Lease <= faultplan.MaxLease {
			config.Lease = max(config.Lease, gate.Lease)
		}
	}
	config.Settle = observe.TimeToConverge(t.scope)
	if h := tenant.Current.Get(t.scope); h != nil {
		config.Namer = h.Namer()
	}
	if t.scope.Lean {
		t.scope.Pace.Thin(faultplan.LeanInterval(config.Lease))
	}
	servers := config.Strict.Servers()
	for _, n := range c.Nodes() {
		isSpare := func(f fault.Node) bool {
			return f.Name == n.Name() && f.IsEmbedded && !slices.Contains(servers, f.Name)
		}
		if slices.ContainsFunc(config.Strict.Nodes(), isSpare) { // a harness may have nodes that it does not need
			continue
		}
		if o.Started == nil && !slices.Contains(servers, n.Name()) {
			return nil, fmt.Errorf("%s runs the test binary, and would do nothing after a restart: start its server with Serve, or pass explore.Started", n.Name())
		}
		if n.Running() {
			config.Targets = append(config.Targets, n.Name())
			byName[n.Name()] = n
		}
	}
	if config.Targets == nil {
		return nil, errors.New("no node is running: start at least one first")
	}
	return execute.New(t.ctx, config)
}

// nodes implements execute.Nodes.
type nodes struct {
	*exits
	byName map[string]*dist.Node
}

func (n nodes) Running(node string) bool { return n.byName[node].Running() }
func (n nodes) PID(node string) int      { return n.byName[node].PID() }

// clients implements execute.Clients.
type clients struct {
	*scope.Pace
	tally *scope.Tally
}

func (c clients) Counts() (operations, answers int) { return c.tally.Progress() }

func (c clients) AwaitAnswers(ctx context.Context, n int) error { return c.tally.AwaitAnswers(ctx, n) }

// reporter implements execute.Test.
type reporter struct {
	trial *Trial
	tb    testing.TB
	at    string // the call of Faults
}

func (r reporter) Logf(format string, args ...any) {
	r.trial.Log(r.at, fmt.Sprintf(format, args...), args...)
}

func (r reporter) Fail(f finding.Finding, text string) { r.trial.fail(r.at, text, f, nil) }

func (r reporter) Goexited(what string) { r.trial.goexited(r.at, "the goroutine of "+what) }

func (r reporter) Patiently(limit time.Duration, wait func(context.Context) bool) error {
	if timeout := eventually.Patiently(r.tb, limit, wait); timeout != nil {
		return timeout.Mark(errors.New(timeout.Within))
	}
	return nil
}
