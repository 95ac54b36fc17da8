//go:build linux || darwin

package damage

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

var brief = [2]time.Duration{1, 1}

// No wrong answer passes, and no other reaction to damage fails.
//
//dist:nodes=3
func TestWorkload(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, test := range []struct {
		nodes             int
		reaction, failure string
	}{
		{3, "refuse", ""}, {3, "exit", ""}, {3, "error", ""}, {3, "ignore", "never-written element"},
		{1, "refuse", ""}, {1, "ignore", "never-written element"},
	} {
		t.Run(fmt.Sprint(test.nodes, test.reaction), func(t *testing.T) {
			t.Parallel()
			j := judged(t, test.failure)
			c := dist.Require(j, dist.Nodes(test.nodes), dist.Program("store"), dist.Env("ON_DAMAGE="+test.reaction))
			w := workload.Set(j, c, func(*dist.Node) (workload.SetClient, error) { return quorum(c.Nodes()), nil }, workload.Clients(3), workload.Timeout(400*time.Millisecond))
			if err := w.Await(10)(t.Context()); err != nil {
				t.Fatal(err)
			}
			n := c.Node(0)
			n.Kill()
			n.Disk().Files("data").Offset(10).FlipBits(8)
			if test.nodes > 1 { // each waits for answers, which takes both intact nodes
				s := &judge{T: t}
				nemesis.Run(s, c, nemesis.Options{Rounds: 8, Lasting: brief, During: w.Await(5)},
					nemesis.Kill(nemesis.Any), nemesis.Crash(nemesis.Minority))
				nemesis.Run(s, c, nemesis.Options{Rounds: 1, Lasting: brief}, nemesis.Pause(nemesis.Any)) // perhaps of a node that is down
				if strings.Count(s.failures, "\n") != strings.Count(s.failures, "was injected into a live node") {
					t.Error(s.failures)
				}
			}
			w.Check()
		})
	}
}

// A system of three nodes must keep serving when one of them is damaged.
//
//dist:nodes=3 program=store
func TestLivenessWithDamage(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	j := judged(t, "liveness: no client completed")
	c := dist.Require(j)
	w := workload.Set(j, c, func(*dist.Node) (workload.SetClient, error) { return quorum{c.Node(0)}, nil }, workload.Liveness(500*time.Millisecond))
	add(t, c.Node(0), "value")
	c.Node(0).Kill()
	c.Node(0).Disk().Files("data").FlipBits(1)
	w.Check()
}

// A replica is a set whose State is the test's choice.
type replica struct {
	quorum
	applied uint64
	hash    string
	err     error
}

func (r replica) State(context.Context) (uint64, string, error) { return r.applied, r.hash, r.err }

func TestConvergenceWithDamage(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for name, test := range map[string]struct {
		damaged replica
		failure string
	}{
		"errors":  {replica{err: errors.New("checksum mismatch")}, ""},
		"lags":    {replica{applied: 6, hash: "earlier"}, ""},
		"differs": {replica{applied: 7, hash: "wrong"}, "same position have different state"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			j := judged(t, test.failure)
			c := dist.Require(j, dist.Nodes(3), dist.Program("store"))
			c.Node(0).Kill()
			c.Node(0).Disk().Files("name").FlipBits(1)
			workload.Set(j, c, func(n *dist.Node) (workload.SetClient, error) {
				r := replica{applied: 7, hash: "right"}
				if n.Index() == 0 {
					r = test.damaged
				}
				r.quorum = c.Nodes()[1:2]
				return r, nil
			}, workload.Clients(3), workload.Timeout(400*time.Millisecond)).Check()
		})
	}
}

// However long a schedule runs, a majority is never damaged, replaced, down or cut off.
//
//dist:nodes=5 ports=tcp
func TestMinority(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c := dist.Require(t)
	fill := func(ctx context.Context, n *dist.Node) error {
		return n.WriteFile(ctx, "db", []byte("some data"), 0o600)
	}
	for _, n := range c.Nodes() {
		fill(t.Context(), n)
	}
	harmed, kinds, seen := make(map[string]bool), make(map[string]bool), 0
	check := func(context.Context) error {
		faults := c.Faults()
		var out []string
		for _, f := range faults[seen:] {
			switch kinds[f.Kind] = true; f.Kind {
			case "flip-bits", "truncate", "replace":
				harmed[f.Nodes[0]] = true
			case "partition":
				out = append(out, f.Nodes[:2]...) // the smaller side
			default:
				out = append(out, f.Nodes...)
			}
		}
		seen = len(faults)
		if left := slices.DeleteFunc(c.Nodes(), func(n *dist.Node) bool { return harmed[n.Name()] || slices.Contains(out, n.Name()) }); len(left) < 3 {
			t.Errorf("%v are harmed, and %v are targets", harmed, out)
		}
		return nil
	}
	nemesis.Run(t, c, nemesis.Options{Seed: 1, Rounds: 40, Lasting: brief, During: check, Started: fill},
		nemesis.FlipBits("db", 1, nemesis.Any), nemesis.Truncate("", 1, nemesis.Minority), nemesis.Replace(nemesis.Any),
		nemesis.Kill(nemesis.Minority), nemesis.Pause(nemesis.Any), nemesis.Halves())
	if len(harmed) != 2 || len(kinds) != 7 {
		t.Errorf("%v were harmed, by %v", harmed, kinds)
	}
}

