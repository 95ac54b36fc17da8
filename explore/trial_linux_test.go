package explore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/events"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/search/campaign/gotest"
	"github.com/distkit/dist/internal/search/campaign/output"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/judge"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/internal/text/excerpt"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/runtime/diagnostics"
	"github.com/distkit/dist/workload"
)

// runTrial runs and judges one trial. Its result goes through JSON on the way.
func runTrial(ctx context.Context, t *testing.T, s trial.Spec, body func(*T)) (o search.Outcome) {
	text, err := json.Marshal(gotest.Trials(t, asTrial(t, body)).Run(ctx, s, func(trial.Phase) {}))
	if err := errors.Join(err, json.Unmarshal(text, &o.Result)); err != nil {
		t.Error(err)
	}
	o.Judgment = judge.Trial(o.Result, s.Known)
	return o
}

// tryOnce runs a trial that keeps nothing.
func tryOnce(t *testing.T, body func(*T)) search.Outcome {
	return runTrial(t.Context(), t, trial.Spec{Name: "trial", Plan: faultplan.Plan{Seed: 1}, Discard: true}, body)
}

func wantOutcome(t *testing.T, o search.Outcome, v judge.Verdict, signature string) {
	t.Helper()
	if o.Verdict != v || !strings.HasPrefix(o.Failure.Signature, signature) {
		t.Fatalf("got %v with signature %q, want %v with %q; the log:\n%s", o.Verdict, o.Failure.Signature, v, signature, o.Log)
	}
}

// nextLine returns the file and line number of the line after its call.
func nextLine() string {
	_, file, line, _ := runtime.Caller(1)
	return fmt.Sprintf("%s:%d", filepath.Base(file), line+1)
}

func failsInHelper(t testing.TB) {
	t.Helper()
	t.Errorf("in a helper")
}

func failsInCleanup(t testing.TB) {
	t.Helper()
	t.Cleanup(func() {
		t.Helper()
		t.Fatal("in a cleanup")
	})
}

func TestTrialPlaces(t *testing.T) {
	var at string
	for prefix, body := range map[string]func(*T){
		"fatal": func(t *T) {
			at = nextLine()
			t.Fatal("first")
		},
		"helper": func(t *T) {
			at = nextLine()
			failsInHelper(t)
			t.Error("second")
		},
		"cleanup": func(t *T) {
			at = nextLine()
			failsInCleanup(t)
		},
		"panic at ": func(t *T) {
			at = nextLine()
			_ = t.Name()[1000]
		},
	} {
		o := tryOnce(t, body)
		if o.Verdict != judge.Failed || !strings.Contains(o.Failure.Released, at) || !strings.HasPrefix(o.Failure.Text, at+": ") {
			t.Errorf("%s: got %v, %q, %q; want a failure at %s", prefix, o.Verdict, o.Failure.Released, o.Failure.Text, at)
		}
	}
}

func TestTrialVerdicts(t *testing.T) {
	for name, c := range map[string]struct {
		body     func(*T)
		verdict  judge.Verdict
		timedOut bool
	}{
		"nothing":       {func(t *T) { t.Log("fine") }, judge.Passed, false},
		"Fail":          {(*T).Fail, judge.Failed, false},
		"FailNow":       {(*T).FailNow, judge.Failed, false},
		"Skip":          {(*T).SkipNow, judge.Skipped, false},
		"Error, Skip":   {func(t *T) { t.Error(); t.Skip() }, judge.Failed, false},
		"Setenv":        {func(t *T) { t.Setenv("A", "b") }, judge.Unusable, false},
		"Chdir":         {func(t *T) { t.Chdir("/") }, judge.Unusable, false},
		"Goexit":        {func(t *T) { runtime.Goexit() }, judge.Unusable, false},
		"no values":     {func(t *T) { Choose[int](t) }, judge.Unusable, false},
		"deadline":      {func(t *T) { t.Fatal(context.DeadlineExceeded) }, judge.Failed, false},
		"Eventually":    {func(t *T) { dist.Eventually(t, time.Millisecond, testing.TB.Fail) }, judge.Failed, false},
		"empty history": {func(t *T) { history.Linearizable[int](history.New[int, int](t), nil, nil) }, judge.Unknown, false},
	} {
		if o := tryOnce(t, c.body); o.Verdict != c.verdict || o.TimedOut != c.timedOut {
			t.Errorf("%s: got %v, timed out: %t; the log:\n%s", name, o.Verdict, o.TimedOut, o.Log)
		}
	}
}

