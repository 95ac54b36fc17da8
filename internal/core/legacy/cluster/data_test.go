//go:build unix

package cluster_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist/internal/core/coretest"
	"github.com/distkit/dist/internal/core/legacy/cluster"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/wire"
)

func TestAsk(t *testing.T) {
	a := testAsk(t, 1)
	a.Groups = append(a.Groups, cluster.Group{Name: "now", Nodes: 2}, cluster.Group{Name: "late", Nodes: 4, Late: true})
	if a.Size() != 7 || a.Spares() != 2 {
		t.Errorf("Size() = %d, Spares() = %d", a.Size(), a.Spares())
	}
	if a.Disks = true; a.Spares() != 0 {
		t.Errorf("Spares() = %d with disks", a.Spares())
	}
	if built, err := a.Build(t.Context(), nil, nil); err != nil || len(built) != 3 || built[0].Key == "" || built[1] != nil {
		t.Errorf("Build() = %v, %v", built, err)
	}
	a.Groups[0].Program.Command = []string{"/no/such/command"}
	if _, err := a.Build(t.Context(), nil, nil); coretest.Code(err) == "" {
		t.Errorf("Build() of a missing command: %v", err)
	}
}

func TestDone(t *testing.T) {
	r := events.New(events.Header{})
	began := time.Now().Add(-time.Second)
	for want, err := range map[string]error{
		events.OK: nil, events.Error: errors.New("no"), events.Ended: context.Canceled,
		events.Lost: &cluster.LostError{}, events.Panic: &wire.PanicError{},
	} {
		e := cluster.Done(r, events.Event{Node: "node-1"}, began, err)
		if e.Outcome != want || e.Node != "node-1" || e.At != r.Since(began) || e.Dur < time.Second || (e.Error == "") != (err == nil) {
			t.Errorf("Done(%v) = %+v, want outcome %s", err, e, want)
		}
	}
}

func TestIdentity(t *testing.T) {
	id := cluster.GroupIdentity{Group: "db", Size: 2}
	if names := id.Names(); !slices.Equal(names, []string{"db-1", "db-2"}) || cluster.NodeName("", 2) != "node-3" {
		t.Errorf("Names() = %q, NodeName() = %q", names, cluster.NodeName("", 2))
	}
	if !new(cluster.EndReport).Clean() || (&cluster.EndReport{Calls: 1}).Clean() {
		t.Error("Clean() does not depend on the pending calls")
	}
}
