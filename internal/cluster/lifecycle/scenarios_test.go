//go:build unix

package lifecycle_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/distkit/dist/internal/cluster/clustertest"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/internal/cluster/remote"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/runtime/diagnostics"
)

// scenarios are played on a lease of one node, which is then released. want has a line for each
// step, and for each part of the report.
var scenarios = []struct {
	name string
	ask  func(*lease.Request)
	play func(*scene)
	want string
}{
	{name: "kill", play: func(s *scene) { s.act(fault.Kill, fault.Kill, fault.Pause); s.wait(); s.health() }, want: `
		kill: down, killed by the test
		kill: down, killed by the test
		pause: lost (signal: killed)
		wait: signal: killed
		health: lost (signal: killed)
		ended: node-1, signal: killed`},
	{name: "stop", play: func(s *scene) { s.act(fault.Stop, fault.Stop); s.wait() }, want: `
		stop: down, stopped by the test
		stop: down, stopped by the test
		wait: exit status 0
		ended: node-1, exit status 0`},
	{name: "restart", play: func(s *scene) { s.talk("put kept"); s.act(fault.Restart); s.talk("get"); s.health() }, want: `
		restart: up, new process
		get: "kept"
		health: ok
		ended: node-1, exit status 0`},
	{name: "pause and resume", play: func(s *scene) { s.act(fault.Pause); s.health(); s.act(fault.Resume); s.health() }, want: `
		pause: up, paused
		health: error: node-1 is paused
		resume: up
		health: ok`},
	{name: "replace", play: func(s *scene) { s.talk("put lost"); s.act(fault.Replace); s.talk("get") }, want: `
		replace: up, new process
		get: ""
		ended: node-1, signal: killed`},
	{name: "exit seen by Wait", play: func(s *scene) { s.exit(4); s.wait() }, want: `
		state: down, exit status 4
		wait: exit status 4
		ended: node-1, exit status 4`},
	{name: "exit seen by Health", play: func(s *scene) { s.exit(4); s.health() }, want: `
		state: down, exit status 4
		health: DIST-NODE-EXIT, lost (exit status 4)
		problem: node-1, DIST-NODE-EXIT-UNNOTICED, fails: true
		ended: node-1, exit status 4`},
	{name: "exit seen by an action", play: func(s *scene) { s.exit(4); s.act(fault.Pause, fault.Restart) }, want: `
		state: down, exit status 4
		pause: DIST-NODE-EXIT, lost (exit status 4)
		restart: up, new process
		problem: node-1, DIST-NODE-EXIT-UNNOTICED, fails: true
		ended: node-1, exit status 4`},
	{name: "exit unseen", play: func(s *scene) { s.exit(4) }, want: `
		state: down, exit status 4
		problem: node-1, DIST-NODE-EXIT-UNNOTICED, fails: true
		ended: node-1, exit status 4`},
	{name: "exit before a restart", play: func(s *scene) { s.exit(4); s.act(fault.Restart); s.health() }, want: `
		state: down, exit status 4
		restart: up, new process
		health: ok
		problem: node-1, DIST-NODE-EXIT-UNNOTICED, fails: true
		ended: node-1, exit status 4`},
	{name: "exit seen after a restart", play: func(s *scene) { s.act(fault.Restart); s.exit(4); s.wait() }, want: `
		restart: up, new process
		state: down, exit status 4, new process
		wait: exit status 4
		ended: node-1, exit status 0
		ended: node-1, exit status 4`},
	{name: "exit 0", play: func(s *scene) { s.exit(0) }, want: `
		state: down, exit status 0
		problem: node-1, DIST-NODE-EXIT-UNNOTICED, fails: true
		ended: node-1, exit status 0`},
	{name: "crash at stop", play: func(s *scene) { s.talk("panic-at-stop"); s.act(fault.Stop) }, want: `
		stop: down, stopped by the test
		problem: node-1, DIST-NODE-PANIC, fails: true
		ended: node-1, exit status 2`},
	{name: "slow stop", ask: func(a *lease.Request) { a.Groups[0].Grace = 100 * time.Millisecond }, play: func(s *scene) {
		s.talk("hang-at-stop")
		s.act(fault.Stop)
	}, want: `
		stop: down, stopped by the test
		problem: node-1, DIST-PROGRAM-STOP, fails: true
		ended: node-1, signal: killed`},
	{name: "stray process", play: func(s *scene) { clustertest.MustTalk(s.t, s.node(), "stray"); s.act(fault.Stop) }, want: `
		stop: down, stopped by the test
		left: process
		ended: node-1, exit status 0`},
	{name: "damage", play: func(s *scene) {
		s.act(lease.Quiesce, fault.Kill, lease.Quiesce, lease.MarkDamaged, fault.Restart)
		s.exit(3)
	}, want: `
		damage: error: damage node-1: the node is running, and only a node that is down can be damaged: call Kill, Stop or PowerOff first
		kill: down, killed by the test
		damage: down, killed by the test
		mark as damaged: down, killed by the test
		restart: up, new process
		state: down, ended after its files had been damaged, new process
		note: node-1 (_) exited after its files had been damaged, which is tolerated: exit status 3
		ended: node-1, signal: killed
		ended: node-1, exit status 3`},
	{name: "damage ends with replace", play: func(s *scene) {
		s.act(fault.Kill, lease.Quiesce, lease.MarkDamaged, fault.Replace)
		s.exit(3)
	}, want: `
		kill: down, killed by the test
		damage: down, killed by the test
		mark as damaged: down, killed by the test
		replace: up, new process
		state: down, exit status 3, new process
		problem: node-1, DIST-NODE-EXIT-UNNOTICED, fails: true
		ended: node-1, signal: killed
		ended: node-1, exit status 3`},
	{name: "restart as", play: func(s *scene) { s.restartAs("DIST_TEST_VERSION", "2"); s.talk("version") }, want: `
		restart as: up, new process, as next
		version: "2"
		ended: node-1, exit status 0`},
	{name: "restart as a program that exits", play: func(s *scene) { s.restartAs(clustertest.EnvRole, "quitter"); s.act(fault.Restart) }, want: `
		restart as: DIST-NODE-EXIT-EARLY, lost (exit status 3)
		restart: up, new process
		ended: node-1, exit status 0`},
	{name: "exit before a failed restart as", play: func(s *scene) { s.exit(4); s.restartAs(clustertest.EnvRole, "quitter"); s.wait() }, want: `
		state: down, exit status 4
		restart as: DIST-NODE-EXIT-EARLY, lost (exit status 3)
		wait: exit status 4
		problem: node-1, DIST-NODE-EXIT-UNNOTICED, fails: true
		ended: node-1, exit status 4`},
	{name: "failpoint panics before it answers", ask: func(a *lease.Request) { a.Groups[0].Program.Failpoints = true }, play: func(s *scene) {
		s.do(clustertest.SetFailpoint("beforeSave", "panic"))
		s.wait()
		s.state()
	}, want: `
		wait: exit status 2
		state: down, ended by failpoint beforeSave
		ended: node-1, exit status 2`},
	{name: "exec", play: func(s *scene) {
		s.talk("put kept")
		s.exec("sh", "-c", "cat data; echo oops >&2; exit 5")
		s.exec("/no/such/command")
	}, want: `
		exec: "kept", ["oops"], exit status 5
		exec: is ErrNotExist`},
	{name: "files", play: func(s *scene) { s.read("data"); s.write("data"); s.talk("get"); s.read("data"); s.write("../out") }, want: `
		read: is ErrNotExist
		write: ok
		get: "written"
		read: "written"
		write: error: the name is not in the node's directory (misuse of dist)`},
	{name: "failpoints", ask: func(a *lease.Request) { a.Groups[0].Program.Failpoints = true }, play: func(s *scene) {
		s.failpoint("beforeSaev")
		s.failpoint("beforeSave")
		s.state()
	}, want: `
		failpoint: error: set failpoint beforeSaev of node-1: there is no such failpoint; did you mean "beforeSave"? the program has beforeSave
		failpoint: 7 hits
		state: up, beforeSave=sleep(1)`},
	{name: "bad requests", play: func(s *scene) {
		s.act("eat")
		s.failpoint("beforeSave")
		s.index = 1
		s.state()
		s.wait()
		s.read("data")
	}, want: `
		eat: error: unknown action "eat"
		failpoint: error: set failpoint beforeSave of node-1: program kv was not started with failpoints enabled: add failpoints = true to [program.kv]
		state: error: node 1 of a cluster of 1
		wait: error: node 1 of a cluster of 1
		read: error: node 1 of a cluster of 1`},
	{name: "timeouts", play: func(s *scene) {
		ctx, cancel := context.WithTimeout(s.ctx, 0)
		defer cancel()
		s.ctx = ctx
		s.wait()
		s.exec("true")
	}, want: `
		wait: is DeadlineExceeded
		exec: is DeadlineExceeded`},
	{name: "canceled stop", play: func(s *scene) {
		s.talk("hang-at-stop")
		ctx, cancel := context.WithCancel(s.ctx)
		go func() {
			defer cancel()
			for err := error(nil); err == nil; { // until it has got the signal
				_, err = clustertest.Talk(s.node(), "pid")
			}
		}()
		_, err := clustertest.Try(ctx, s.l, 0, fault.Stop)
		s.record("canceled stop", "", err)
		s.wait()
	}, want: `
		canceled stop: is Canceled
		wait: signal: killed
		ended: node-1, signal: killed`},
	{name: "shared", ask: func(a *lease.Request) { a.Shared = true }, play: func(s *scene) {
		s.act(fault.Kill, fault.Stop, fault.Restart, fault.Pause, fault.Resume, fault.Replace, lease.Quiesce, lease.MarkDamaged)
		s.restartAs("DIST_TEST_VERSION", "2")
		s.failpoint("beforeSave")
		s.health()
	}, want: `
		kill: refused
		stop: refused
		restart: refused
		pause: refused
		resume: refused
		replace: refused
		damage: refused
		mark as damaged: refused
		restart as: refused
		failpoint: refused
		health: ok`},
	{name: "after release", play: func(s *scene) {
		s.release()
		s.state()
		s.act(fault.Kill)
		s.wait()
		s.health()
		s.restartAs("DIST_TEST_VERSION", "2")
		s.failpoint("beforeSave")
		s.exec("true")
		s.read("data")
		s.write("data")
	}, want: `
		state: is ErrOver
		kill: is ErrOver
		wait: is ErrOver
		health: is ErrOver
		restart as: is ErrOver
		failpoint: is ErrOver
		exec: is ErrOver
		read: is ErrOver
		write: is ErrOver`},
}