func TestTrialCleansUp(t *testing.T) {
	var order []string
	var dir string
	o := tryOnce(t, func(t *T) {
		dir = t.TempDir()
		t.Cleanup(func() { order = append(order, "first") })
		t.Cleanup(func() { panic("in a cleanup") })
		t.Cleanup(func() { order = append(order, fmt.Sprint(t.Context().Err())) })
		fmt.Fprint(t.Output(), "a")
		fmt.Fprintln(t.Output(), "b")
		t.Attr("key", "value")
		t.FailNow()
	})
	if want := []string{"context canceled", "first"}; !slices.Equal(order, want) {
		t.Errorf("the cleanups saw %q, want %q", order, want)
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the trial's directory is still there: %v", err)
	}
	if !strings.HasPrefix(o.Log, "    ab\n    === ATTR  key value\n") || !strings.Contains(o.Log, "panic: in a cleanup") {
		t.Errorf("the log is:\n%s", o.Log)
	}
}

func TestChoose(t *testing.T) {
	seen := make(map[[2]int]bool)
	for seed := range uint64(40) {
		var got [2]int
		body := func(t *T) { got = [2]int{Choose(t, 1, 2), Choose(t, 1, 2)} }
		o := runTrial(t.Context(), t, trial.Spec{Plan: faultplan.Plan{Seed: seed}}, body)
		drawn := got
		seen[drawn] = true
		o.Plan.Seed++
		if wantOutcome(t, runTrial(t.Context(), t, trial.Spec{Plan: o.Plan, Replay: true}, body), judge.Passed, ""); got != drawn {
			t.Errorf("drew %v, replayed %v", drawn, got)
		}
	}
	if len(seen) != 4 {
		t.Errorf("40 seeds drew only %v", seen)
	}

	saved := trial.Spec{Plan: faultplan.Plan{Choices: []faultplan.Choice{{Index: 0, Value: "b"}}}, Replay: true}
	wantOutcome(t, runTrial(t.Context(), t, saved, func(t *T) {
		if got := Choose(t, "a", "b"); got != "b" {
			t.Errorf("after reordering, got %q", got)
		}
	}), judge.Passed, "")
	for want, body := range map[string]func(*T){
		"offers only":  func(t *T) { Choose(t, "a", "c") },
		"no such call": func(t *T) {},
	} {
		if o := runTrial(t.Context(), t, saved, body); o.Verdict != judge.Unusable || o.Failure.Misfit == nil || !strings.Contains(o.Failure.Text, want) {
			t.Errorf("got %v, %q; want a misfit with %q", o.Verdict, o.Failure.Text, want)
		}
	}
}

func TestChoicesKeepTheirMeaning(t *testing.T) {
	var cache, fsync bool
	var pick func(string) string
	cacheLine := func(t *T) { cache = Choose(t, true, false) }
	fsyncLine := func(t *T) { fsync = Choose(t, true, false) }
	pickLine := func(t *T, all ...func(string) string) { pick = Choose(t, all...) }
	replay := func(plan faultplan.Plan, body func(*T)) search.Outcome {
		return runTrial(t.Context(), t, trial.Spec{Plan: plan, Replay: true}, body)
	}
	state := func() string { return fmt.Sprint(cache, fsync, pick("Ab")) }
	for seed := range uint64(8) {
		draw := func(body func(*T)) faultplan.Plan {
			return runTrial(t.Context(), t, trial.Spec{Plan: faultplan.Plan{Seed: seed}, Discard: true}, body).Plan
		}
		whole := func(t *T) { cacheLine(t); fsyncLine(t); pickLine(t, strings.ToLower, strings.ToUpper) }
		plan, want := draw(whole), state()
		o := replay(plan, func(t *T) { pickLine(t, strings.ToUpper, strings.ToLower); fsyncLine(t); cacheLine(t) })
		if o.Verdict != judge.Passed || state() != want {
			t.Errorf("after reordering: %v with %s, want %s", o.Verdict, state(), want)
		}
		plan = draw(func(t *T) { cacheLine(t); t.Error("early") })
		if o = replay(plan, whole); o.Verdict != judge.Passed || state() != want {
			t.Errorf("after a fix: %v with %s, want %s", o.Verdict, state(), want)
		}
		saved, tried, replays := cache, make(map[bool]bool), search.NewReplay(plan)
		for range 2 {
			spec, _ := replays.Next()
			o = runTrial(t.Context(), t, spec, func(t *T) { fsyncLine(t); cacheLine(t) })
			tried[fsync] = true
			if o.Verdict != judge.Passed || cache != saved || len(o.Adapted) != 1 {
				t.Errorf("after a call was inserted: %v with %s, adapted: %q", o.Verdict, state(), o.Adapted)
			}
		}
		if len(tried) != 2 {
			t.Errorf("two tries gave a new call only %v", tried)
		}
	}

	plan := tryOnce(t, func(t *T) {
		Choose(t, "a", "b")
	}).Plan
	wantOutcome(t, replay(plan, func(t *T) { // the old line is still in this file
		Choose(t, "a", "b", "c")
	}), judge.Passed, "")
}

