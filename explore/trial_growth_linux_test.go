package explore

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/procfs"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

var trialCount = flag.Int("trials", 16, "over how many trials TestTrialsDoNotGrow measures")

// usage counts the resources that the test binary holds.
type usage struct{ heap, descriptors, goroutines, threads, children, mounts, files int }

func measureUsage(root, artifacts string) usage {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties pools
	runtime.ReadMemStats(&m)
	open, _ := os.ReadDir("/proc/self/fd")
	u := usage{
		heap: int(m.HeapAlloc), descriptors: len(open), goroutines: runtime.NumGoroutine(),
		threads: len(procfs.Threads(os.Getpid())), children: len(host.Children(os.Getpid())),
	}
	for _, pid := range append(host.Children(os.Getpid()), os.Getpid()) { // a helper may have mounts of its own
		mounts, _ := host.Read(procfs.Dir(pid) + "/mountinfo")
		u.mounts += strings.Count(mounts, filepath.Base(root))
	}
	for _, dir := range []string{root, artifacts} {
		filepath.WalkDir(dir, func(string, fs.DirEntry, error) error { u.files++; return nil })
	}
	return u
}

// dropStoppedTimers makes the runtime forget all stopped timers, each of which may keep a whole trial reachable.
// The runtime removes them from a processor's heap only when they expire, or make up a quarter of it.
func dropStoppedTimers() {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // which leaves one heap
	timers := make([]*time.Timer, 1000)
	for i := range timers {
		timers[i] = time.AfterFunc(time.Hour, func() {})
	}
	for _, timer := range timers {
		timer.Stop()
	}
	runtime.Gosched()
}

// liveObjects counts the objects of the heap profile by the stack that has allocated them. That shows a
// leak of one small object per trial, which the heap's size hides for hundreds of trials.
func liveObjects() map[[32]uintptr]int {
	dropStoppedTimers()
	runtime.GC()
	runtime.GC() // the profile lags behind
	var records []runtime.MemProfileRecord
	n, ok := runtime.MemProfile(nil, false)
	for !ok {
		records = make([]runtime.MemProfileRecord, n+100)
		n, ok = runtime.MemProfile(records, false)
	}
	live := make(map[[32]uintptr]int)
	for _, r := range records[:n] {
		live[r.Stack0] += int(r.InUseObjects())
	}
	return live
}

// noLeak matches the measurement itself, and the goroutines and threads that Go keeps for reuse.
var noLeak = regexp.MustCompile(`explore\.liveObjects |runtime\.(malg|allocm|acquireSudog) `)

// leaks describes the stacks that have at least limit more live objects than before.
func leaks(before map[[32]uintptr]int, limit int) (text string) {
	for stack, n := range liveObjects() {
		if n -= before[stack]; n < limit {
			continue
		}
		site := fmt.Sprintf("%d more objects from\n", n)
		for frames, more := runtime.CallersFrames(stack[:]), true; more; {
			var f runtime.Frame
			f, more = frames.Next()
			site += fmt.Sprintf("\t%s %s:%d\n", f.Function, filepath.Base(f.File), f.Line)
		}
		if !noLeak.MatchString(site) {
			text += site
		}
	}
	return text
}

// sockets keeps the sockets that connect opens from being garbage collected.
var sockets []any

// connect listens, and opens a connection to the first node.
func connect(ctx context.Context, _ struct{}) (struct{}, error) {
	l, err := dist.Self(ctx).Listen("peer")
	if err != nil {
		return struct{}{}, err
	}
	conn, err := net.Dial("tcp", dist.Self(ctx).Addrs("peer")[0])
	sockets = append(sockets, l, conn)
	return struct{}{}, err
}