// TestScenarios checks that a lease behaves the same whichever process owns its cluster.
func TestScenarios(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, tt := range scenarios {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			play := func(o lease.Owner) []step {
				a := clustertest.Request(t, 1)
				a.Who = "TestX"
				if tt.ask != nil {
					tt.ask(&a)
				}
				s := &scene{t: t, ctx: t.Context(), l: clustertest.Acquire(t, o, a)}
				tt.play(s)
				s.release()
				return s.steps
			}
			p := clustertest.NewPool(t)
			server, _ := clustertest.Serve(t, remote.Options{Kind: "dist test"})
			local, remote := play(p), play(clustertest.Dial(t, server.File()))

			var got []string
			for _, s := range local {
				got = append(got, s.What+": "+s.Result)
			}
			if diff := cmp.Diff(strings.Split(strings.TrimSpace(tt.want), "\n\t\t"), got); diff != "" {
				t.Errorf("local owner (-want +got):\n%s", diff)
			}
			if diff := cmp.Diff(exceptCancel(local), exceptCancel(remote)); diff != "" {
				t.Errorf("owners differ (-local +remote):\n%s", diff)
			}
		})
	}
}

// exceptCancel removes the one difference between owners: a client whose context is canceled does not wait for the owner's
// error message.
func exceptCancel(steps []step) (rest []step) {
	for _, s := range steps {
		if s.What == "canceled stop" {
			s.Detail = ""
		}
		rest = append(rest, s)
	}
	return rest
}

