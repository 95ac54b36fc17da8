//go:build unix

package inside

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// These benchmarks use a store with one file of job.Size bytes, in which a counter is overwritten.

func fillTable(ctx context.Context, _ struct{}) (struct{}, error) {
	f, err := os.OpenFile(filepath.Join(dist.Self(ctx).Dir(), "table"), os.O_RDWR, 0)
	if err != nil {
		return struct{}{}, err
	}
	defer f.Close()
	for i := 1; i <= job.Calls; i++ {
		_, err := f.WriteAt(fmt.Appendf(nil, "%08d", i), 0)
		if err := errors.Join(err, f.Sync()); err != nil {
			return struct{}{}, err
		}
		explore.Ack(ctx, strconv.Itoa(i))
	}
	return struct{}{}, nil
}

func verifyTable(ctx context.Context, acked []string) (struct{}, error) {
	return struct{}{}, readTable(dist.Self(ctx).Dir(), len(acked))
}

func readTable(dir string, want int) error {
	data, err := os.ReadFile(filepath.Join(dir, "table"))
	if err != nil {
		return err
	}
	if got, err := strconv.Atoi(string(data[:8])); err != nil || got < want {
		return fmt.Errorf("the counter is %q, want %d", data[:8], want)
	}
	return nil
}

// crashes measures a sweep, including the recording. Unless the job is CrashSweep, the time is divided by the number of states,
// and compared with as many bare processes that read the table, one on each core at a time.
func crashes(t *testing.T) {
	n := dist.Require(t).Node(0)
	dir := n.Dir()
	if err := os.WriteFile(filepath.Join(dir, "table"), bytes.Repeat([]byte{'0'}, job.Size), 0o600); err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	explore.Crashes(t, n, fillTable, verifyTable)
	s := Sample{Ours: since(start)}
	if job.Kind == CrashState {
		states, cores := job.Calls+1, runtime.GOMAXPROCS(0) // one for each value of the counter
		var wg sync.WaitGroup
		start = time.Now()
		for core := range cores {
			wg.Go(func() {
				for i := core; i < states; i += cores {
					if err := runBare(Job{Kind: Verify, Dir: dir}); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
		s = Sample{Ours: s.Ours / float64(states), Floor: since(start) / float64(states)}
	}
	if !t.Failed() {
		emit(s)
	}
}

func runBare(j Job) error {
	p, err := startSelf(j, nil, nil)
	if err != nil {
		return err
	}
	state, err := p.Wait()
	if err == nil && !state.Success() {
		err = fmt.Errorf("bare process: %v", state)
	}
	return err
}
