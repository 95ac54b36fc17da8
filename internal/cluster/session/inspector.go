package session

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/node/nodeproto"
	"github.com/distkit/dist/internal/cluster/node/profile"
	"github.com/distkit/dist/internal/cluster/session/call"
	"github.com/distkit/dist/internal/cluster/session/tenant"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sys/inspect"
	"github.com/distkit/dist/internal/sys/simulated"
	"github.com/distkit/dist/internal/sys/standby"
	"github.com/distkit/dist/runtime/manager"
)

// inspectDelay is how long a test binary has had a distributed test before
// anybody can ask what it does: most are over by then, and clusters are ready
// before this takes anything from them.
const inspectDelay = 100 * time.Millisecond

// inspectTime is what a node has to print its goroutines for somebody who asks,
// and what it has besides the time that a profile takes.
const inspectTime = 5 * time.Second

// profileMost is how long a profile for somebody who asks may take.
const profileMost = 10 * time.Minute

// An inspector answers distkit dump. The zero value is ready, and safe for concurrent use.
type inspector struct {
	mu     sync.Mutex
	timer  *time.Timer // nil until a test asks for a cluster
	over   bool
	server *inspect.Server

	tenants sync.Map // by test name; not under mu, which Close holds while requests finish
}

// Add makes a test visible.
func (i *inspector) Add(h *tenant.Tenant) { i.tenants.Store(h.Test(), h) }

// Remove undoes Add.
func (i *inspector) Remove(h *tenant.Tenant) { i.tenants.Delete(h.Test()) }

// ListenSoon has questions answered in a moment. Where that cannot be had, dist dump
// finds nothing, and no test is to fail for it.
func (i *inspector) ListenSoon(pkg string) {
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.timer != nil || simulated.On {
		return
	}
	i.timer = time.AfterFunc(inspectDelay, func() {
		i.mu.Lock()
		defer i.mu.Unlock()
		if standby.Idle() { // the test that runs now is not ours, and may have another HOME
			i.timer = nil
		} else if !i.over {
			i.server, _ = inspect.Listen(pkg, i.inspect)
		}
	})
}

// Close stops answering, permanently.
func (i *inspector) Close() {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.over = true
	if i.timer != nil {
		i.timer.Stop()
	}
	i.server.Close()
}

// inspect answers a question from outside. Nothing is changed by it: a node that
// does not answer is not ended.
func (i *inspector) inspect(ctx context.Context, q inspect.Request) inspect.Answer {
	fail := func(err error) inspect.Answer { return inspect.Answer{Error: err.Error()} }
	if q.Do == inspect.List {
		return inspect.Answer{Tests: i.inspectedTests()}
	}
	if q.For < 0 || q.For > profileMost {
		return fail(fmt.Errorf("a profile cannot cover %v: the longest time is %v", q.For, profileMost))
	}
	ctx, cancel := context.WithTimeout(ctx, q.For+inspectTime)
	defer cancel()
	var n *manager.Node
	if q.Node != "" {
		v, _ := i.tenants.Load(q.Test)
		h, _ := v.(*tenant.Tenant)
		if h == nil {
			return fail(fmt.Errorf("%s has no cluster any more", q.Test))
		}
		i := slices.IndexFunc(h.Nodes, func(n *manager.Node) bool { return n.Name() == q.Node })
		if i < 0 {
			return fail(fmt.Errorf("%s has no node %q", q.Test, q.Node))
		}
		n = h.Nodes[i]
	}
	switch {
	case q.Do == inspect.Stacks && n == nil:
		return inspect.Answer{Data: stack.All()}
	case q.Do == inspect.Stacks:
		d := n.Dump(ctx, 0)
		return inspect.Answer{Lines: d.Lines(), Data: []byte(d.Stacks)}
	case q.Do == inspect.Profile && n == nil:
		b, err := profile.Record(ctx, nodeproto.ProfileRequest{Name: q.Profile, For: q.For})
		if err != nil {
			return fail(fmt.Errorf("make a %s profile of the test process: %w", q.Profile, err))
		}
		return inspect.Answer{Data: b}
	case q.Do == inspect.Profile:
		b, err := call.Profile(ctx, n, q.Profile, q.For)
		if err != nil {
			return fail(err)
		}
		return inspect.Answer{Data: b}
	}
	return fail(fmt.Errorf("a test binary does not know the request %q", q.Do))
}

// inspectedTests are those that have a cluster.
func (i *inspector) inspectedTests() []inspect.Test {
	var held []*tenant.Tenant
	for _, h := range i.tenants.Range {
		held = append(held, h.(*tenant.Tenant))
	}
	slices.SortFunc(held, func(a, b *tenant.Tenant) int { return cmp.Or(a.Began.Compare(b.Began), cmp.Compare(a.ID, b.ID)) })
	var tests []inspect.Test
	for _, h := range held {
		t := inspect.Test{Name: h.Test(), Cluster: h.ID, Program: h.Request.Requirement.Program, Since: h.Began}
		for _, n := range h.Nodes {
			node := inspect.Node{Name: n.Name(), PID: n.PID(), Running: n.Running()}
			if n.Group() != "" {
				node.Program = n.Program()
			}
			for _, port := range h.PortsOf(n) {
				if a := n.Addr(port); a != "" {
					if node.Addr == nil {
						node.Addr = make(map[string]string)
					}
					node.Addr[port] = a
				}
			}
			t.Nodes = append(t.Nodes, node)
		}
		tests = append(tests, t)
	}
	return tests
}
