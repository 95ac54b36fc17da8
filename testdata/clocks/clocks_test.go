//go:build linux && (amd64 || arm64)

// Package clocks looks at clock faults from inside the nodes. Package e2e runs it as different
// users. It needs no go command, so it also runs under an emulator.
package clocks

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/nemesis"
)

//go:generate go run github.com/distkit/dist/cmd/distgen

var rounds = flag.Int("rounds", 4, "how many processes TestUnderLoad patches")

const day = 24 * time.Hour

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// wantSkew checks exactly by how much the clocks of a node are ahead of the machine's.
func wantSkew(t *testing.T, n *dist.Node, wall time.Duration) {
	t.Helper()
	before, got, after := must(read(t.Context(), none{})), must(dist.Call(t.Context(), n, read, none{})), must(read(t.Context(), none{}))
	if w := got.Wall - int64(wall); w < before.Wall || w > after.Wall {
		t.Errorf("the wall clock of %s is ahead by %v, want %v", n.Name(), time.Duration(got.Wall-after.Wall), wall)
	}
	if got.Monotonic < before.Monotonic || got.Monotonic > after.Monotonic {
		t.Errorf("the monotonic clock of %s is ahead by %v", n.Name(), time.Duration(got.Monotonic-after.Monotonic))
	}
}

func wantDays(t testing.TB, what string, got time.Time, days time.Duration) {
	t.Helper()
	if skew := time.Until(got).Round(day); skew != days*day {
		t.Errorf("%s is ahead by %v, want %v", what, skew, days*day)
	}
}

// logged returns the last time that a program has printed after a word.
func logged(n *dist.Node, word string) time.Time {
	all := regexp.MustCompile(word+`=(\d+)\n`).FindAllStringSubmatch(string(must(os.ReadFile(n.Log()))), -1)
	return time.Unix(must(strconv.ParseInt(all[len(all)-1][1], 10, 64)), 0)
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}

//dist:nodes=2
func TestStep(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	a, b := c.Node(0), c.Node(1)
	a.Clock().Step(day)
	wantSkew(t, a, day)
	wantSkew(t, b, 0)
	wantDays(t, "the test", time.Unix(0, machine(0)), 0)
	wantDays(t, "a child", time.Unix(must(dist.Call(ctx, a, date, none{})), 0), 1)
	c.Clock().Step(-3*day - 1)
	wantSkew(t, a, -2*day-1)
	wantSkew(t, b, -3*day-1)
	a.Clock().Heal()
	wantSkew(t, a, 0)
	wantSkew(t, b, -3*day-1)
	if f := c.Faults(); len(f) != 3 || f[0].Hits < 2 || f[1].Hits != 1 || f[2].Hits != 1 {
		t.Errorf("the faults are %v, want three, the first with the child among its hits", f)
	}
}

//dist:nodes=1
func TestAllFunctionsAgree(t *testing.T) {
	n := dist.Require(t).Node(0)
	must(dist.Call(t.Context(), n, findFunctions, none{}))
	n.Clock().Step(-400 * day)
	must(dist.Call(t.Context(), n, compareFunctions, none{}))
	n.Clock().Rate(1000)
	must(dist.Call(t.Context(), n, sleep, 30*time.Second))
	n.Clock().Rate(1.5)
	must(dist.Call(t.Context(), n, compareFunctions, none{}))
}

//dist:nodes=1
func TestRate(t *testing.T) {
	n := dist.Require(t).Node(0)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, rate := range []float64{0.25, 1000, 1} {
		n.Clock().Rate(rate)
		outer := time.Now()
		first := must(dist.Call(ctx, n, read, none{}))
		inner := time.Now()
		must(dist.Call(ctx, n, sleep, time.Duration(rate*float64(100*time.Millisecond))))
		least := time.Since(inner)
		second := must(dist.Call(ctx, n, read, none{}))
		most := time.Since(outer)
		for _, passed := range []int64{second.Wall - first.Wall, second.Monotonic - first.Monotonic} {
			if real := time.Duration(float64(passed) / rate); real < least || real > most || least < 100*time.Millisecond {
				t.Errorf("at rate %v, %v passed in %v to %v", rate, time.Duration(passed), least, most)
			}
		}
	}
	gained := must(dist.Call(ctx, n, read, none{}))
	if time.Until(time.Unix(0, gained.Wall)) < time.Minute {
		t.Error("Rate(1) has set the wall clock back")
	}
	n.Clock().Heal()
	if now := must(dist.Call(ctx, n, read, none{})); now.Monotonic < gained.Monotonic || now.Wall > time.Now().UnixNano() {
		t.Errorf("after Heal the clocks read %+v, and before %+v", now, gained)
	}
	n.Restart(ctx)
	n.Clock().Heal()
	wantUntraced(t, n)
	wantSkew(t, n, 0)
	n.Clock().Step(day) // does not bring back what the old process had gained
	wantSkew(t, n, day)
	n.Clock().Rate(1000)
	n.Restart(ctx)
	must(dist.Call(ctx, n, sleep, 100*time.Second))
}