//dist:nodes=2 ports=peer group=binary
//dist:nodes=1 group=program
func TestTrialsDoNotGrow(t *testing.T) {
	testenv.NeedExtended(t)
	artifacts, config := t.TempDir(), filepath.Join(t.TempDir(), "distributed.toml")
	t.Setenv("DIST_ARTIFACTS_DIR", artifacts)
	t.Setenv("DIST_CONFIG", config)
	root, err := scope.TempRoot()
	if err := errors.Join(err, os.WriteFile(config, []byte(`[program.idle]
command = ["sh", "-c", "echo ready | tee state; exec sleep 1000"]
ready = { log = "ready" }`), 0o600)); err != nil {
		t.Fatal(err)
	}

	idle := "idle" // not a constant, or distgen would look for the program in the module's configuration
	body := func(t *T) {
		c := dist.Require(t, dist.Group("program", dist.Program(idle)))
		t.TempDir()
		for _, n := range c.Group("binary").Nodes() {
			if _, err := dist.Call(t.Context(), n, connect, struct{}{}); err != nil {
				t.Fatal(err)
			}
		}
		t.Faults(c, Started(func(context.Context, *dist.Node) error { return nil }))
		// Clients come last: they allocate all the time, which the profile makes slow.
		workload.Register(t, c, new(memoryRegister).dial, workload.Clients(1)).Check()
		if scope.Of(t).Discard {
			t.Error("as in a shrink")
		}
	}
	try := func(i int, steps []faultplan.Step) search.Outcome {
		o := runTrial(t.Context(), t, trial.Spec{Name: fmt.Sprint("trial-", i), Replay: true, Plan: faultplan.Plan{Seed: uint64(i + 1), Steps: steps}, Discard: i%4 == 3}, body)
		if o.Verdict != judge.Passed && o.Failure.Misfit == nil && !strings.HasSuffix(o.Failure.Text, "as in a shrink") {
			t.Errorf("trial %d: %v:\n%s", i, o.Verdict, o.Log)
		}
		return o
	}

	// One trial for each step warms up, and finds out what the machine can do.
	var steps []faultplan.Step
	for i, s := range []faultplan.Step{
		{Kind: fault.Cut, Nodes: []faultplan.Target{"binary-2"}, Peers: []faultplan.Target{"binary-1"}},
		{Kind: fault.ClockStep, Nodes: []faultplan.Target{faultplan.All}, Args: fault.Args{Step: time.Second}},
		{Kind: fault.PowerOff, Nodes: []faultplan.Target{"program-1"}},
		{Kind: fault.Kill, Nodes: []faultplan.Target{"binary-2"}},
	} {
		s.Healed = true
		if o := try(i, []faultplan.Step{s}); o.Failure.Misfit != nil {
			t.Logf("left out: %s", o.Failure.Text)
		} else {
			steps = append(steps, s)
		}
	}
	done := 0
	runUpTo := func(n int) {
		var g sync.WaitGroup
		for first := range 4 {
			g.Go(func() {
				for i := done + first; i < n && !t.Failed(); i += 4 {
					try(i, slices.Clip(steps))
				}
			})
		}
		if g.Wait(); t.Failed() {
			t.FailNow()
		}
		done = n
	}
	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	runtime.MemProfileRate = 1
	runUpTo(4) // fills the caches with objects that the profile sees
	objects := liveObjects()
	before := measureUsage(root, artifacts)

	runUpTo(done + *trialCount)
	// Clusters are torn down in the background.
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if found := leaks(objects, min(*trialCount/2, 200)); found != "" {
			t.Fatalf("%d trials have left %s", *trialCount, found)
		}
		after := measureUsage(root, artifacts)
		runtime.KeepAlive(objects) // objects counts toward both heap measurements
		t.Logf("before: %+v; after %d trials: %+v", before, *trialCount, after)
		// Go never terminates idle threads, so the thread count reflects the busiest moment.
		if after.heap > before.heap+512<<10 || after.threads > before.threads+64 || after.goroutines > before.goroutines+8 ||
			after.descriptors > before.descriptors+8 || after.files > before.files+8 || after.children > before.children+2 || after.mounts > before.mounts {
			t.Error("trials leave something behind")
		}
	})
}
