//go:build unix

package pool

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/quota"
	"github.com/distkit/dist/internal/config"
)

// waitTimeout bounds every wait. Only a test that fails uses it up.
const waitTimeout = 20 * time.Second

// newPool returns a pool on a fake engine, without a quota.
func newPool(t *testing.T) (*Pool, *fakeEngine) {
	e := &fakeEngine{root: t.TempDir(), proceed: make(chan struct{})}
	p := New(e)
	p.Host.Assertions = antithesis.NewCollector(e.Root, false) // a watcher would keep a synctest bubble busy
	t.Cleanup(func() { p.Close(context.Background()) })
	return p, e
}

// unlimited is a Quota that works in a synctest bubble. A real one does not: it reads a named pipe.
func unlimited(context.Context, *lease.Request) (*quota.Grant, error) { return nil, nil }

// sharedQuota returns a Quota that is shared with all others in the same directory, as among processes.
func sharedQuota(t *testing.T, dir string, total int) func(context.Context, *lease.Request) (*quota.Grant, error) {
	a := quota.New(t.Name(), func() (string, error) { return dir, nil })
	t.Cleanup(a.Close)
	return func(ctx context.Context, r *lease.Request) (*quota.Grant, error) {
		return a.Acquire(ctx, quota.Request{Nodes: r.Size(), Total: total, Stuck: func() bool { return false }})
	}
}

func pooled(t *testing.T, dir string, total int) *Pool {
	q := sharedQuota(t, dir, total) // first, so that it is closed last
	p, _ := newPool(t)
	p.Quota = q
	return p
}

// request returns a request for a fake program. Other arguments give it another key.
func request(t *testing.T, nodes int, args ...string) lease.Request {
	self, err := os.Executable() // it has to exist, and is never run
	if err != nil {
		t.Fatal(err)
	}
	p := &config.Program{
		Name: "kv", Command: []string{self}, Args: args,
		Ready: config.Ready{Log: "up"}, Stop: config.Stop{Signal: "SIGTERM"}, Reset: config.Reset{Mode: "restart"},
	}
	return lease.Request{
		Who: t.Name(), Dir: "/", Env: []string{}, Network: config.Default().Network,
		Groups: []lease.Group{{Program: p, Nodes: nodes, Start: waitTimeout, Ready: waitTimeout, Grace: waitTimeout}},
	}
}

func variant(t *testing.T, i int) lease.Request { return request(t, 1, fmt.Sprint(i)) }

func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// acquireAsync makes a request, and returns a function that waits for its lease.
func acquireAsync(t *testing.T, p *Pool, r lease.Request) (wait func() *lease.Lease) {
	var l *lease.Lease
	ctx, done := bounded(t), make(chan error, 1)
	go func() {
		var err error
		l, err = p.Acquire(ctx, r)
		done <- err
	}()
	return func() *lease.Lease {
		t.Helper()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { l.Release(context.Background(), true, nil) })
		return l
	}
}

func acquire(t *testing.T, p *Pool, r lease.Request) *lease.Lease {
	t.Helper()
	return acquireAsync(t, p, r)()
}

// acquireLater is acquireAsync, but returns only when the request waits to start a cluster.
func acquireLater(t *testing.T, p *Pool, r lease.Request) (wait func() *lease.Lease) {
	t.Helper()
	wait = acquireAsync(t, p, r)
	eventually(t, "the request waits", func() bool { return starters(p) > 0 })
	return wait
}

func starters(p *Pool) int {
	p.table.mu.Lock()
	defer p.table.mu.Unlock()
	return len(p.table.starters)
}

func release(t *testing.T, l *lease.Lease) {
	t.Helper()
	if _, err := l.Release(t.Context(), true, nil); err != nil {
		t.Error(err)
	}
}

// borrow leases a cluster, releases it, and returns its ID.
func borrow(t *testing.T, p *Pool, r lease.Request) string {
	t.Helper()
	l := acquire(t, p, r)
	release(t, l)
	return l.Info.ID
}

func slotOf(l *lease.Lease) *slot { return l.Backend.(*claim).slot }

func wantClusters(t *testing.T, p *Pool, want ...string) {
	t.Helper()
	var got []string
	for _, s := range p.table.list() {
		got = append(got, s.id)
	}
	if !slices.Equal(got, want) {
		t.Errorf("clusters %q, want %q", got, want)
	}
}

func eventually(t *testing.T, what string, ok func() bool) {
	t.Helper()
	timeout := time.After(waitTimeout)
	for tick := time.Tick(time.Millisecond); !ok(); {
		select {
		case <-tick:
		case <-timeout:
			t.Fatalf("timeout: want that %s", what)
		}
	}
}

func TestPool(t *testing.T) {
	p, r := pooled(t, t.TempDir(), 2), request(t, 1)
	first, second := acquire(t, p, r), acquire(t, p, r)
	later := acquireLater(t, p, r)
	release(t, second)
	third := later()
	if i := third.Info; i.ID != second.Info.ID || !i.Reused {
		t.Errorf("the lease that waited has %+v, not the cluster that became idle", i)
	}
	release(t, first)
	release(t, third)
	if id := borrow(t, p, r); id != first.Info.ID {
		t.Errorf("a serial lease has %s, not the oldest cluster", id)
	}

	alone := acquire(t, p, r)
	r.Shared = true
	one := acquire(t, p, r)
	release(t, alone)
	if other := acquire(t, p, r); other.Info.ID != one.Info.ID {
		t.Errorf("shared leases have %s and %s", one.Info.ID, other.Info.ID)
	}
}