// Package e2e checks that the log names the child.
//
//dist:nodes=1
func TestRateBesideOthers(t *testing.T) {
	c := dist.Require(t)
	n := c.Node(0)
	must(dist.Call(t.Context(), n, startSleep, none{}))
	n.Clock().Rate(2)
	n.Restart(t.Context())
	if f := c.Faults()[0]; f.Hits != 2 {
		t.Errorf("got %v, want the two Go processes as its hits", f)
	}
}

func startSleep(context.Context, none) (none, error) {
	return none{}, exec.Command("sleep", "1000").Start()
}

//dist:nodes=1
func TestDeadlinesAreReal(t *testing.T) {
	n := dist.Require(t).Node(0)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	ended := make(chan error)
	go func() {
		_, err := dist.Call(ctx, n, outlast, 61*time.Second)
		ended <- err
	}()
	for range dist.Events[bool](ctx, n) {
		break
	}
	n.Clock().Rate(1000) // during the call
	if err := <-ended; err != nil {
		t.Error(err)
	}
	for _, rate := range []float64{1000, 0.001} {
		n.Clock().Rate(rate)
		left := must(dist.Call(ctx, n, timeLeft, none{})).Seconds() / rate
		if least := must(timeLeft(ctx, none{})).Seconds(); left < least || left > 120 {
			t.Errorf("at rate %v the node has %v s of real time left, and the test %v s", rate, left, least)
		}
		const limit = 50 * time.Millisecond
		begin := time.Now()
		short, cancel := context.WithTimeout(ctx, limit)
		if _, err := dist.Call(short, n, expire, none{}); time.Since(begin) < limit || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("at rate %v the call ended after %v: %v", rate, time.Since(begin), err)
		}
		cancel()
	}
	must(dist.Call(ctx, n, eventually, 200*time.Millisecond))
	n.Stop(t.Context()) // at rate 0.001
	n.Clock().Rate(1000)
	n.Restart(t.Context())
	must(dist.Call(ctx, n, eventually, 50*time.Millisecond))
}

// Threads that are inside clock_gettime get the first patch, and then many changes.
//
//dist:nodes=1
func TestUnderLoad(t *testing.T) {
	for round := range *rounds {
		t.Run("", func(t *testing.T) { underLoad(t, dist.Require(t).Node(0), round%2 == 0) })
	}
}

func underLoad(t *testing.T, n *dist.Node, paused bool) {
	ctx := t.Context()
	must(dist.Call(ctx, n, spin, none{}))
	address := must(dist.Call(ctx, n, spinsAddress, none{}))
	mem := must(os.Open(fmt.Sprintf("/proc/%d/mem", n.PID())))
	defer mem.Close()
	progress := func() (spins [8]byte) {
		must(mem.ReadAt(spins[:], address))
		return spins
	}
	for i, rate := range []float64{0.001, 1000, 0.5, 30} {
		var before [8]byte
		if paused {
			n.Pause()
			before = progress()
		}
		n.Clock().Rate(rate)
		n.Clock().Step(time.Duration(1-i%2*2) * day)
		if i == 2 {
			n.Clock().Heal()
		}
		if paused {
			if progress() != before {
				t.Error("the paused node has run")
			}
			n.Resume()
		}
	}
	n.Clock().Heal()
	must(dist.Call(ctx, n, stopSpinning, none{}))
}