//dist:nodes=1
func TestTrialHangs(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	stuck := make(chan struct{})
	defer close(stuck)
	var pid int
	o := runTrial(t.Context(), t, trial.Spec{Name: "trial", Limit: 500 * time.Millisecond, Discard: true}, func(t *T) {
		pid = dist.Require(t).Node(0).PID()
		t.Cleanup(func() { <-stuck })
		<-stuck
	})
	if !strings.HasPrefix(o.Failure.Signature, "the trial hangs") {
		t.Fatalf("got %v:\n%s", o.Verdict, o.Log)
	}
	if !strings.Contains(o.Failure.Text, "TestTrialHangs.func") {
		t.Errorf("want the body's stack, got:\n%s", o.Failure.Text)
	}
	if want := []string{"<-stuck"}; !slices.Equal(o.Failure.Code, want) {
		t.Errorf("the hang is told from others by %q, want %q", o.Failure.Code, want)
	}
	if syscall.Kill(pid, 0) == nil {
		t.Error("the node is still running")
	}
}

// A memoryRegister is a store in the test's process.
type memoryRegister struct {
	values  sync.Map
	forgets bool
	fails   func() // if not nil, is called by each operation, which then fails
}

// MemoryRegister returns the dial function of a new memoryRegister, for the tests outside the
// package.
func MemoryRegister() func(*dist.Node) (workload.RegisterClient, error) {
	return new(memoryRegister).dial
}

func (r *memoryRegister) dial(*dist.Node) (workload.RegisterClient, error) { return r, nil }

func (r *memoryRegister) Get(_ context.Context, key string) (string, error) {
	if r.fails != nil {
		r.fails()
		return "", history.ErrNotDone
	}
	v, _ := r.values.Load(key)
	text, _ := v.(string)
	return text, nil
}

func (r *memoryRegister) Put(ctx context.Context, key, value string) error {
	_, err := r.Get(ctx, key)
	if err == nil && !r.forgets {
		r.values.Store(key, value)
	}
	return err
}

//dist:nodes=1
func TestTrialOfWorkload(t *testing.T) {
	check := func(r *memoryRegister, opts ...workload.Option) search.Outcome {
		return tryOnce(t, func(t *T) {
			w := workload.Register(t, dist.Require(t), r.dial, append(opts, workload.Clients(2))...)
			if r.fails == nil && (scope.Of(t).Tally.AwaitAnswers(t.Context(), 50) != nil || scope.Of(t).Tally.Counts().Answers < 50) {
				t.Error("no answers")
			}
			w.Check()
		})
	}
	o := check(&memoryRegister{})
	if wantOutcome(t, o, judge.Passed, ""); o.Operations < 200 {
		t.Errorf("%d operations, want at least 200", o.Operations)
	}
	wantOutcome(t, check(&memoryRegister{forgets: true}), judge.Failed, "register: ")
	o = check(&memoryRegister{fails: func() {}}, workload.Timeout(10*time.Millisecond), workload.Liveness(50*time.Millisecond))
	if o.Failure.Signature != "liveness: no service" || !o.Failure.Unserved {
		t.Errorf("a store that never serves has the signature %q; unserved: %t", o.Failure.Signature, o.Failure.Unserved)
	}
	wantOutcome(t, tryOnce(t, func(t *T) { workload.Register(t, dist.Require(t), new(memoryRegister).dial, workload.Clients(1)) }), judge.Unusable, "")
}

