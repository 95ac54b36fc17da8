//go:build linux

package stores

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
)

// sh runs a script in the node's directory, in a session of its own, as daemons do.
func sh(ctx context.Context, script string) (string, error) {
	cmd := exec.Command("sh", "-c", script)
	cmd.Dir, cmd.SysProcAttr = dist.Self(ctx).Dir(), &syscall.SysProcAttr{Setsid: true}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// listing has the name and the size of each file of a node.
func listing(t *testing.T, n *dist.Node) string {
	t.Helper()
	entries, err := os.ReadDir(n.Dir())
	if err != nil {
		t.Fatal(err)
	}
	var files []string
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, fmt.Sprint(e.Name(), ":", info.Size()))
	}
	return strings.Join(files, " ")
}

// crash has a node run a function that a trigger cuts short, and returns the reason.
func crash[In, Out any](t *testing.T, n *dist.Node, fn func(context.Context, In) (Out, error), in In) string {
	t.Helper()
	_, err := dist.Call(t.Context(), n, fn, in)
	lost, ok := errors.AsType[*dist.LostError](err)
	if !ok {
		t.Fatalf("the call has returned %v", err)
	}
	if exit, err := n.Wait(t.Context()); err != nil || exit.Signal != "killed" {
		t.Fatalf("Wait: %v, %v", exit, err)
	}
	return lost.Reason
}

// everyKind makes one file operation of each kind. The kernel splits both writes into pieces.
func everyKind(ctx context.Context, _ struct{}) (struct{}, error) {
	a, b := filepath.Join(dist.Self(ctx).Dir(), "a"), filepath.Join(dist.Self(ctx).Dir(), "b")
	f, err := os.Create(a)
	if err != nil {
		return struct{}{}, err
	}
	write := func(size int, off int64) error { _, err := f.WriteAt(make([]byte, size), off); return err }
	return struct{}{}, errors.Join(write(200, 4000), write(3<<20, 8192), f.Truncate(9), f.Sync(), os.Rename(a, b), os.Remove(b), f.Close())
}