// A scene does things to the node of a lease, and records the outcomes.
type scene struct {
	t     *testing.T
	ctx   context.Context
	l     *lease.Lease
	index int // of the node: 0, except in bad requests
	steps []step
}

// A step is one outcome. Its Detail is compared between the owners, but is not in the table.
type step struct{ What, Result, Detail string }

// volatile matches what differs from run to run: temporary paths, cluster ids, addresses, pids and durations.
var volatile = regexp.MustCompile(`\S*/dist-\S+|\bkv-\S+|[\d.]+:\d+|\b(pid|process) \d+|\b[\d.]+[µm]?s\b`)

func (s *scene) add(what, result, detail string) {
	s.steps = append(s.steps, step{what, volatile.ReplaceAllString(result, "_"), volatile.ReplaceAllString(detail, "_")})
}

// record adds the result of an operation, or its error. An *engine.Error counts as its diagnosis,
// which is what a remote owner sends.
func (s *scene) record(what, result string, err error) {
	if err == nil {
		s.add(what, result, "")
		return
	}
	var kinds []string
	detail := err.Error()
	if d := clustertest.Diagnosis(err); d != nil {
		kinds, detail = append(kinds, string(d.Code)), describeDiagnosis(d)
	}
	if e, ok := errors.AsType[*supervisor.LostError](err); ok {
		kinds = append(kinds, fmt.Sprintf("lost (%v)", &e.Exit))
		detail += fmt.Sprintf("\n%s, %s, %q, %q, %t", e.Node, e.Op, e.Reason, e.Log, e.At.IsZero())
	}
	for _, is := range []struct {
		name string
		err  error
	}{{"ErrOver", lease.ErrOver}, {"ErrNotExist", fs.ErrNotExist}, {"DeadlineExceeded", context.DeadlineExceeded}, {"Canceled", context.Canceled}} {
		if errors.Is(err, is.err) {
			kinds = append(kinds, "is "+is.name)
		}
	}
	if strings.HasSuffix(detail, "must not be marked shared") {
		kinds = append(kinds, "refused")
	}
	if kinds == nil {
		kinds = []string{"error: " + detail}
	}
	s.add(what, strings.Join(kinds, ", "), detail)
}