//dist:nodes=1
func TestRestart(t *testing.T) {
	n, ctx := dist.Require(t).Node(0), t.Context()
	n.Kill()
	n.Clock().Step(day)
	for range 2 {
		n.Restart(ctx)
		wantDays(t, "the clock at init", time.Unix(0, must(dist.Call(ctx, n, readAtInit, none{}))), 1)
		wantSkew(t, n, day)
	}
}

//dist:nodes=1 program=wrapped
func TestRestartProgram(t *testing.T) {
	c := dist.Require(t)
	restartProgram(t, c.Node(0))
}

//dist:nodes=2 program=wrapped
func TestRestartWithNetwork(t *testing.T) {
	c := dist.Require(t)
	c.Isolate(c.Node(0))
	restartProgram(t, c.Node(0))
}

//dist:nodes=1 program=nobody
func TestRestartAsNobody(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("this takes root")
	}
	c := dist.Require(t)
	n := c.Node(0)
	n.Clock().Step(day)
	n.Restart(t.Context())
	wantDays(t, "the program", logged(n, "second"), 1)
	if status := must(os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))); !strings.Contains(string(status), "Uid:\t65534\t65534") {
		t.Errorf("it does not run as nobody:\n%s", status)
	}
	n.Clock().Step(day)
}

func restartProgram(t *testing.T, n *dist.Node) {
	n.Clock().Step(day)
	n.Restart(t.Context())
	wantDays(t, "the wrapper's child", logged(n, "first"), 1)
	wantDays(t, "the program", logged(n, "second"), 1)
	n.Clock().Step(day)
	n.RestartAs(t.Context(), "other")
	wantDays(t, "the other program", logged(n, "second"), 2)
}

//dist:nodes=1 program=wrapped
func TestPowerOff(t *testing.T) {
	if err := volume.Try(); err != nil {
		t.Skip(err)
	}
	n := dist.Require(t).Node(0)
	n.Clock().Step(day)
	n.PowerOff(t.Context())
	n.Restart(t.Context())
	wantDays(t, "the program", logged(n, "first"), 1)
}

// The program forks and execs all the time, also while it is patched, paused and resumed.
//
//dist:nodes=1 program=ticker
func TestChildren(t *testing.T) {
	n := dist.Require(t).Node(0)
	for days := range time.Duration(3) {
		n.Pause()
		n.Clock().Step(day)
		n.Resume()
		dist.Eventually(t, time.Minute, func(t testing.TB) { wantDays(t, "date", logged(n, "tick"), days+1) })
	}
	wantError(t, n.Try().Clock().Rate(2), "only for Go programs")
	n.Kill()
	n.Clock().Rate(2)
	wantError(t, n.Try().Restart(t.Context()), "only for Go programs")
}

// The next test gets neither the clock nor a traced process.
//
//dist:nodes=1 reuse
func TestReuse(t *testing.T) {
	for range 2 {
		t.Run("", func(t *testing.T) {
			n := dist.Require(t).Node(0)
			wantSkew(t, n, 0)
			wantUntraced(t, n)
			n.Clock().Step(day)
		})
	}
}

//dist:nodes=1 program=kept
func TestReuseProgram(t *testing.T) {
	for range 2 {
		t.Run("", func(t *testing.T) {
			n := dist.Require(t).Node(0)
			wantUntraced(t, n)
			dist.Eventually(t, time.Minute, func(t testing.TB) { wantDays(t, "date", logged(n, "tick"), 0) })
			n.Clock().Step(day)
			dist.Eventually(t, time.Minute, func(t testing.TB) { wantDays(t, "date", logged(n, "tick"), 1) })
		})
	}
}

func wantUntraced(t *testing.T, n *dist.Node) {
	t.Helper()
	if status := must(os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))); !strings.Contains(string(status), "TracerPid:\t0\n") {
		t.Errorf("the node is traced:\n%s", status)
	}
}

