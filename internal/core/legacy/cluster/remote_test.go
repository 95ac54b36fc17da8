//go:build unix

package cluster_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/core/coretest"
	"github.com/distkit/dist/internal/core/legacy/cluster"
	"github.com/distkit/dist/runtime/diagnostics"
)

// TestRemote follows an owner from its entry in the registry to its exit.
func TestRemote(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), coretest.Patience)
	defer cancel()
	k, _ := newKeeper(t)
	s, err := cluster.Listen(k, cluster.Options{Kind: "dist up", Open: true})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	served := make(chan string, 1)
	go func() {
		reason, err := s.Serve(ctx)
		served <- fmt.Sprintf("%s, %v", reason, err)
	}()
	up, err := k.Up(ctx, testAsk(t, 1))
	if err != nil {
		t.Fatal(err)
	}
	record, err := cluster.ReadRecord(s.File())
	if err != nil {
		t.Fatal(err)
	}
	if records, notes, err := cluster.Records(); !slices.Equal(records, []cluster.Record{record}) || len(notes) > 0 || err != nil {
		t.Errorf("Records() = %+v, %q, %v", records, notes, err)
	}
	if dead, err := cluster.Dead(); len(dead) > 0 || err != nil {
		t.Errorf("Dead() = %q, %v", dead, err)
	}

	var f cluster.Finder
	defer f.Close()
	if found, err := f.Find(ctx, testAsk(t, 2)); err != nil || found.Owner != nil || len(found.Passed) != 1 {
		t.Errorf("with a cluster that is too small: %+v, %v", found, err)
	}
	a := testAsk(t, 1)
	a.Shared = true
	found, err := f.Find(ctx, a)
	if err != nil || found.Kind != "dist up" || found.Ask.Cluster != up.ID {
		t.Fatalf("with a cluster that fits: %+v, %v", found, err)
	}
	mustLease(t, found.Owner, found.Ask)
	f.Run = s.File()
	if found, err := f.Find(ctx, testAsk(t, 2)); err != nil || found.Owner == nil || found.Ask.Cluster != "" {
		t.Errorf("with an owner of the run: %+v, %v", found, err)
	}
	a.Cluster = "kv-77"
	if l, err := k.Lease(ctx, a); l != nil || coretest.Code(err) != diagnostics.ClusterGone {
		t.Errorf("Lease() of an unknown cluster = %v, %v", l, err)
	}

	c, err := cluster.Dial(ctx, record)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	infos, err := c.Clusters(ctx)
	if err != nil || len(infos) != 1 || len(infos[0].Leases) != 1 || infos[0].Leases[0].Who != a.Who || !infos[0].Leases[0].Shared {
		t.Errorf("Clusters() = %+v, %v", infos, err)
	}
	if ended, err := c.Down(ctx, nil, true); err != nil || !slices.Equal(ended, []cluster.Ended{{Cluster: up.ID}}) {
		t.Errorf("Down() = %+v, %v", ended, err)
	}
	if got := <-served; got != "its last cluster has been ended, <nil>" {
		t.Errorf("Serve() = %s", got)
	}
	<-c.Done()
	if _, err := cluster.Dial(ctx, record); coretest.Code(err) != diagnostics.ClusterGone || c.Record() != record {
		t.Errorf("after the exit: Dial() = %v, Record() = %+v", err, c.Record())
	}
}
