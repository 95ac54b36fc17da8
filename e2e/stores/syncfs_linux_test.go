package stores

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sys/nettrace"
)

// saveWithSyncfs writes a file, and keeps it locked.
func saveWithSyncfs(ctx context.Context, text string) (struct{}, error) {
	fd, err := unix.Open(filepath.Join(dist.Self(ctx).Dir(), "state"), unix.O_CREAT|unix.O_WRONLY, 0o600)
	if err == nil {
		_, err = unix.Write(fd, []byte(text))
	}
	return struct{}{}, errors.Join(err, unix.Syncfs(fd), unix.Flock(fd, unix.LOCK_EX|unix.LOCK_NB))
}

// With network faults, the tracer of connections also has to report the syncs.
//
//dist:nodes=2 ports=peer
func TestSyncfsAndLocksWithNetworkFaults(t *testing.T) {
	if err := nettrace.Available(); err != nil {
		t.Skip(err)
	}
	c, ctx := require(t), t.Context()
	n := c.Node(0)
	c.Isolate(n)
	if _, err := dist.Call(ctx, n, saveWithSyncfs, "synced"); err != nil {
		t.Fatal(err)
	}
	state := filepath.Join(n.Dir(), "state")
	f, err := os.Open(state)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != unix.EAGAIN {
		t.Errorf("lock the file of a running node: %v", err)
	}
	n.PowerOff(ctx)
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		t.Errorf("lock it after the power failure: %v", err)
	}
	if text, err := os.ReadFile(state); string(text) != "synced" {
		t.Errorf("it has %q, %v; %v", text, err, n.Disk().Lost())
	}
}