//dist:nodes=1
func TestBadInput(t *testing.T) {
	n := dist.Require(t).Node(0)
	for _, offset := range []time.Duration{0, day} {
		for _, rate := range []float64{0, -1, math.NaN(), math.Inf(1), 1001, 0.0009} {
			wantError(t, n.Try().Clock().Rate(rate), "must be from 0.001 to 1000")
		}
		for _, step := range []time.Duration{-time.Since(time.Unix(0, 0)) - 2*day, 150 * 365 * day, math.MaxInt64, math.MinInt64} {
			wantError(t, n.Try().Clock().Step(step), "within the years 1970 to 2149")
		}
		wantSkew(t, n, offset)
		if offset == 0 {
			n.Clock().Heal()
			wantUntraced(t, n)
		}
		n.Clock().Step(day)
	}
}

//dist:nodes=1
func TestUndoAndReplay(t *testing.T) {
	var saved []fault.Op
	t.Run("undo", func(t *testing.T) {
		c := dist.Require(t)
		in := private.Get(c)
		apply := func(op fault.Op) fault.Op {
			op.Nodes, op.Overlay = []string{"node-1"}, op.Undoes == 0
			saved = append(saved, must(in.Apply(t.Context(), op)).Op)
			return saved[len(saved)-1]
		}
		first := apply(fault.Op{Kind: fault.ClockStep, Args: fault.Args{Step: day}})
		apply(fault.Op{Kind: fault.ClockStep, Args: fault.Args{Step: 2 * day}})
		apply(first.Undo())
		wantSkew(t, c.Node(0), 2*day)

		slow := apply(fault.Op{Kind: fault.ClockRate, Args: fault.Args{Factor: 0.01}})
		fast := apply(fault.Op{Kind: fault.ClockRate, Args: fault.Args{Factor: 1000}})
		_, err := private.Get(c.Node(0).Try()).Apply(t.Context(), fault.Op{Kind: fast.Kind, Nodes: fast.Nodes, Args: fast.Args, Overlay: true})
		wantError(t, err, "and is 10000")
		apply(slow.Undo())
		must(dist.Call(t.Context(), c.Node(0), sleep, 30*time.Second))
		apply(fast.Undo())
		if wall := must(dist.Call(t.Context(), c.Node(0), read, none{})).Wall; wall > time.Now().Add(2*day).UnixNano() {
			t.Error("the wall clock has kept what the undone rate had gained")
		}
		in.Heal(t.Context())
		wantDays(t, "the healed clock", time.Unix(0, must(dist.Call(t.Context(), c.Node(0), read, none{})).Wall), 0)
	})
	t.Run("replay", func(t *testing.T) {
		c := dist.Require(t)
		for _, op := range saved[:3] {
			private.Get(c).Apply(t.Context(), op)
		}
		wantSkew(t, c.Node(0), 2*day)
	})
}

//dist:nodes=1
func TestNotDumpable(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("root may trace anything")
	}
	n := dist.Require(t).Node(0)
	must(dist.Call(t.Context(), n, forbidTracing, none{}))
	wantError(t, n.Try().Clock().Step(day), "ptrace(PTRACE_SEIZE): operation not permitted: it is not dumpable")
	n.Restart(t.Context())
	wantSkew(t, n, 0)
}

// This fails for an ordinary user, as it has to.
//
//dist:nodes=1
func TestBypassed(t *testing.T) {
	if os.Getenv("BYPASS") == "" {
		t.Skip("another test runs it")
	}
	n := dist.Require(t).Node(0)
	n.Clock().Step(day)
	must(dist.Call(t.Context(), n, runUnreadable, none{}))
}

//dist:nodes=2
func TestNemesis(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	c.Node(0).Clock().Step(day)
	days := func(want0, want1 time.Duration) func(context.Context) error {
		return func(ctx context.Context) error {
			for i, want := range []time.Duration{want0, want1} {
				wantDays(t, c.Node(i).Name(), time.Unix(0, must(dist.Call(ctx, c.Node(i), read, none{})).Wall), want)
			}
			return nil
		}
	}
	nemesis.Run(t, c, nemesis.Options{Rounds: 2, During: days(3, 2), After: days(1, 0)}, nemesis.ClockStep(2*day, nemesis.All))
	nemesis.Run(t, c, nemesis.Options{Rounds: 1, After: days(1, 0), During: func(context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		_, err := dist.CallAll(ctx, c, sleep, 61*time.Second)
		return err
	}}, nemesis.ClockRate(1000, nemesis.All))
}
