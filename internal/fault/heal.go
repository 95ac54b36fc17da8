package fault

import (
	"context"
	"errors"
	"slices"
)

// Test returns the name of the test that holds the cluster.
func (in *Injector) Test() string { return in.cluster.Test }

// KeepSpeedUp treats the clock rate of the named nodes as a setting instead of a fault, provided that all have the same rate:
// time then passes faster for the whole system. From then on, Heal and Spans ignore that rate.
func (in *Injector) KeepSpeedUp(nodes []string) {
	var ids []int
	rates := make(map[float64]bool)
	for _, e := range in.active() {
		if e.Op.Kind == ClockRate && slices.Contains(nodes, e.Op.Nodes[0]) {
			ids, rates[e.Op.Args.Factor] = append(ids, e.Op.ID), true
		}
	}
	if len(ids) == len(nodes) && len(rates) == 1 {
		for _, id := range ids {
			in.settings.Store(id, true)
		}
	}
}

func (in *Injector) isSetting(op Op) bool {
	_, ok := in.settings.Load(op.ID)
	return ok
}

// Heal ends all active faults of the cluster. It applies only the repairs that are needed, so it works without links and disks,
// too. The returned errors have already been logged, as by Apply.
func (in *Injector) Heal(ctx context.Context) error {
	in.log.T.Helper()
	in.insist()
	var errs []error
	for _, e := range in.active() {
		repair := Op{Nodes: e.Op.Nodes}
		switch {
		case !in.IsActive(e.Op.ID), in.isSetting(e.Op):
			continue
		case e.Kind.Layer == Network:
			repair = Op{Kind: Heal}
		case e.Kind.Layer == Disk:
			repair.Kind = DiskHeal
		case e.Kind.Layer == Clock, e.Op.Kind == Preempt:
			repair = e.Op.Undo()
		case e.Kind.LifeCycle.Repair != "":
			repair.Kind = e.Kind.LifeCycle.Repair
		default:
			continue
		}
		if in.blocker(repair) == "" {
			_, err := in.Apply(ctx, repair)
			errs = append(errs, UnlessExcused(err))
		}
	}
	if in.cluster.Proxy != nil {
		if proxy, err := in.Proxy(); err == nil {
			proxy.ExpireKeepAlives() // also if the test has healed the links itself
		}
	}
	// Errors are only logged here: a paused node cannot clear a failpoint, and a failpoint may be terminating its process right
	// now.
	lenient := in.Logging(Log{T: in.log.T, Logf: in.log.Logf})
	for _, e := range in.active() {
		if off := (Op{Kind: Failpoint, Nodes: e.Op.Nodes, Args: Args{Name: e.Op.Args.Name}}); e.Op.Kind == Failpoint && in.blocker(off) == "" {
			lenient.Apply(ctx, off)
		}
	}
	return errors.Join(errs...)
}

// Ready waits until the named nodes are ready, skipping nodes that are not running.
func (in *Injector) Ready(ctx context.Context, names []string) error {
	return in.Healthy(ctx, slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !in.cluster.Running(in.topology().index[name]) }))
}

// Healthy waits until the named nodes are running and ready.
func (in *Injector) Healthy(ctx context.Context, names []string) error {
	var nodes []int
	for i, n := range in.cluster.Nodes {
		if slices.Contains(names, n.Name) {
			nodes = append(nodes, i)
		}
	}
	if nodes == nil {
		return nil
	}
	return in.cluster.Ready(ctx, nodes)
}