//dist:nodes=5
func TestScheduleWithDeadNode(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	o := nemesis.Options{Rounds: 3, Lasting: brief}
	for nodes, failure := range map[int]string{3: "no kill fault was injected into a live node", 5: ""} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			j := judged(t, failure)
			c := dist.Require(j, dist.Nodes(nodes), dist.Program("store"))
			n := c.Node(0)
			add(t, n, "value")
			n.Kill()
			n.Disk().Files("data").FlipBits(1)
			n.Restart(t.Context())
			nemesis.Run(j, c, o, nemesis.Kill(nemesis.Any))
			if nodes == 5 && slices.ContainsFunc(c.Faults(), func(f dist.Fault) bool { return f.Kind == "kill" && f.Hits == 0 }) {
				t.Errorf("a round went to the dead node: %v", c.Faults())
			}
			if !strings.Contains(j.logs, "because its files are damaged") || strings.Contains(j.logs, "remedy") {
				t.Errorf("a refusal is not logged in short:\n%s", j.logs)
			}
		})
	}
}

// Whether a kill comes before the damage is up to the seed, and must not decide the verdict.
//
//dist:nodes=1 program=store
func TestScheduleKillsItsOwnDead(t *testing.T) {
	testenv.NeedExtended(t)
	c, j := dist.Require(t), judged(t, "")
	add(t, c.Node(0), "value")
	next := nemesis.FlipBits("data", 1, nemesis.Any)
	nemesis.Run(j, c, nemesis.Options{Rounds: 2, Lasting: brief}, nemesis.FaultFunc(func(s *nemesis.Scene) (nemesis.Strike, error) {
		defer func() { next = nemesis.Kill(nemesis.Any) }()
		return next.Plan(s)
	}))
	if !strings.Contains(j.logs, "no kill fault was injected into a live node") {
		t.Errorf("the log is silent:\n%s", j.logs)
	}
}

//dist:nodes=3
func TestAnySparesMajority(t *testing.T) {
	c := dist.Require(t)
	flip, kill := nemesis.FlipBits("", 1, nemesis.Any), nemesis.Kill(nemesis.Any)
	for _, faults := range [][]nemesis.Fault{{nemesis.Together(flip, kill)}, {nemesis.Together(kill, flip)}, {nemesis.Together(kill, kill), flip}} {
		wantError(t, nemesis.Run(judged(t, "before the first round"), c, nemesis.Options{Rounds: 1}, faults...), "must stay intact")
	}
	nemesis.Run(t, c, nemesis.Options{Rounds: 1, Lasting: brief}, nemesis.Together(kill, kill))
}

//dist:nodes=2
func TestCrashOfAll(t *testing.T) {
	nemesis.Run(t, dist.Require(t), nemesis.Options{Rounds: 1, Lasting: brief}, nemesis.Crash(nemesis.All))
}

func TestLogNamesTheTest(t *testing.T) {
	out, err := exec.Command(os.Args[0], "-test.run=^TestCrashOfAll$", "-test.v").CombinedOutput()
	if lines := regexp.MustCompile(`schedule_test.go:\d+: dist: node-. (killed|restarted)`).FindAll(out, -1); err != nil || len(lines) != 4 {
		t.Errorf("%v\n%s", err, out)
	}
}

//dist:nodes=1
func TestScheduleWithoutFile(t *testing.T) {
	c, o := dist.Require(t), nemesis.Options{Rounds: 2, Lasting: brief}
	write(t, c.Node(0), "db", "data")
	nemesis.Run(judged(t, "did not damage anything in any round"), c, o, nemesis.FlipBits("*.snap", 1, nemesis.Any))
	nemesis.Run(judged(t, "before the first round"), c, o, nemesis.FlipBits("db", 0, nemesis.Any))

	o.After = func(ctx context.Context) error { return c.Node(0).WriteFile(ctx, "1.snap", []byte("data"), 0o600) }
	o.Started = func(_ context.Context, n *dist.Node) error {
		if data, err := n.ReadFile(t.Context(), "1.snap"); err == nil && string(data) != "data" {
			return errors.New("checksum mismatch")
		}
		return nil
	}
	j := judged(t, "")
	if err := nemesis.Run(j, c, o, nemesis.FlipBits("*.snap", 1, nemesis.Any)); err != nil || !strings.Contains(j.logs, "checksum mismatch") {
		t.Errorf("a file that appears later: %v", err)
	}
}
