package pool

import (
	"context"
	"errors"
	"time"

	"github.com/distkit/dist/internal/cluster/clustererr"
	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/lifecycle"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/runtime/diagnostics"
)

// recoveryTimeout is how long the nodes of a used cluster may take to become healthy again. A node that was paused has to find
// its peers.
const recoveryTimeout = 5 * time.Second

// prepare gets the cluster of a claim ready: running, healthy and, if the lease is exclusive, with fresh data. It returns the
// lease; nil for a warm-up.
func (p *Pool) prepare(ctx context.Context, c *claim) (*lease.Lease, error) {
	s := c.slot
	o := &s.occupant
	ctx, cancel := s.until(ctx)
	defer cancel()
	if c.startsOver() {
		o.abortRepair() // its nodes would be stopped again at once
	}
	if err := o.lock(ctx); err != nil {
		return nil, err
	}
	defer o.unlock()
	if s.isRetired() { // ctx ends only later, and the slot may have been vacated already
		return nil, errRetired
	}
	if cluster := o.cluster.Load(); cluster != nil {
		if c.IsReusable() {
			if cluster.Reassign(ctx, c.Test) == nil {
				return p.begin(c, true), nil
			}
		} else if !cluster.Damaged() {
			if replace, err := p.reuse(ctx, c, cluster); err == nil {
				return p.begin(c, true), nil
			} else if !replace {
				return nil, err
			}
		}
		if err := p.boundedStop(s, 0, func() { p.charge(s, o.remove(ctx)) }); err != nil {
			return nil, err
		}
	}
	if err := p.start(ctx, c); err != nil {
		return nil, err
	}
	return p.begin(c, false), nil
}

// unprepared returns the error of a claim whose prepare has failed with err.
func (c *claim) unprepared(err error, elapsed time.Duration) error {
	if c.slot.isRetired() && !c.slot.occupant.hung.Load() { // if this cluster hung, a new one would hang too
		return errRetired
	}
	return clustererr.Wrap(err, diagnostics.Failure{
		Phase: diagnostics.PhasePrepare, Op: "prepare cluster " + c.slot.id, Name: c.Programs(), Limit: c.StartTimeout(), Elapsed: elapsed,
	})
}

// startsOver reports whether the claim's reset restarts all nodes on empty directories.
func (c *claim) startsOver() bool {
	return !c.Shared && lifecycle.ResetsByRestart(&c.slot.request)
}

// hasCompany reports whether other tests are using the cluster, which must then stay as it is.
func (p *Pool) hasCompany(c *claim) bool { return p.table.holders(c.slot) > 1 }

// start creates and starts a cluster. If any node fails to start, the cluster is removed.
func (p *Pool) start(ctx context.Context, c *claim) error {
	s := c.slot
	if err := lifecycle.CheckOrder(s.request.Groups); err != nil {
		return err
	}
	built, err := p.Host.Builder().BuildAll(ctx, c.Request)
	if err != nil {
		return err
	}
	done, err := p.awaitCapacity(ctx, c)
	if err != nil {
		return err
	}
	defer done()
	p.table.markStart(s)
	s.recorder.SetTest(c.Test)
	cluster := &lifecycle.Cluster{ID: s.id, Dir: s.dir, Request: &s.request, Built: built, Recorder: s.recorder, Retired: s.retired, Host: p.Host}
	if err := cluster.Place(ctx); err != nil {
		return err
	}
	s.occupant.cluster.Store(cluster)
	err = p.bounded(c, cluster.Start)(ctx)
	if err != nil && !s.occupant.hung.Load() {
		p.boundedStop(s, 0, func() {
			cluster.Abort(ctx)
			s.occupant.cluster.Store(nil)
			cluster.Remove()
			p.charge(s, cluster.TakeCrashes())
		})
	}
	s.occupant.fresh, s.occupant.repairErr, s.occupant.resetErr = err == nil, nil, nil
	return err
}

