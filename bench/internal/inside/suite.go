//go:build unix

package inside

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/engine/process"
	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/requirement"
	"github.com/distkit/dist/runtime"
)

// What this process is to do, and when it began to.
var (
	job   Job
	begin time.Time
)

func init() {
	dist.Register(echo)
	dist.Register(parent)
	dist.Register(write)
	dist.Register(fillTable)
	dist.Register(verifyTable)
	dist.Register(readClock)
}

// parent starts a child that lasts.
func parent(context.Context, struct{}) (int, error) {
	cmd := exec.Command("sleep", "600")
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	return cmd.Process.Pid, nil
}

// echo is the node function that is called.
func echo(_ context.Context, b []byte) ([]byte, error) { return b, nil }

// Init leads the lives of processes that do not come to their tests, and makes
// a plan for the others. The test binary calls it at the very end of its
// package initialisation, a few microseconds before TestMain.
func Init() {
	begin = time.Now()
	value, ok := os.LookupEnv(Env)
	if !ok {
		return
	}
	if err := json.Unmarshal([]byte(value), &job); err != nil {
		fmt.Fprintf(os.Stderr, "%s=%s: %v\n", Env, value, err)
		os.Exit(2)
	}
	if process.Inherited() != nil || node.Adopted != nil {
		if job.Kind == Diagnose {
			os.Exit(exitStatus)
		}
		return
	}
	switch job.Kind {
	case Exit:
		os.Exit(exitStatus)
	case ExitBare:
		lead(func() error {
			s, err := exitBare(job.Nodes)
			if err == nil {
				emit(s)
			}
			return err
		})
	case Verify:
		lead(func() error { return readTable(job.Dir, 0) })
	case Bare:
		bare() // does not return
	case Spin:
		spin(job.Load)
		bare()
	case Frames:
		lead(func() error {
			f, err := newFrames(os.NewFile(3, "frames"))
			if err == nil {
				f.serve()
			}
			return err
		})
	case Serve:
		lead(func() error {
			l, err := net.Listen("tcp", os.Getenv(ServeEnv))
			for err == nil {
				_, err = l.Accept()
			}
			return err
		})
	case StartBare:
		lead(func() error {
			s, err := startBare(job.Nodes)
			if err == nil {
				emit(s)
			}
			return err
		})
	}
	r := requirement.Requirement{Nodes: job.Nodes, Ports: []string{"bench"}, Reuse: job.Reuse}
	if job.Servers > 0 {
		r = requirement.Requirement{Groups: []requirement.Group{{Name: Program, Nodes: job.Servers, Program: Program}}}
		if job.Nodes > 0 {
			r.Groups = append(r.Groups, requirement.Group{Name: "caller", Nodes: job.Nodes})
		}
	}
	runtime.Load(requirement.Plan{Package: "bench", Tests: []requirement.Test{{
		Name:        Test,
		Requirement: r,
		Faults:      job.Faults != "" || slices.Contains([]string{Link, Stream, Datagram, Cut, Heal, LostReply, Order, LockedOrders, InProcess}, job.Kind),
		Disks:       slices.Contains([]string{DiskWrite, DiskSync, CrashState, CrashSweep}, job.Kind),
	}}})
}

// lead leads a process's life to its end. The goroutine that initialises
// packages is locked to its thread, and every wait would cost it a switch of
// threads: a floor must not have that handicap.
func lead(life func() error) {
	go func() {
		if err := life(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		os.Exit(0)
	}()
	select {}
}

// Run is the test that measures.
func Run(t *testing.T) {
	switch job.Kind {
	case "":
		t.Skipf("only measures: run by go run ./bench")
	case Start:
		c := dist.Require(t)
		if job.Servers == 0 {
			callAll(t, c)
		}
		emit(Sample{Ours: since(begin)})
	case Diagnose:
		diagnose(t)
	case Calls:
		calls(t)
	case Leases:
		leases(t)
	case Stops:
		stops(t)
	case Link, Stream, Datagram:
		proxied(t)
	case Talk, Flow:
		spoken(t)
	case DiskWrite, DiskSync:
		disks(t)
	case CrashState, CrashSweep:
		crashes(t)
	case LostReply:
		lostReplies(t)
	case Order:
		freeOrders(t)
	case LockedOrders:
		lockedOrders(t)
	case InProcess:
		ordersInProcess(t)
	case Clocks:
		clocks(t)
	case Cut, Heal:
		faults(t)
	case Events:
		record(t)
	case Hold:
		c := dist.Require(t)
		callAll(t, c)
		var pids []int
		for _, n := range c.Nodes() {
			pids = append(pids, n.PID())
		}
		if job.Parents {
			children, err := dist.CallAll(t.Context(), c, parent, struct{}{})
			if err != nil {
				t.Fatal(err)
			}
			pids = append(pids, children...)
		}
		emit(Sample{PIDs: pids})
		select {}
	default:
		t.Fatalf("%s: unknown kind of job %q", Env, job.Kind)
	}
}

func emit(s Sample) {
	b, err := json.Marshal(s)
	if err != nil {
		panic(err) // numbers: cannot happen
	}
	fmt.Printf("%s%s\n", Mark, b)
}

func since(t time.Time) float64 { return float64(time.Since(t)) }

func callAll(t *testing.T, c *dist.Cluster) {
	t.Helper()
	if _, err := dist.CallAll(t.Context(), c, echo, []byte("here")); err != nil {
		t.Fatal(err)
	}
}

func startBare(n int) (Sample, error) {
	path, err := os.Executable()
	if err != nil {
		return Sample{}, err
	}
	start := time.Now()
	processes, err := StartBareProcesses(path, os.Args, n)
	if err != nil {
		return Sample{}, err
	}
	s := Sample{Ours: since(start)}
	for _, p := range processes {
		p.Kill()
		p.Wait()
	}
	return s, nil
}

// inTurns has ours and the floor take turns, ten times after a first time that
// warms up, and emits the medians of what they return.
func inTurns(t *testing.T, ours, floor func() ([]float64, error)) {
	var all [2][]float64
	for turn := range 2 * (1 + 10) {
		which := (turn + turn/2) % 2 // neither always comes first
		times, err := []func() ([]float64, error){ours, floor}[which]()
		if err != nil {
			t.Fatal(err)
		}
		if turn >= 2 {
			all[which] = append(all[which], times...)
		}
	}
	emit(Sample{Ours: median(all[0]), Floor: median(all[1])})
}

// median sorts what it is given.
func median(v []float64) float64 {
	slices.Sort(v)
	return v[len(v)/2]
}
