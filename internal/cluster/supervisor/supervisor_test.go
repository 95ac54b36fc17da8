package supervisor

import (
	"errors"
	"flag"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/distkit/dist/internal/cluster/disk/volume"
)

var seeds = flag.Uint64("seeds", 200, "how many seeds TestEachExitOnce tries")

func newNode(t *testing.T, seed uint64) (*machine, *Supervisor) {
	m := &machine{rand: rand.New(rand.NewPCG(seed, 0)), hits: make(map[int]int64), published: make(map[int][]Verdict)}
	return m, New(Config{Name: "node-1", Dir: t.TempDir(), Runner: m, Disk: m, Listener: m, Remote: true})
}

// TestEachExitOnce lets commands, readers and mishaps race, and compares the exits that are published
// with what has really happened.
func TestEachExitOnce(t *testing.T) {
	seen := make(map[Verdict]int)
	for seed := range *seeds {
		synctest.Test(t, func(t *testing.T) {
			m, s := newNode(t, seed)
			cursor := s.Cursor()
			var faultID atomic.Int32
			var wg sync.WaitGroup
			for actor := range uint64(4) {
				r := rand.New(rand.NewPCG(seed, actor+1))
				wg.Go(func() {
					for range 40 {
						if m.pause(); actor < 2 {
							m.mishap()
						} else {
							act(t, r, m, s, int(faultID.Add(1)))
						}
					}
				})
			}
			wg.Wait()
			s.Do(func(c *Control) error { return c.Kill("killed") })
			synctest.Wait()

			var listed, want []int
			for _, p := range cursor.Processes() {
				listed = append(listed, p.Exit().PID)
			}
			for _, p := range m.processes {
				var truth []Verdict // none for a failed start, which is reported by its error
				if p.ready || p.truth == Injected {
					truth, want = []Verdict{p.truth}, append(want, p.pid)
				}
				got := m.published[p.pid]
				// A trigger's SIGKILL cannot be distinguished from dist's own.
				if ambiguous := p.truth == Injected && p.killed; !slices.Equal(got, truth) && !(ambiguous && slices.Equal(got, []Verdict{Requested})) {
					t.Errorf("seed %d: process %d has the verdicts %q, want %q", seed, p.pid, got, truth)
				}
				seen[p.truth]++
			}
			if !slices.Equal(listed, want) {
				t.Errorf("seed %d: the cursor lists the processes %v, want %v", seed, listed, want)
			}
		})
	}
	for _, v := range []Verdict{Requested, Overdue, Injected, Tolerated, Crashed, CrashedStopping} {
		if seen[v] == 0 {
			t.Errorf("no seed has led to the verdict %q", v)
		}
	}
}

// act does something at random that a test might do.
func act(t *testing.T, r *rand.Rand, m *machine, s *Supervisor, faultID int) {
	ctx := t.Context()
	down := func(end func(*Control) error, then ...func(*Control) error) {
		s.Do(func(c *Control) error {
			if err := end(c); err != nil || s.Current().Running() {
				t.Errorf("the node is not down and judged: %v", err)
			}
			for _, f := range then {
				f(c)
			}
			return nil
		})
	}
	kill := func(c *Control) error { return c.Kill("killed") }
	stop := func(c *Control) error { return c.Stop(ctx, "stopped") }
	start := func(c *Control) error { return c.Start(ctx) }
	switch r.IntN(10) {
	case 0:
		down(kill)
	case 1:
		down(stop)
	case 2, 3:
		down(stop, start)
	case 4:
		down(func(c *Control) error {
			_, err := c.PowerOff("powered off", 0)
			return err
		}, start)
	case 5:
		down(kill, func(c *Control) error {
			m.do(func() { m.damaged = r.IntN(4) == 0 })
			c.SetDamaged(m.damaged)
			return nil
		}, start)
	case 6:
		s.SetDiskFaults([][]volume.Fault{nil, {{ID: faultID, Errno: syscall.EIO}}}[r.IntN(2)])
	case 7:
		s.Do([]func(*Control) error{(*Control).Pause, (*Control).Resume}[r.IntN(2)])
	case 8:
		s.Settle(ctx)
		s.Unswept()
	case 9:
		if lost, ok := errors.AsType[*LostError](s.Probe(ctx)); ok && (lost.Reason == "") == (lost.Diagnosis == nil) {
			t.Errorf("an exit has either a reason or a diagnosis, not %+v", lost)
		}
	}
}
