package pool

import (
	"context"
	"errors"
	"time"

	"github.com/distkit/dist/internal/cluster/engine"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/lifecycle"
	"github.com/distkit/dist/internal/failure/blame"
	"github.com/distkit/dist/runtime/diagnostics"
)

// recoveryTimeout is how long the nodes of a used cluster may take to become healthy again. A node that was paused has to find
// its peers.
const recoveryTimeout = 5 * time.Second

// A preparation gets the cluster of a claim ready for a lease: running, healthy and, if the lease is exclusive, with fresh
// data.
type preparation struct {
	pool  *Pool
	claim *claim
}

// run returns the claim's lease; nil for a warm-up.
func (p *preparation) run(ctx context.Context) (*lease.Lease, error) {
	s := p.claim.slot
	o := &s.occupant
	ctx, cancel := s.until(ctx)
	defer cancel()
	if p.startsOver() {
		o.abortRepair() // its nodes would be stopped again at once
	}
	if err := o.lock(ctx); err != nil {
		return nil, err
	}
	defer o.unlock()
	if s.isRetired() { // ctx ends only later, and the slot may have been vacated already
		return nil, errRetired
	}
	if c := o.cluster.Load(); c != nil {
		if p.claim.IsReusable() {
			if c.Reassign(ctx, p.claim.Test) == nil {
				return p.begin(true), nil
			}
		} else if !c.Damaged() {
			if replace, err := p.reuse(ctx, c); err == nil {
				return p.begin(true), nil
			} else if !replace {
				return nil, err
			}
		}
		if err := p.pool.boundedStop(s, 0, func() { p.pool.charge(s, o.remove(ctx)) }); err != nil {
			return nil, err
		}
	}
	if err := p.start(ctx); err != nil {
		return nil, err
	}
	return p.begin(false), nil
}

// startsOver reports whether the claim's reset restarts all nodes on empty directories.
func (p *preparation) startsOver() bool {
	return !p.claim.Shared && lifecycle.ResetsByRestart(&p.claim.slot.request)
}

// hasCompany reports whether other tests are using the cluster, which must then stay as it is.
func (p *preparation) hasCompany() bool { return p.pool.table.holders(p.claim.slot) > 1 }

// start creates and starts a cluster. If any node fails to start, the cluster is removed.
func (p *preparation) start(ctx context.Context) error {
	pool, s := p.pool, p.claim.slot
	if err := lifecycle.CheckOrder(s.request.Groups); err != nil {
		return err
	}
	built, err := pool.Host.Builder().BuildAll(ctx, p.claim.Request)
	if err != nil {
		return err
	}
	done, err := pool.awaitCapacity(ctx, p.claim)
	if err != nil {
		return err
	}
	defer done()
	pool.table.markStart(s)
	s.recorder.SetTest(p.claim.Test)
	c, err := lifecycle.New(ctx, lifecycle.Spec{
		ID: s.id, Dir: s.dir, Request: &s.request, Built: built, Recorder: s.recorder, Retired: s.retired,
		Host: pool.Host,
	})
	if err != nil {
		return err
	}
	s.occupant.cluster.Store(c)
	err = p.boundedStart(func() error { return c.Start(ctx) })
	if err != nil && !s.occupant.hung.Load() {
		pool.boundedStop(s, 0, func() {
			c.Abort(ctx)
			s.occupant.cluster.Store(nil)
			c.Remove()
			pool.charge(s, c.TakeCrashes())
		})
	}
	s.occupant.fresh, s.occupant.repairErr, s.occupant.resetErr = err == nil, nil, nil
	return err
}

// boundedStart runs a start or a reset, and abandons it if it hangs. For programs, both have a timeout, but they also stop
// nodes, which can hang: the nodes of the last lease, and nodes that do not become ready.
func (p *preparation) boundedStart(f func() error) error {
	timeout := p.claim.StartTimeout()
	if p.claim.Programs() == "" || timeout == 0 {
		return f()
	}
	var err error
	if hang := p.pool.boundedStop(p.claim.slot, timeout, func() { err = f() }); hang != nil {
		return hang
	}
	return err
}

// reuse prepares a cluster that is running. After an error, replace reports whether a new cluster might succeed.
func (p *preparation) reuse(ctx context.Context, c *lifecycle.Cluster) (replace bool, err error) {
	s := p.claim.slot
	if err, s.occupant.resetErr = s.occupant.resetErr, nil; isProgramsFault(err) { // a second try might hide it
		return false, err
	}
	done := func() {}
	if !p.claim.Shared { // a reset may cost as much as a start
		if done, err = p.pool.awaitStart(ctx, p.claim); err != nil {
			return false, err
		}
	}
	limited, cancel := lifecycle.WithLimit(ctx, p.claim.StartTimeout())
	defer cancel()
	err, s.occupant.repairErr = s.occupant.repairErr, nil
	if !p.blockedByData(err) || p.hasCompany() { // otherwise it would wait in vain again
		err = p.boundedStart(func() error { return p.refresh(limited, c) })
	}
	done()
	p.pool.charge(s, c.TakeCrashes())
	switch {
	case err == nil, ctx.Err() != nil, s.occupant.hung.Load(), p.hasCompany():
		return false, err
	case p.startsOver() && isProgramsFault(err): // it was a start like the first, so a new cluster would be a retry without evidence
		return false, err
	case hasCode(err, diagnostics.ProgramReset):
		// If the nodes are healthy the command is at fault, and a new cluster would only hide that.
		probing, cancel := context.WithTimeout(limited, recoveryTimeout)
		defer cancel()
		if c.Probe(probing) == nil {
			return false, err
		}
	}
	return limited.Err() == nil || p.blockedByData(err), err // after a timeout, a new cluster would take just as long
}

// blockedByData reports whether a node failed to become ready on old data. It may succeed on an empty directory.
func (p *preparation) blockedByData(err error) bool {
	return hasCode(err, diagnostics.ProgramNotReady) && !p.startsOver()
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

func (p *preparation) refresh(ctx context.Context, c *lifecycle.Cluster) error {
	if p.claim.TakesTurns() { // such nodes are replaced, not repaired
		return c.Probe(ctx)
	}
	if o := &p.claim.slot.occupant; !p.claim.Shared && !p.claim.warmUp && !o.fresh {
		if err := c.Reset(ctx); err != nil {
			return err
		}
		o.fresh = p.startsOver()
	}
	err := c.Recover(ctx, recoveryTimeout)
	if err == nil || ctx.Err() != nil || p.hasCompany() {
		return err
	}
	return c.Restart(ctx) // a restart may help where waiting did not
}

// begin begins the lease of a cluster that is ready.
func (p *preparation) begin(reused bool) *lease.Lease {
	pool, claim, s := p.pool, p.claim, p.claim.slot
	if claim.warmUp {
		return nil
	}
	s.occupant.fresh = false
	l, tenancy := s.occupant.cluster.Load().Lease(claim.Request)
	l.Abandon = func() { pool.abandon(s) }
	l.Backend = &backend{pool: pool, claim: claim, cluster: s.occupant.cluster.Load(), tenancy: tenancy}
	pool.table.describe(s, &l.Info)
	if l.Info.Reused = reused; reused {
		claim.Sinks.RecordRunning(claim.Test, l.Info)
	} else if g := s.grant.Load(); g != nil {
		l.Info.Over = g.Over
	}
	return l
}
