//go:build linux

package stores

import (
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// stall returns when the first node waits for a sync, with the result of its call.
func stall(t *testing.T, c *dist.Cluster) <-chan error {
	n, done := c.Node(0), make(chan error, 1)
	n.Disk().Syncs().Slow(time.Hour)
	go func() {
		_, err := dist.Call(t.Context(), n, save, job{First: 1, Count: 1})
		done <- err
	}()
	for c.Faults()[0].Hits == 0 {
		select {
		case err := <-done:
			t.Fatalf("the call did not wait for the disk: %v", err)
		case <-time.After(time.Millisecond):
		}
	}
	return done
}

//dist:nodes=1
func TestHealEndsStall(t *testing.T) {
	c := require(t)
	done := stall(t, c)
	c.Node(0).Disk().Heal()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

//dist:nodes=1
func TestPauseDuringStall(t *testing.T) {
	c := require(t)
	n, done := c.Node(0), stall(t, c)
	n.Pause()
	n.Disk().Heal()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := dist.Call(ctx, n, put, "other"); err == nil || len(done) > 0 {
		t.Error("the paused node answers")
	}
	n.Resume()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

var mapped []byte

func mapTable(ctx context.Context, _ struct{}) (struct{}, error) {
	f, err := os.OpenFile(filepath.Join(dist.Self(ctx).Dir(), "table"), os.O_RDWR, 0)
	if err != nil {
		return struct{}{}, err
	}
	mapped, err = syscall.Mmap(int(f.Fd()), 0, 3, syscall.PROT_WRITE, syscall.MAP_SHARED)
	f.Close() // first, since it writes dirty pages back
	copy(mapped, "new")
	return struct{}{}, err
}

// Dirty pages survive a kill and not a power failure, and neither waits for a stalled disk.
//
//dist:nodes=1
func TestKillDuringStall(t *testing.T) {
	n := require(t).Node(0)
	table := filepath.Join(n.Dir(), "table")
	if err := os.WriteFile(table, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := dist.Call(t.Context(), n, mapTable, struct{}{}); err != nil {
		t.Fatal(err)
	}
	n.Disk().Slow(time.Hour)
	n.Kill()
	if got, err := os.ReadFile(table); string(got) != "new" {
		t.Errorf("after Kill: %q, %v", got, err)
	}
	n.PowerOff(t.Context())
	if got, err := os.ReadFile(table); string(got) != "old" {
		t.Errorf("after PowerOff: %q, %v", got, err)
	}
}
