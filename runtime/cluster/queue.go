package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/plural"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/runtime/engine"
)

// announceAfter is how long a lease waits before somebody is told why.
const announceAfter = time.Second

// join puts a new lease into the queue. The Keeper's lock is held, so the cluster is not retired.
func (c *cluster) join(a *Ask, idle bool) *Hold {
	l := newHold(c, *a, idle)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.room != nil && len(c.holders) == 0 {
		c.room.Use()
	}
	c.queue = append(c.queue, l)
	c.admit()
	return l
}

// lease waits for the turn of l, and has the cluster prepared for it.
func (c *cluster) lease(ctx context.Context, l *Hold, a *Ask) error {
	if err := c.await(ctx, l, a.Announce); err != nil {
		return err
	}
	begin := time.Now()
	err := c.prepare(ctx, l, a)
	if err == nil {
		return nil
	}
	retired := c.ctx.Err() != nil && !c.hung.Load() // another cluster would hang, too
	c.leave(l, true)
	if retired {
		return errRetired
	}
	return wrap(err, diagnostics.Failure{
		Phase: diagnostics.PhasePrepare, Op: "prepare cluster " + c.id, Name: c.ask.programs(),
		Limit: a.start(), Elapsed: time.Since(begin),
	})
}

// wrap makes an error one that can be diagnosed, if it is not.
func wrap(err error, f diagnostics.Failure) error {
	if isTold(err) {
		return err
	}
	f.Err = err
	return &engine.Error{Failure: f}
}

// admit lets in as many of those who wait as may have the cluster at the same
// time. c.mu is held.
func (c *cluster) admit() {
	for len(c.queue) > 0 && !c.retired {
		next := c.queue[0]
		for l := range c.holders {
			if !l.shared || !next.shared {
				return
			}
		}
		c.queue = c.queue[1:]
		c.holders[next] = true
		next.since = time.Now()
		close(next.turn)
	}
}

// await returns when it is the turn of l, which is in the queue.
func (c *cluster) await(ctx context.Context, l *Hold, announce func(string)) error {
	tell := time.NewTimer(announceAfter)
	defer tell.Stop()
	for {
		select {
		case <-l.turn:
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.retired {
				delete(c.holders, l)
				return errRetired
			}
			return nil
		case <-tell.C:
			if announce != nil {
				announce(c.inTheWay(l))
			}
		case <-ctx.Done():
			select {
			case <-l.turn: // just now: it is not the others that are to blame
				continue
			default:
			}
			reason := c.inTheWay(l)
			c.leave(l, true)
			return &engine.Error{Failure: diagnostics.Failure{
				Phase: diagnostics.PhasePrepare, Code: diagnostics.ClusterBusy, Op: "lease cluster " + c.id,
				Name: c.id, Err: ctx.Err(), Elapsed: time.Since(l.since), Details: []string{reason},
			}}
		}
	}
}

// inTheWay says who has the cluster, and who is before l.
func (c *cluster) inTheWay(l *Hold) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var who []string
	for h := range c.holders {
		if h == l {
			continue
		}
		who = append(who, fmt.Sprintf("%s has held it for %v", h.who, time.Since(h.since).Round(100*time.Millisecond)))
	}
	slices.Sort(who)
	if n := slices.Index(c.queue, l); n > 0 {
		who = append(who, fmt.Sprintf("%s before this one, first %s", plural.Either(n, "other test is", "other tests are"), c.queue[0].who))
	}
	return fmt.Sprintf("cluster %s is leased: %s", c.id, strings.Join(who, "; "))
}

// leave takes a lease out of the queue, or ends its hold. If that leaves the cluster idle, it is
// recycled with keep. Without keep it is retired, and leave reports that the caller has to end it.
func (c *cluster) leave(l *Hold, keep bool) (end bool) {
	k := c.k
	k.mu.Lock()
	defer k.mu.Unlock()
	k.used = time.Now()
	c.mu.Lock()
	c.queue = slices.DeleteFunc(c.queue, func(q *Hold) bool { return q == l })
	delete(c.holders, l)
	c.admit()
	idle, void := len(c.holders)+len(c.queue) == 0 && !c.retired, c.nodes == nil
	c.mu.Unlock()
	switch {
	case !idle:
	case void: // a cluster that never came to be is not kept
		c.retireIfIdleLocked()
		delete(k.leaving, c)
		c.vacate()
	case !keep:
		return c.retireIfIdleLocked()
	case k.recycle(c):
		c.mend()
	}
	return false
}

// busy reports whether somebody has the cluster or waits for it.
func (c *cluster) busy() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.holders)+len(c.queue) > 0
}

// isShared reports whether somebody besides l has the cluster.
func (c *cluster) isShared(l *Hold) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.holders) > 1
}

// retire turns everybody away from now on.
func (c *cluster) retire() {
	c.k.mu.Lock()
	defer c.k.mu.Unlock()
	c.k.forget(c, true)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.retired = true
	c.cancel()
	for _, l := range c.queue {
		close(l.turn)
	}
	c.queue = nil
}

// retireIfIdle is retire where nobody has the cluster or waits for it.
func (c *cluster) retireIfIdle() bool {
	c.k.mu.Lock()
	defer c.k.mu.Unlock()
	return c.retireIfIdleLocked()
}

// retireIfIdleLocked is retireIfIdle with the Keeper's lock held.
func (c *cluster) retireIfIdleLocked() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.holders)+len(c.queue) > 0 || c.retired {
		return false
	}
	c.retired = true
	c.k.forget(c, true)
	c.cancel()
	return true
}