//dist:nodes=1
func TestKillAtEachOperation(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := require(t)
	n := c.Node(0)
	var got []string
	for k := 1; k < 100; k++ {
		trigger := n.Disk().At(k)
		trigger.Kill()
		_, err := dist.Call(t.Context(), n, everyKind, struct{}{})
		if n.Disk().Heal(); trigger.Fired() != (err != nil) {
			t.Errorf("Fired is %t after a call that has returned %v", trigger.Fired(), err)
		}
		if err == nil {
			break
		} else if lost, ok := errors.AsType[*dist.LostError](err); ok {
			got = append(got, lost.Reason+" leaves "+listing(t, n))
		} else {
			t.Fatal(err)
		}
		os.Remove(filepath.Join(n.Dir(), "a"))
		os.Remove(filepath.Join(n.Dir(), "b"))
		n.Restart(t.Context())
	}
	want := []string{
		`killed before "create a" leaves `,
		`killed before "write a at offset 4000" leaves a:0`,
		`killed before "write a at offset 8192" leaves a:4200`,
		`killed before "truncate a" leaves a:3153920`,
		`killed before "sync a" leaves a:9`,
		`killed before "rename a to b" leaves a:9`,
		`killed before "remove b" leaves b:9`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if got, want := fmt.Sprint(c.Faults()), "["+strings.Repeat("{kill-at [node-1] 1} {restart [node-1] 1} ", 7)+"{kill-at [node-1] 0}]"; got != want {
		t.Errorf("the faults are %s, want %s", got, want)
	}
}

// crowd has threads and processes make far more files than it takes to fire the trigger. Each prints
// what it has seen.
func crowd(ctx context.Context, _ struct{}) (struct{}, error) {
	const files = 1000 // of each
	var wg sync.WaitGroup
	for worker := range 4 {
		wg.Go(func() {
			for i := range files {
				fmt.Println("saw", os.Mkdir(filepath.Join(dist.Self(ctx).Dir(), fmt.Sprint("t", worker, "-", i)), 0o700))
				time.Sleep(time.Millisecond) // to let the processes have their share
			}
		})
		wg.Go(func() {
			sh(ctx, fmt.Sprintf(`i=0; while [ $((i+=1)) -le %d ]; do true >p%d-$i; done`, files, worker))
		})
	}
	wg.Wait()
	return struct{}{}, nil
}

//dist:nodes=1
func TestAtCountsAllThreadsAndProcesses(t *testing.T) {
	n := require(t).Node(0)
	n.Disk().At(200).Kill()
	crash(t, n, crowd, struct{}{})
	if got := len(strings.Fields(listing(t, n))); got != 199 {
		t.Errorf("%d files were made before the 200th operation", got)
	}
	if log, _ := os.ReadFile(n.Log()); strings.Count(string(log), "saw ") != strings.Count(string(log), "saw <nil>") {
		t.Errorf("the node has seen an error:\n%s", log)
	}
}

//dist:nodes=1
func TestPowerOffAt(t *testing.T) {
	n := require(t).Node(0)
	n.Disk().Files("state.new").Syncs().At(3).PowerOff()
	n.Disk().Files("state").Reads().At(1).Kill()
	n.Restart(t.Context()) // which disarms nothing
	if got, want := crash(t, n, save, job{First: 1}), `powered off before "sync state.new"`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := listing(t, n)+"; "+n.Disk().Lost().String(), "state:2; undone: create state.new"; got != want || acknowledged(t, n) != 2 {
		t.Errorf("%s, want %s; %d was acknowledged", got, want, acknowledged(t, n))
	}
	n.Restart(t.Context())
	if got, want := crash(t, n, peek, "state"), `killed before "read state"`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// The second cluster may be the first one again, with ops of the same IDs.
//
//dist:nodes=1 program=recovering
func TestCrashOfRecovery(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for range 2 {
		t.Run("", func(t *testing.T) {
			c, ctx := require(t), t.Context()
			n := c.Node(0)
			n.Kill()
			n.Disk().At(3).Kill()
			n.Disk().Files("state").At(1).PowerOff()
			for _, want := range []string{`killed before "rename state.new to state"; state:5 state.new:5`, `powered off before "rename state.new to state"; `} {
				lost, ok := errors.AsType[*dist.LostError](n.Restart(ctx))
				if !ok {
					t.Fatal("the node has recovered")
				}
				if got := lost.Reason + "; " + listing(t, n); got != want {
					t.Errorf("%s, want %s", got, want)
				}
				if exit, err := n.Wait(ctx); exit.Signal != "killed" || err != nil || n.Running() {
					t.Errorf("Wait: %v, %v", exit, err)
				}
			}
			n.Restart(ctx)
			n.Disk().Files("stopped").At(1).Kill()
			n.Stop(ctx)
			want := "[{kill-at [node-1] 1} {power-off-at [node-1] 1} " + strings.Repeat("{restart [node-1] 1} ", 3) + "{kill-at [node-1] 1} {stop [node-1] 1}]"
			if got := fmt.Sprint(c.Faults()[1:]); got != want || listing(t, n) != "state:5" {
				t.Errorf("the faults are %s, and the files %s", got, listing(t, n))
			}
		})
	}
}

// storeMapped stores 1 and syncs it, stores 2, and then creates a file.
func storeMapped(ctx context.Context, _ struct{}) (struct{}, error) {
	f, err := os.Create(filepath.Join(dist.Self(ctx).Dir(), "mapped"))
	if err != nil {
		return struct{}{}, err
	}
	f.Truncate(4096)
	page, err := syscall.Mmap(int(f.Fd()), 0, 4096, syscall.PROT_WRITE, syscall.MAP_SHARED)
	if err != nil {
		return struct{}{}, err
	}
	page[0] = 1
	f.Sync()
	page[0] = 2
	return put(ctx, "marker")
}

//dist:nodes=2
func TestAtAndMappedPages(t *testing.T) {
	c := require(t)
	c.Node(0).Disk().At(4).Kill()
	c.Node(1).Disk().At(4).PowerOff()
	for i, want := range []byte{2, 1} {
		n := c.Node(i)
		reason := crash(t, n, storeMapped, struct{}{})
		if data, err := os.ReadFile(filepath.Join(n.Dir(), "mapped")); err != nil || data[0] != want || !strings.Contains(reason, "create marker") {
			t.Errorf("%s: the page begins with %v (%v), want %d", reason, data[:1], err, want)
		}
	}
	if got := c.Node(1).Disk().Lost().String(); got != "lost 4096 bytes of mapped" {
		t.Error(got)
	}
}

// A store that removes its old file before it has synced the new one survives any plain power failure.
//
//dist:nodes=1
func TestReorderAndAt(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	n := require(t).Node(0)
	attempt := func() string {
		os.Remove(filepath.Join(n.Dir(), "new"))
		os.WriteFile(filepath.Join(n.Dir(), "old"), []byte("data"), 0o600)
		n.Disk().Files("new").Writes().At(3).PowerOff()
		crash(t, n, sh, "printf data >new; rm old; rm new")
		n.Restart(t.Context())
		return listing(t, n)
	}
	if got := attempt(); got != "old:4" {
		t.Fatalf("a plain power failure leaves %s", got)
	}
	n.Disk().Reorder()
	for attempt() != "new:0" && !t.Failed() {
	}
	if got, want := n.Disk().Lost().String(), "lost 4 bytes of new; kept without a sync: create new, remove old"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

//dist:nodes=1
func TestAtRefuses(t *testing.T) {
	disk := require(t).Node(0).Try().Disk()
	for want, err := range map[string]error{
		"At(0): file operations are counted from 1": disk.At(0).Kill(),
		"At(-1)":               disk.At(-1).PowerOff(),
		"remove Offset":        disk.Offset(1).At(1).Kill(),
		"syntax error":         disk.Files("[").At(1).Kill(),
		"call Reorder without": disk.Syncs().Reorder(),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

// Saved ops crash another node at the same operation, with the same losses.
//
//dist:nodes=2
func TestReplayAt(t *testing.T) {
	c := require(t)
	a, b := c.Node(0), c.Node(1)
	a.Disk().Reorder()
	a.Disk().At(1).Kill()
	a.Disk().At(20).PowerOff()
	in := private.Get(c)
	in.Apply(t.Context(), in.Applied()[1].Op.Undo())
	var ops []fault.Op
	for _, applied := range in.Applied() {
		op := applied.Op
		op.ID, op.Nodes = op.ID+100, []string{b.Name()}
		if op.Undoes != 0 {
			op.Undoes += 100
		}
		ops = append(ops, op)
	}
	for _, op := range ops {
		if _, err := in.Apply(t.Context(), op); fault.UnlessExcused(err) != nil {
			t.Fatal(err)
		}
	}
	outcome := func(n *dist.Node) string {
		return fmt.Sprint(crash(t, n, save, job{Store: store{Wrong: "does not sync"}}), n.Disk().Lost(), listing(t, n))
	}
	if first, second := outcome(a), outcome(b); first != second || !strings.HasPrefix(first, "powered off") {
		t.Errorf("first %s\nthen  %s", first, second)
	}
}

//dist:nodes=1
func TestScheduleOfTriggers(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := require(t)
	n, next := c.Node(0), 1
	nemesis.Run(t, c, nemesis.Options{Seed: 1, Rounds: 6,
		During: func(ctx context.Context) error {
			if _, err := dist.Call(ctx, n, save, job{First: next}); err == nil {
				return errors.New("the node has not crashed")
			}
			return nil
		},
		After: func(ctx context.Context) error {
			if log, _ := os.ReadFile(n.Log()); strings.Contains(string(log), "acknowledged") {
				if got, err := kept(n); err != nil || got < acknowledged(t, n) {
					return fmt.Errorf("%d was acknowledged, and there is %d (%v)", acknowledged(t, n), got, err)
				}
			}
			next += 100
			return c.WaitHealthy(ctx)
		},
	}, nemesis.KillAt(20, nemesis.Any), nemesis.Reorder(nemesis.PowerOffAt(20, nemesis.Any)))
	hits := make(map[string]int64)
	for _, f := range c.Faults() {
		hits[f.Kind] += f.Hits
	}
	if hits["kill-at"]+hits["power-off-at"] != 6 || hits["restart"] != 6 || hits["kill-at"] == 0 || hits["disk-reorder"] == 0 {
		t.Errorf("the faults are %v", c.Faults())
	}
}

// twoOperations is one round in which the first node creates and writes a file.
func twoOperations(c *dist.Cluster) nemesis.Options {
	return nemesis.Options{Seed: 1, Rounds: 1, Lasting: [2]time.Duration{1, 1}, During: func(ctx context.Context) error {
		_, err := dist.Call(ctx, c.Node(0), sh, "echo >a")
		return err
	}}
}

// A trigger that is drawn beyond the node's last operation is bad luck: the node still crashes, and the test passes.
//
//dist:nodes=1
func TestUnluckyTrigger(t *testing.T) {
	c := require(t)
	nemesis.Run(t, c, twoOperations(c), nemesis.PowerOffAt(20, nemesis.Any))
	if got, want := fmt.Sprint(c.Faults()), "[{power-off-at [node-1] 0} {power-off [node-1] 1} {restart [node-1] 1}]"; got != want || listing(t, c.Node(0)) != "" {
		t.Errorf("the faults are %s, want %s; the files are %s", got, want, listing(t, c.Node(0)))
	}
}

//dist:nodes=1
func TestMisusedTriggers(t *testing.T) {
	if os.Getenv(envVictim) == "" {
		t.Skip("run by TestTriggersThatFailTheTest")
	}
	for name, body := range map[string]func(*testing.T, *dist.Cluster, *dist.Node){
		"forgotten": func(t *testing.T, _ *dist.Cluster, n *dist.Node) {
			n.Disk().Syncs().At(3).Kill()
			dist.Call(t.Context(), n, save, job{Count: 1})
		},
		"healed in passing": func(t *testing.T, c *dist.Cluster, n *dist.Node) {
			n.Disk().At(1).PowerOff()
			private.Get(c).Heal(t.Context()) // as a workload's Check does
		},
		"idle schedule": func(t *testing.T, c *dist.Cluster, _ *dist.Node) {
			nemesis.Run(t, c, nemesis.Options{Rounds: 2, Lasting: [2]time.Duration{1, 1}}, nemesis.KillAt(3, nemesis.Any))
		},
		"healed": func(t *testing.T, _ *dist.Cluster, n *dist.Node) {
			n.Disk().Syncs().At(1).PowerOff()
			dist.Call(t.Context(), n, sh, "echo >a")
			n.Disk().Heal()
		},
		"replaced": func(t *testing.T, _ *dist.Cluster, n *dist.Node) {
			n.Disk().At(1).Kill()
			n.Replace(t.Context())
		},
		"unarmed": func(_ *testing.T, _ *dist.Cluster, n *dist.Node) { n.Disk().At(7) },
		"out of reach": func(t *testing.T, c *dist.Cluster, _ *dist.Node) {
			nemesis.Run(t, c, twoOperations(c), nemesis.KillAt(100000, nemesis.Any))
		},
		"reordered kill": func(t *testing.T, c *dist.Cluster, _ *dist.Node) {
			nemesis.Run(t, c, twoOperations(c), nemesis.Reorder(nemesis.Kill(nemesis.Any)))
		},
		"own exit": func(t *testing.T, _ *dist.Cluster, n *dist.Node) {
			n.Disk().At(1).Kill()
			crash(t, n, put, "a")
			n.Restart(t.Context())
			syscall.Kill(n.PID(), syscall.SIGKILL)
			for n.Running() {
				time.Sleep(time.Millisecond)
			}
		},
		"unwatched": func(t *testing.T, _ *dist.Cluster, n *dist.Node) {
			n.Disk().At(2).PowerOff()
			dist.Call(t.Context(), n, put, "a")
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := require(t)
			body(t, c, c.Node(0))
		})
	}
}

func TestTriggersThatFailTheTest(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	needDisks(t)
	cmd := exec.Command(os.Args[0], "-test.run=^TestMisusedTriggers$", "-test.v")
	cmd.Env = append(os.Environ(), envVictim+"=yes", "GORACE=atexit_sleep_ms=0", "TMPDIR="+t.TempDir())
	out, _ := cmd.CombinedOutput()
	for _, want := range []string{
		"FAIL: TestMisusedTriggers/forgotten", "node-1 made 2 such operations, and had state, state.new",
		"FAIL: TestMisusedTriggers/healed_in_passing",
		"FAIL: TestMisusedTriggers/idle_schedule", "no node made more than 0 in a round",
		"FAIL: TestMisusedTriggers/healed ", "none of the test's triggers fired",
		"FAIL: TestMisusedTriggers/replaced",
		"FAIL: TestMisusedTriggers/unarmed", "At(7) of node-1 was never armed",
		"FAIL: TestMisusedTriggers/out_of_reach", "no node made more than 2 in a round: lower within",
		"FAIL: TestMisusedTriggers/reordered_kill", "no effect without a power failure",
		"FAIL: TestMisusedTriggers/own_exit",
		"PASS: TestMisusedTriggers/unwatched", `node-1 powered off before "write a at offset 0": undone: create a, with DIST_SEED=`,
	} {
		if !strings.Contains(string(out), want) {
			t.Errorf("the output lacks %q", want)
		}
	}
	if t.Failed() {
		t.Logf("%s", out)
	}
}