//dist:nodes=1
func TestFaultsWaitForFirstWrite(t *testing.T) {
	testenv.NeedExtended(t)
	pause := faultplan.Plan{Seed: 1, Steps: []faultplan.Step{{Kind: "pause", Nodes: []faultplan.Target{"all"}}}}
	o := runTrial(t.Context(), t, trial.Spec{Name: "trial", Plan: pause, Replay: true, Discard: true}, func(t *T) {
		c, store := dist.Require(t), new(memoryRegister)
		var restarted atomic.Bool
		var dials atomic.Int32 // since the restart
		w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) {
			if !restarted.Load() || dials.Add(1) < 10 {
				return nil, errors.New("no leader yet")
			}
			return store, nil
		}, workload.Clients(1), workload.Timeout(50*time.Millisecond))
		c.Node(0).Kill() // the node has no data to lose
		c.Node(0).Restart(t.Context())
		restarted.Store(true)
		t.Faults(c, Started(func(context.Context, *dist.Node) error { return nil }))
		if scope.Of(t).Tally.Counts().Answers == 0 {
			t.Error("the steps have come before the first write")
		}
		w.Check()
	})
	if o.Verdict != judge.Passed || o.Hits["kill"] != 0 || o.Hits["pause"] != 1 {
		t.Errorf("got %v with the hits %v:\n%s", o.Verdict, o.Hits, o.Log)
	}
}

//dist:nodes=1
func TestTrialIsCanceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o := runTrial(ctx, t, trial.Spec{Name: "trial"}, func(t *T) {
		workload.Register(t, dist.Require(t), (&memoryRegister{fails: cancel}).dial, workload.Liveness(time.Hour)).Check()
	})
	if wantOutcome(t, o, judge.Canceled, ""); o.Artifacts != "" || o.Failure.Text != "" {
		t.Errorf("a canceled trial has artifacts %q and the failure %q", o.Artifacts, o.Failure.Text)
	}
}

func dieOf(ctx context.Context, reason string) (struct{}, error) {
	log.Fatalf("%s (pid %d): %s in %s", dist.Self(ctx).Name(), os.Getpid(), reason, dist.Self(ctx).Dir())
	return struct{}{}, nil
}

func leaveMark(ctx context.Context, _ struct{}) (int, error) {
	log.Print("leaving a mark")
	return os.Getpid(), os.Mkdir(filepath.Join(dist.Self(ctx).Dir(), "mark"), 0o700)
}

//dist:nodes=2
func TestTrialOfCrash(t *testing.T) {
	crash := func(node int, reason string) search.Outcome {
		return tryOnce(t, func(t *T) {
			if _, err := dist.Call(t.Context(), dist.Require(t).Node(node), dieOf, reason); err != nil {
				t.Fatal(err)
			}
		})
	}
	a, b, other := crash(0, "bad checksum"), crash(1, "bad checksum"), crash(0, "no snapshot")
	if wantOutcome(t, a, judge.Failed, "a node exited: "); a.Failure.Signature != b.Failure.Signature || a.Failure.Signature == other.Failure.Signature {
		t.Errorf("the signatures are %q and %q, and of another crash %q", a.Failure.Signature, b.Failure.Signature, other.Failure.Signature)
	}
	wantOutcome(t, tryOnce(t, func(t *T) { dist.Require(t, dist.Nodes(Choose(t, 4000))) }), judge.Unusable, "DIST-")

	ctx, cutOff := context.WithCancel(t.Context())
	defer cutOff()
	wantOutcome(t, runTrial(ctx, t, trial.Spec{Name: "trial", Discard: true}, func(t *T) {
		dist.Call(t.Context(), dist.Require(t).Node(0), dieOf, "nobody looks at the error")
		cutOff()
		<-t.Context().Done()
	}), judge.Failed, "a node exited: ")
	wantOutcome(t, tryOnce(t, func(t *T) {
		n := dist.Require(t).Node(0)
		dist.Call(t.Context(), n, dieOf, "on purpose")
		n.Wait(t.Context())
	}), judge.Passed, "")
}

