package keeper

import (
	"context"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/engine/process"
)

func TestForwarders(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	e := process.New()
	defer e.Close()
	s, err := Listen(New(e), Options{Kind: "old caller"})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var served sync.WaitGroup
	served.Go(func() { s.Serve(ctx) })
	defer served.Wait()
	defer cancel()

	if records, _, err := Records(); err != nil || len(records) != 1 || records[0].Kind != "old caller" {
		t.Fatalf("Records() returned %d records, %v; want this owner alone", len(records), err)
	}
	if dead, err := Dead(); err != nil || len(dead) != 0 {
		t.Errorf("Dead() = %q, %v", dead, err)
	}
	record, err := ReadRecord(s.File())
	if err != nil {
		t.Fatal(err)
	}
	c, err := Dial(ctx, record)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if up, err := c.Clusters(ctx); err != nil || len(up) != 0 {
		t.Errorf("Clusters() = %v, %v", up, err)
	}
}
