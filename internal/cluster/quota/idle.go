package quota

import "slices"

// An idleCluster is the grant of a cluster that runs while no test holds it.
type idleCluster struct {
	grant   *Grant
	evict   func()
	private bool // only requests of this process evict it
	leaving bool // evict has been called
}

// Idle marks the cluster as unused until Use is called. If a request waits for capacity, evict is called once, on its own
// goroutine; it must stop the cluster and call Release, unless Use has been called meanwhile. The cluster that has been idle for
// longest is evicted first.
//
// A private cluster is evicted only for requests of this process. Other processes count it as a kept cluster: they do not wait
// for it.
func (g *Grant) Idle(private bool, evict func()) {
	g.change(func(a *Allowance) {
		if !g.kept {
			a.clusters = append(a.clusters, &idleCluster{grant: g, evict: evict, private: private})
		}
	})
}

// Use marks the cluster as used by a test, as it is when it is granted.
func (g *Grant) Use() { g.change(func(*Allowance) {}) }

// Keep marks the cluster as staying up until it is stopped explicitly, like [Request.Kept].
func (g *Grant) Keep() { g.change(func(*Allowance) { g.kept = true }) }

// Contended reports whether another process is first in the queue for capacity.
func (g *Grant) Contended() (contended bool) {
	a := g.a
	a.mu.Lock()
	defer a.mu.Unlock()
	a.update(func(t *table) {
		q := ask{id: a.id, ticket: a.position()}
		a.clear(t, q)
		before, _ := t.queue(q)
		contended = before > 0
	})
	return contended
}

// change takes g off the list of idle clusters, calls f, and publishes the result. It does nothing
// after Release.
func (g *Grant) change(f func(*Allowance)) {
	a := g.a
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Contains(a.grants, g) {
		return
	}
	a.clusters = slices.DeleteFunc(a.clusters, func(c *idleCluster) bool { return c.grant == g })
	f(a)
	a.update(nil)
	a.nudge() // the first request in the queue triggers the evictions
}

// idleAs returns the entry of g among the idle clusters, or nil.
func (a *Allowance) idleAs(g *Grant) *idleCluster {
	if i := slices.IndexFunc(a.clusters, func(c *idleCluster) bool { return c.grant == g }); i >= 0 {
		return a.clusters[i]
	}
	return nil
}

// evict evicts idle clusters until the given number of nodes are being stopped. local says that the capacity is for this process.
func (a *Allowance) evict(nodes int, local bool) {
	for _, c := range a.clusters {
		if c.leaving {
			nodes -= c.grant.nodes
		}
	}
	for _, c := range a.clusters {
		if nodes > 0 && !c.leaving && (local || !c.private) {
			c.leaving = true
			nodes -= c.grant.nodes
			go c.evict()
		}
	}
}

// shortfall is how many nodes have to stop before all requests of this process fit. It is at least one, in case the shortage is
// one of memory.
func (a *Allowance) shortfall(t table, total int) int {
	n := -total
	for _, r := range t {
		n += r.nodes()
	}
	for _, w := range a.waiters {
		n += w.Nodes
	}
	return max(n, 1)
}