type badState struct{ workload.RegisterClient }

func (badState) State(context.Context) (uint64, string, error) { panic("short answer") }

//dist:nodes=2
func TestAdapterPanicFailsTheTrial(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	wantOutcome(t, tryOnce(t, func(t *T) {
		c, store := dist.Require(t), badState{new(memoryRegister)}
		w := workload.Register(t, c, func(*dist.Node) (workload.RegisterClient, error) { return store, nil }, workload.Liveness(time.Second), workload.Timeout(100*time.Millisecond))
		c.Node(0).Pause()
		w.Check()
	}), judge.Failed, "the adapter panicked")
}

func TestOutputShowsCauses(t *testing.T) {
	stack := slices.Repeat([]string{"\tat com.example.Server.load(Server.java:5)"}, 40)
	crashed := diagnostics.Diagnose(diagnostics.Failure{
		Phase: diagnostics.PhaseStop, Node: "node-1", Exit: &diagnostics.Exit{Code: 1}, Log: append([]string{"java.io.IOException: no snapshot"}, stack...),
	})
	killed := func(node string) error {
		return diagnostics.Diagnose(diagnostics.Failure{Code: diagnostics.ProgramStop, Node: node, Name: "kv", Limit: time.Second})
	}
	for name, c := range map[string]struct {
		body func(*T)
		want string
		also int
	}{
		"crash":             {func(t *T) { t.Error(crashed) }, "| java.io.IOException: no snapshot", 0},
		"after a long text": {func(t *T) { t.Errorf("%s%v", strings.Repeat("\n", excerpt.MaxLines), crashed) }, "no snapshot (com.example.Server.load at Server.java:5)", 1},
		"two checks": {func(t *T) {
			for range 2 {
				t.Error("the write is lost")
				t.Error("no recovery")
			}
		}, "no recovery", 1},
		"killed": {func(t *T) {
			t.Error("the write is lost")
			t.Logf("%v", killed("node-1"))
			t.Log(killed("node-2"))
		}, "node-1 did not stop and was killed   [DIST-PROGRAM-STOP]\n  cause: program kv did not exit within 1s", 1},
	} {
		printer := output.Printer{Command: rerun.Test}
		out, _ := printer.Result(campaign.Result{Failure: &campaign.Failure{Trial: tryOnce(t, c.body)}})
		if !strings.Contains(out, c.want) || strings.Count(out, "\nalso: ") != c.also {
			t.Errorf("%s: want %q and %d other diagnoses:\n%s", name, c.want, c.also, out)
		}
	}
	if got := tryOnce(t, func(t *T) { t.Error(crashed) }).Failure.Summary(); !strings.Contains(got, "no snapshot") {
		t.Errorf("the summary has no cause: %s", got)
	}
}

//dist:nodes=1 reuse
func TestTrialsAreApart(t *testing.T) {
	var pids sync.Map
	pids.Store(dist.Require(t).Node(0).PID(), true)
	var wg sync.WaitGroup
	for seed := range uint64(3) {
		wg.Go(func() {
			for range 2 {
				o := runTrial(t.Context(), t, trial.Spec{Name: "same", Plan: faultplan.Plan{Seed: seed + 1}}, func(t *T) {
					type wrapper struct{ testing.TB } // as a test's helpers may have
					pid, err := dist.Call(t.Context(), dist.Require(wrapper{t}).Node(0), leaveMark, struct{}{})
					if _, used := pids.Swap(pid, true); used || err != nil {
						t.Errorf("the node was used before: %t, %v", used, err)
					}
					if got, _ := scope.Named(t.Name()).Seed(); got != seed+1 {
						t.Errorf("the seed of faults and clients is %d, want %d", got, seed+1)
					}
				})
				if o.Verdict != judge.Passed || o.Artifacts != "" {
					t.Errorf("got %v with artifacts %q:\n%s", o.Verdict, o.Artifacts, o.Log)
				}
			}
		})
	}
	wg.Wait()
}

