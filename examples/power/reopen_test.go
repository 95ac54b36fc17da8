//go:build linux

package power

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/dgraph-io/badger/v4"

	"github.com/distkit/dist"
)

// openDefaultBadger opens a Badger that maps sparse files of 2 GiB, and truncates them when it recovers.
func openDefaultBadger(ctx context.Context, _ struct{}) (struct{}, error) {
	dir := dist.Self(ctx).Dir()
	// A power failure may leave an empty value log, which fails Open: https://github.com/dgraph-io/badger/issues/2207.
	logs, _ := fs.Glob(os.DirFS(dir), "*.vlog")
	for _, name := range logs {
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.Size() == 0 {
			os.Remove(filepath.Join(dir, name))
		}
	}
	db, err := badger.Open(badger.DefaultOptions(dir))
	there = badgerStore{db}
	return struct{}{}, err
}

// usage returns the sizes of the files in a directory, and the space that they take, in bytes.
func usage(dir string) (size, space int64) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		var st syscall.Stat_t
		syscall.Stat(filepath.Join(dir, e.Name()), &st)
		size, space = size+st.Size, space+st.Blocks*512
	}
	return size, space
}

// Holes cost nothing: a power failure neither fills them nor counts them as lost. The times are only logged.
//
//dist:nodes=2
func TestBadgerReopens(t *testing.T) {
	t.Parallel()
	c, ctx := dist.Require(t), t.Context()
	killed, off := c.Node(0), c.Node(1)
	times := make(map[int][]time.Duration)
	for round := range *rounds + 1 {
		for _, n := range c.Nodes() {
			begin := time.Now()
			if _, err := dist.Call(ctx, n, openDefaultBadger, struct{}{}); err != nil {
				t.Fatal(n.Name(), err)
			}
			if round > 0 {
				times[n.Index()] = append(times[n.Index()], time.Since(begin))
			}
			for i := range 100 {
				if _, err := dist.Call(ctx, n, put, entry{round, i}); err != nil {
					t.Fatal(err)
				}
			}
			// Badger empties a recovered log before it removes it, and cannot open if killed in between.
			dist.Eventually(t, time.Minute, func(t testing.TB) {
				if logs, _ := fs.Glob(os.DirFS(n.Dir()), "*.mem"); len(logs) != 1 {
					t.Errorf("Badger is still flushing %v", logs)
				}
			})
		}
		if size, _ := usage(off.Dir()); size < 1<<30 {
			t.Fatalf("Badger's files have only %d bytes", size)
		}
		if errors.Join(killed.Kill(), off.PowerOff(ctx), killed.Restart(ctx), off.Restart(ctx)) != nil {
			t.FailNow()
		}
		lost := int64(0)
		for _, f := range off.Disk().Lost().Files {
			lost += f.Bytes
		}
		if _, space := usage(off.Dir()); space > 64<<20 || lost == 0 || lost > 64<<20 {
			t.Fatalf("round %d: the files take %d bytes; %v", round, space, off.Disk().Lost())
		}
	}
	median := func(n *dist.Node) time.Duration { return slices.Sorted(slices.Values(times[n.Index()]))[*rounds/2] }
	t.Logf("Badger reopens in %v after Kill, in %v after PowerOff", median(killed), median(off))
}
