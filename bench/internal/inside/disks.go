//go:build unix

package inside

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// Writes are what a node writes into a new file.
type Writes struct {
	Dir         string // "": the node's own
	Size, Count int    // of blocks
	Each        bool   // sync after each block, instead of once at the end
}

// write returns how long the writes took, in nanoseconds: each, or all together.
func write(ctx context.Context, w Writes) ([]float64, error) {
	if w.Dir == "" {
		w.Dir = dist.Self(ctx).Dir()
	}
	f, err := os.Create(filepath.Join(w.Dir, "bench"))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	block, times, begin := make([]byte, w.Size), []float64{}, time.Now()
	for range w.Count {
		start := time.Now()
		if _, err := f.Write(block); err != nil {
			return nil, err
		}
		if !w.Each {
			continue
		}
		if err := f.Sync(); err != nil {
			return nil, err
		}
		times = append(times, since(start))
	}
	if !w.Each {
		err = f.Sync()
		times = append(times, since(begin))
	}
	return times, err
}

// disks has a node write to its own disk, and to a directory that bypasses the disk's FUSE server.
func disks(t *testing.T) {
	n := dist.Require(t).Node(0)
	if err := n.Disk().Heal(); err != nil { // it has a disk of its own
		t.Fatal(err)
	}
	w := Writes{Size: job.Size, Count: job.Calls, Each: job.Kind == DiskSync}
	direct := w
	direct.Dir = filepath.Dir(n.Dir())
	on := func(w Writes) func() ([]float64, error) {
		return func() ([]float64, error) { return dist.Call(t.Context(), n, write, w) }
	}
	inTurns(t, on(w), on(direct))
}