// A cluster that is not to be kept is not passed to a waiting request.
func TestPoolWithoutReuse(t *testing.T) {
	p, r := pooled(t, t.TempDir(), 1), request(t, 1)
	first := acquire(t, p, r)
	later := acquireLater(t, p, r)
	first.Release(t.Context(), false, nil)
	if i := later().Info; i.Reused {
		t.Errorf("reused: %+v", i)
	}
}

// A cluster asks for capacity when its programs are built, and neither counts as part of its start.
func TestStartedAfterBuildAndCapacity(t *testing.T) {
	p, _ := newPool(t)
	var granted time.Time
	p.Quota = func(context.Context, *lease.Request) (*quota.Grant, error) {
		granted = time.Now()
		return nil, nil
	}
	if started := acquire(t, p, request(t, 1)).Info.Started; granted.IsZero() || started.Before(granted) {
		t.Errorf("started at %v, but had capacity only at %v", started, granted)
	}
}

func TestEviction(t *testing.T) {
	dir := t.TempDir()
	p := pooled(t, dir, 3)
	up, err := p.Up(bounded(t), variant(t, 0))
	if err != nil {
		t.Fatal(err)
	}
	borrow(t, p, variant(t, 0))
	one := borrow(t, p, variant(t, 1))
	borrow(t, p, variant(t, 2))
	borrow(t, p, variant(t, 1))
	three := borrow(t, p, variant(t, 3))
	wantClusters(t, p, up.ID, one, three)

	acquire(t, pooled(t, dir, 3), request(t, 2)) // as another process
	wantClusters(t, p, up.ID)
}

// Whether a test finds the previous test's data must not depend on other processes.
func TestLastingDataAreNotEvictedByOthers(t *testing.T) {
	dir := t.TempDir()
	p, other, r := pooled(t, dir, 1), pooled(t, dir, 1), request(t, 1)
	r.Groups[0].Program.Reset.Mode = "none"
	id := borrow(t, p, r)
	borrow(t, other, request(t, 1))
	wantClusters(t, p, id)
	next := borrow(t, p, variant(t, 1))
	wantClusters(t, p, next)
}

// Tests that pass a cluster on do not starve another process that has asked before them.
func TestOthersGetTheirTurn(t *testing.T) {
	dir := t.TempDir()
	p, r := pooled(t, dir, 1), request(t, 1)
	first := acquire(t, p, r)
	other := acquireLater(t, pooled(t, dir, 1), r)
	eventually(t, "the other process is in the queue", slotOf(first).grant.Load().Contended)
	own := acquireLater(t, p, r)
	release(t, first)
	if starters(p) == 0 {
		t.Fatal("a later lease has overtaken the other process")
	}
	release(t, other())
	own()
}

func TestIdleClustersAreBounded(t *testing.T) {
	p := pooled(t, t.TempDir(), 100)
	borrow(t, p, request(t, 1, argAbort))
	var ids []string
	for i := range maxIdle {
		ids = append(ids, borrow(t, p, variant(t, i)))
	}
	wantClusters(t, p, ids...)
	p.Close(t.Context())
	if p.Crash() == nil {
		t.Error("the crash of the evicted cluster is not reported")
	}
}

func TestStartsAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, e := newPool(t)
		p.Quota, p.starts = unlimited, make(chan struct{}, 1)
		slow := acquireAsync(t, p, request(t, 1, argSlow))
		synctest.Wait()
		later := acquireAsync(t, p, request(t, 1))
		synctest.Wait()
		if offers := p.Offers(); len(offers) != 1 || starters(p) != 1 {
			t.Errorf("%d requests wait, want 1; clusters that have nodes: %+v", starters(p), offers)
		}
		close(e.proceed)
		slow()
		later()
	})
}

func TestUpRefusesSingleUse(t *testing.T) {
	for name, change := range map[string]func(*lease.Request){
		"late":        func(r *lease.Request) { r.Groups[0].Late = r.Groups[0].Nodes },
		"disposable":  func(r *lease.Request) { r.Disposable = true },
		"test binary": func(r *lease.Request) { r.Groups[0].Program, r.Binary = nil, new(lease.Binary) },
	} {
		t.Run(name, func(t *testing.T) {
			p, e := newPool(t)
			r := request(t, 1)
			change(&r)
			if _, err := p.Up(bounded(t), r); err == nil || !strings.Contains(err.Error(), "is single-use") {
				t.Errorf("Up: %v, want a refusal", err)
			}
			if _, peak := e.count(); peak > 0 || !p.Empty() {
				t.Errorf("%d nodes were started, and Empty() = %v", peak, p.Empty())
			}
		})
	}
}

// A silentContext ends without closing its Done channel, as if its AfterFuncs had not been scheduled yet.
type silentContext struct{ context.Context }

func (silentContext) Done() <-chan struct{} { return nil }

// A forced Down may come between a request's turn and its start. Nodes started then would never be stopped.
func TestRetiredSlotStartsNothing(t *testing.T) {
	p, e := newPool(t)
	c := &claim{Request: new(request(t, 1))}
	c.Sinks = &p.Sinks
	err := p.table.enqueue(c, func() (*slot, error) { return p.newSlot(c) })
	if err != nil {
		t.Fatal(err)
	}
	c.slot.retired = silentContext{c.slot.retired}
	p.Down(t.Context(), ByID(nil), true)
	_, err = p.prepare(bounded(t), c)
	if _, peak := e.count(); err != errRetired || peak > 0 {
		t.Errorf("%d nodes were started; error: %v", peak, err)
	}
}