// describeDiagnosis leaves out the evidence, which has measurements of the machine, except whether it quotes the log.
func describeDiagnosis(d *diagnostics.Diagnosis) string {
	quotes := slices.ContainsFunc(d.Evidence, func(line string) bool { return strings.HasPrefix(line, "| ") })
	return fmt.Sprintf("%s\n%s\n%s\n%s\n%q\nlog: %t", d.Title, d.Phase, d.Problem, d.Cause, d.Remedies, quotes)
}

func (s *scene) describeState(st lease.State) string {
	text := "down, " + st.Reason
	if st.Up {
		text = "up"
	}
	if st.Paused {
		text += ", paused"
	}
	if st.PID != s.node().PID {
		text += ", new process"
	}
	if st.As != "" {
		text += ", as " + st.As
	}
	return strings.Join(append([]string{text}, st.Failpoints...), ", ")
}

func (s *scene) node() lease.NodeInfo { return s.l.Info.Nodes[0] }

func (s *scene) do(op lease.Op) (lease.Reply, error) {
	op.Node = s.index
	return s.l.Do(s.ctx, op)
}

func (s *scene) talk(command string) {
	if answer := clustertest.MustTalk(s.t, s.node(), command); answer != "" || command == "get" {
		s.add(command, strconv.Quote(answer), "")
	}
}

