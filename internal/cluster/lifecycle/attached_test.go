//go:build unix

package lifecycle_test

import (
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/cluster/attached"
	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestAttached attaches to the nodes of another lease.
func TestAttached(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	ctx := t.Context()
	p := clustertest.NewPool(t)
	running := clustertest.Acquire(t, p, clustertest.Request(t, 2))
	o := &attached.Owner{Attach: &config.Attach{Name: "staging", Ready: config.Ready{TCP: "main"}}, Engine: p.Host.Engine, Timeout: clustertest.WaitTimeout}
	for _, n := range running.Info.Nodes {
		o.Attach.Nodes = append(o.Attach.Nodes, n.Addr)
	}
	l := clustertest.Acquire(t, o, clustertest.Request(t, 2))
	if i := l.Info; i.ID != "staging" || len(i.Nodes) != 2 || i.Nodes[1].Name != "node-2" {
		t.Fatalf("Info = %+v", i)
	}
	_, kill := clustertest.Try(ctx, l, 0, fault.Kill)
	_, restart := l.Do(ctx, clustertest.Op(0, fault.RestartAs))
	_, wait := l.Do(ctx, lease.Op{Kind: lease.Wait})
	_, failpoint := l.Do(ctx, clustertest.SetFailpoint("beforeSave", "panic"))
	for i, err := range []error{kill, restart, wait, failpoint} {
		if err == nil || !strings.Contains(err.Error(), "belongs to the attached cluster staging") {
			t.Errorf("operation %d: %v", i, err)
		}
	}
	if s, err := l.Look(0); err != nil || !s.Up {
		t.Errorf("Look() = %+v, %v", s, err)
	}
	clustertest.Act(t, running, 1, fault.Kill)
	if errs, err := l.Health(ctx, nil); err != nil || errs[0] != nil || errs[1] == nil {
		t.Errorf("Health() = %v, %v", errs, err)
	}
	clustertest.Release(t, l)
	clustertest.MustTalk(t, l.Info.Nodes[0], "get") // it still runs
	o.Timeout = 50 * time.Millisecond
	if _, err := o.Acquire(ctx, clustertest.Request(t, 2)); clustertest.Code(err) != diagnostics.ClusterUnreachable {
		t.Errorf("with a node that is down: %v", err)
	}
}