// bounded returns a start or a reset that is abandoned if it hangs. For programs, both have a timeout, but they also stop
// nodes, which can hang: the nodes of the last lease, and nodes that do not become ready.
func (p *Pool) bounded(c *claim, f func(context.Context) error) func(context.Context) error {
	timeout := c.StartTimeout()
	if c.Programs() == "" || timeout == 0 {
		return f
	}
	return func(ctx context.Context) error {
		var err error
		if hang := p.boundedStop(c.slot, timeout, func() { err = f(ctx) }); hang != nil {
			return hang
		}
		return err
	}
}

// reuse prepares a cluster that is running. After an error, replace reports whether a new cluster might succeed.
func (p *Pool) reuse(ctx context.Context, c *claim, cluster *lifecycle.Cluster) (replace bool, err error) {
	s := c.slot
	if err, s.occupant.resetErr = s.occupant.resetErr, nil; isProgramsFault(err) { // a second try might hide it
		return false, err
	}
	done := func() {}
	if !c.Shared { // a reset may cost as much as a start
		if done, err = p.awaitStart(ctx, c); err != nil {
			return false, err
		}
	}
	limited, cancel := lifecycle.WithLimit(ctx, c.StartTimeout())
	defer cancel()
	err, s.occupant.repairErr = s.occupant.repairErr, nil
	if !c.blockedByData(err) || p.hasCompany(c) { // otherwise it would wait in vain again
		err = p.bounded(c, func(ctx context.Context) error { return p.refresh(ctx, c, cluster) })(limited)
	}
	done()
	p.charge(s, cluster.TakeCrashes())
	switch {
	case err == nil, ctx.Err() != nil, s.occupant.hung.Load(), p.hasCompany(c):
		return false, err
	case c.startsOver() && isProgramsFault(err): // it was a start like the first, so a new cluster would be a retry without evidence
		return false, err
	case hasCode(err, diagnostics.ProgramReset):
		// If the nodes are healthy the command is at fault, and a new cluster would only hide that.
		probing, cancel := context.WithTimeout(limited, recoveryTimeout)
		defer cancel()
		if cluster.Probe(probing) == nil {
			return false, err
		}
	}
	return limited.Err() == nil || c.blockedByData(err), err // after a timeout, a new cluster would take just as long
}

// blockedByData reports whether a node failed to become ready on old data. It may succeed on an empty directory.
func (c *claim) blockedByData(err error) bool {
	return hasCode(err, diagnostics.ProgramNotReady) && !c.startsOver()
}

// isProgramsFault reports whether a node has not become ready, or has exited with nothing that points to the machine.
func isProgramsFault(err error) bool {
	e, ok := errors.AsType[*engine.Error](err)
	return ok && (e.Code == diagnostics.ProgramNotReady || blame.IsBroken(diagnostics.Diagnose(e.Failure)))
}

func hasCode(err error, code diagnostics.Code) bool {
	e, ok := errors.AsType[*engine.Error](err)
	return ok && e.Code == code
}

func (p *Pool) refresh(ctx context.Context, c *claim, cluster *lifecycle.Cluster) error {
	if c.TakesTurns() { // such nodes are replaced, not repaired
		return cluster.Probe(ctx)
	}
	if o := &c.slot.occupant; !c.Shared && !c.warmUp && !o.fresh {
		if err := cluster.Reset(ctx); err != nil {
			return err
		}
		o.fresh = c.startsOver()
	}
	err := cluster.Recover(ctx, recoveryTimeout)
	if err == nil || ctx.Err() != nil || p.hasCompany(c) {
		return err
	}
	return cluster.Restart(ctx) // a restart may help where waiting did not
}

// begin begins the lease of a cluster that is ready.
func (p *Pool) begin(c *claim, reused bool) *lease.Lease {
	s := c.slot
	if c.warmUp {
		return nil
	}
	s.occupant.fresh = false
	c.cluster = s.occupant.cluster.Load()
	l, tenancy := c.cluster.Lease(c.Request)
	c.tenancy, l.Backend = tenancy, c
	c.leave = func(ctx context.Context, keep bool) []lease.Problem { return p.leave(ctx, c, keep) }
	l.Abandon = func() { p.abandon(s) }
	p.table.describe(s, &l.Info)
	if l.Info.Reused = reused; reused {
		c.Sinks.RecordRunning(c.Test, l.Info)
	} else if g := s.grant.Load(); g != nil {
		l.Info.Over = g.Over
	}
	return l
}