//dist:nodes=1
func TestTrialsWaitForCapacity(t *testing.T) {
	testenv.NeedExtended(t)
	if testenv.RunWithOwnQuota(t, "DIST_RESOURCES_MAX_NODES_ON_MACHINE=1") {
		return
	}
	var wg sync.WaitGroup
	var running atomic.Int32
	for range 4 {
		wg.Go(func() {
			o := tryOnce(t, func(t *T) {
				c := dist.Require(t)
				defer running.Add(-1)
				if running.Add(1) > 1 {
					t.Error("two trials have the machine's only node")
				}
				for range 100 {
					dist.Call(t.Context(), c.Node(0), leaveMark, struct{}{})
				}
			})
			if o.Verdict != judge.Passed || strings.Contains(o.Log, "over this machine's capacity") {
				t.Errorf("got %v:\n%s", o.Verdict, o.Log)
			}
		})
	}
	wg.Wait()
}

//dist:nodes=1
func TestTrialArtifacts(t *testing.T) {
	base := t.TempDir()
	t.Setenv("DIST_ARTIFACTS_DIR", base)
	try := func(s trial.Spec, fail bool) search.Outcome {
		return runTrial(t.Context(), t, s, func(t *T) {
			dist.Call(t.Context(), dist.Require(t).Node(0), leaveMark, struct{}{})
			os.WriteFile(filepath.Join(t.ArtifactDir(), "own"), nil, 0o600)
			if fail {
				t.Error("as planned")
			}
		})
	}
	try(trial.Spec{Name: "passes"}, false)
	try(trial.Spec{Name: "shrinks", Discard: true}, true)
	o := try(trial.Spec{Name: "fails"}, true)
	if all, _ := filepath.Glob(filepath.Join(base, "*")); !slices.Equal(all, []string{o.Artifacts}) {
		t.Fatalf("the artifacts are %q, want only %q", all, o.Artifacts)
	}
	for name, want := range map[string]string{
		"files/own": "", "trial.log": "as planned", "TestTrialArtifacts_fails.node-1.log": "leaving a mark", "merged.log": "leaving a mark", events.FileName: "as planned",
	} {
		if data, err := os.ReadFile(filepath.Join(o.Artifacts, name)); err != nil || !strings.Contains(string(data), want) || strings.Contains(string(data), "passes") {
			t.Errorf("%s should have %q, and nothing of other trials: %v\n%s", name, want, err, data)
		}
	}
}

//dist:nodes=1
func TestTrialCountsMisses(t *testing.T) {
	o := tryOnce(t, func(t *T) {
		c := dist.Require(t)
		n := c.Node(0)
		if err := errors.Join(n.Pause(), n.Resume()); err != nil {
			t.Fatal(err)
		}
		nemesis.Run(t, c, nemesis.Options{Rounds: 1, Lasting: [2]time.Duration{time.Millisecond, time.Millisecond}}, nemesis.Pause(nemesis.Any))
		n.Disk().Files("nothing").Fail(syscall.EIO)
		n.Disk().Syncs().At(1000).Kill()
	})
	if o.Verdict == judge.Unusable && o.Hits["disk-fail"] == 0 && len(o.Hits) == 1 {
		t.Skipf("no disk faults here: %s", o.Failure.Text)
	}
	wantOutcome(t, o, judge.Passed, "")
	if got := fmt.Sprint(o.Hits); got != "map[disk-fail:0 kill-at:0 pause:2]" {
		t.Errorf("the hits are %s", got)
	}
}

// After a known crash, the trial's waits end, and the history up to the crash is still checked.
//
//dist:nodes=1
func TestKnownCrashEndsWaits(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	crash := func(t *T) { dist.Call(t.Context(), dist.Require(t).Node(0), dieOf, "bad checksum") }
	known := finding.Set{tryOnce(t, crash).Failure.Identity}
	for kept, want := range map[bool]judge.Verdict{true: judge.Known, false: judge.Failed} {
		wantOutcome(t, runTrial(t.Context(), t, trial.Spec{Name: "trial", Known: known, Discard: true}, func(t *T) {
			h := history.New[int, int](t)
			h.Write(1, func() (int, error) { return 0, nil })
			crash(t)
			if err := h.Await(1)(t.Context()); err != nil {
				t.Errorf("await: %s", err.Error())
			}
			h.Stop()
			history.Kept(h, func(int) bool { return kept })
		}), want, "")
	}
}