// exit makes the process exit, and waits for that by Look, which does not count as seeing it.
func (s *scene) exit(status int) {
	clustertest.Talk(s.node(), fmt.Sprint("exit ", status))
	clustertest.Eventually(s.t, func() string {
		if st, err := s.l.Look(s.index); err != nil || st.Up {
			return fmt.Sprintf("Look() = %+v, %v", st, err)
		}
		return ""
	})
	s.state()
}

func (s *scene) state() {
	st, err := s.l.Look(s.index)
	s.record("state", s.describeState(st), err)
}

func (s *scene) act(actions ...lease.Kind) {
	for _, a := range actions {
		st, err := clustertest.Try(s.ctx, s.l, s.index, a)
		s.record(string(a), s.describeState(st), err)
	}
}

// restartAs restarts the node as a program that differs in one environment variable.
func (s *scene) restartAs(name, value string) {
	p := clustertest.Program()
	p.Name, p.Env[name] = "next", value
	r, err := s.do(clustertest.RestartAs(lease.As{Program: p, Dir: "/", Ready: clustertest.WaitTimeout, Grace: clustertest.WaitTimeout}))
	s.record("restart as", s.describeState(r.State), err)
	s.steps[len(s.steps)-1].Detail += fmt.Sprint(r.Inputs)
}

func (s *scene) wait() {
	r, err := s.do(lease.Op{Kind: lease.Wait})
	s.record("wait", r.Exit.Status.String(), err)
}

func (s *scene) health() {
	errs, err := s.l.Health(s.ctx, nil)
	if err == nil {
		err = errs[0]
	}
	s.record("health", "ok", err)
}

func (s *scene) failpoint(name string) {
	_, err := s.do(clustertest.SetFailpoint(name, "sleep(1)"))
	hits := s.l.Hits(s.ctx, lease.Op{Kind: lease.FailpointHits, Node: s.index, Name: name})
	s.record("failpoint", fmt.Sprint(hits, " hits"), err)
}

func (s *scene) exec(argv ...string) {
	r, err := s.do(lease.Op{Kind: lease.Exec, Argv: argv})
	s.record("exec", fmt.Sprintf("%q, %q, %v", r.Output.Stdout, r.Output.Stderr, &r.Output.Exit), err)
}

func (s *scene) read(name string) {
	r, err := s.do(lease.Op{Kind: lease.ReadFile, Name: name})
	s.record("read", strconv.Quote(string(r.Data)), err)
}

func (s *scene) write(name string) {
	_, err := s.do(lease.Op{Kind: lease.WriteFile, Name: name, Data: []byte("written"), Perm: 0o600})
	s.record("write", "ok", err)
}

func (s *scene) release() {
	var seen lease.Report
	r, err := s.l.Release(s.t.Context(), true, func(r lease.Report) { seen = r })
	if err != nil || len(seen.Problems) != len(r.Problems) || !slices.Equal(seen.Notes, r.Notes) || r.Replaced > 0 {
		s.t.Errorf("Release() = %+v, %v; look saw %+v", r, err, seen)
	}
	for _, p := range r.Problems {
		s.add("problem", fmt.Sprintf("%s, %s, fails: %t", p.Node, p.Diagnosis.Code, p.Fails), describeDiagnosis(p.Diagnosis)+p.Stacks)
	}
	for _, note := range r.Notes {
		s.add("note", note, "")
	}
	for _, left := range r.Left {
		s.add("left", strings.Fields(left)[0], left)
	}
	for _, p := range r.Ended {
		s.add("ended", fmt.Sprintf("%s, %v", p.Node, &p.Exit), "")
	}
}
