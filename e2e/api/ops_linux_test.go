package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sys/host"
	"github.com/distkit/dist/internal/sys/private"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/nemesis"
)

// The table of faults names methods that exist.
func TestMethodsOfKinds(t *testing.T) {
	types := map[string]any{"Cluster": new(dist.Cluster), "Node": new(dist.Node), "Link": new(dist.Link), "Disk": new(dist.Disk), "Trigger": new(dist.Trigger), "Clock": new(dist.Clock)}
	for _, k := range fault.Kinds {
		for _, method := range k.Methods {
			receiver, name, _ := strings.Cut(method, ".")
			if _, ok := reflect.TypeOf(types[receiver]).MethodByName(name); !ok {
				t.Errorf("%s: there is no method %s", k.Name, method)
			}
		}
	}
}

func call[In, Out any](t testing.TB, n *dist.Node, fn func(context.Context, In) (Out, error), in In) Out {
	t.Helper()
	out, err := dist.Call(t.Context(), n, fn, in)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func wantFaults(t *testing.T, c *dist.Cluster, want string) {
	t.Helper()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if got := fmt.Sprint(c.Faults()); got != want {
			t.Errorf("the faults are\n%s, want\n%s", got, want)
		}
	})
}

func needLinks(t *testing.T) {
	if os.Getenv("DIST_NETWORK_FAULTS") == "namespaces" {
		t.Skip("only links count traffic")
	}
}

func startChild(ctx context.Context, _ struct{}) (struct{}, error) {
	return struct{}{}, exec.Command("sleep", "1000").Start()
}

//dist:nodes=2
func TestHitsOfProcesses(t *testing.T) {
	c := dist.Require(t)
	a, b := c.Node(0), c.Node(1)
	call(t, a, startChild, struct{}{})
	a.Pause()
	a.Resume()
	a.Kill()
	a.Kill()
	a.Try().Pause()
	b.Stop(t.Context())
	c.Heal() // of a network that cannot have faults
	wantFaults(t, c, "[{pause [node-1] 2} {kill [node-1] 2} {kill [node-1] 0} {stop [node-2] 1}]")
}

//dist:nodes=3 ports=tcp
func TestHitsOfConnections(t *testing.T) {
	t.Parallel()
	needLinks(t)
	n := newNetwork(t)
	a, b, c := n.Node(0), n.Node(1), n.Node(2)
	n.Link(a, b).Cut()
	n.Link(b, c).Cut()
	n.Link(a, c).Delay(time.Millisecond, 0)
	for _, msg := range []message{{1, "held", false}, {1, "on the same connection", false}, {1, "on a new one", true}, {2, "late", false}} {
		call(t, a, send, msg)
	}
	call(t, a, answered, message{To: 2, Text: "late"})
	n.Isolate(b) // which holds the same two
	want := "[{cut [node-1 node-2] 2} {cut [node-2 node-3] 0} {delay [node-1 node-3] 1} {isolate [node-2] 2}"
	wantFaults(t, n.Cluster, want+"]")
	n.Link(b, c).Sever() // each has two idle connections to the other
	n.Heal()
	call(t, b, connectionEnded, 2)
	call(t, c, connectionEnded, 1)
	n.want("")
	wantFaults(t, n.Cluster, want+" {sever [node-2 node-3] 4}]")
}

func listDatagrams(context.Context, struct{}) ([]string, error) {
	thePostbox.mu.Lock()
	defer thePostbox.mu.Unlock()
	return slices.Sorted(maps.Keys(thePostbox.got)), nil
}

// exchange has two new nodes send each other 40 datagrams in a round of a schedule. It returns the datagrams that each has
// received, and the hits of the fault.
func exchange(t *testing.T, seed uint64, f nemesis.Fault) (got [2][]string, hits int64) {
	t.Run("", func(t *testing.T) {
		c := dist.Require(t)
		for _, n := range c.Nodes() {
			call(t, n, startPostbox, struct{}{})
		}
		if err := nemesis.Run(t, c, nemesis.Options{Seed: seed, Rounds: 1, After: c.WaitHealthy, During: func(context.Context) error {
			for i := range 80 {
				call(t, c.Node(i%2), sendDatagram, message{To: 1 - i%2, Text: fmt.Sprint(i)})
			}
			return nil
		}}, f); err != nil {
			t.Fatal(err)
		}
		for i, n := range c.Nodes() {
			call(t, c.Node(1-i), sendDatagram, message{To: i, Text: "last"})
			call(t, n, gotDatagram, "last")
			all := call(t, n, listDatagrams, struct{}{})
			got[i] = all[:len(all)-1]
		}
		hits = c.Faults()[0].Hits
	})
	return got, hits
}

//dist:nodes=2 ports=gossip
func TestSeedOfLoss(t *testing.T) {
	testenv.NeedExtended(t)
	needLinks(t)
	byHand := nemesis.FaultFunc(func(s *nemesis.Scene) (nemesis.Strike, error) {
		link := s.Cluster.Link(s.Cluster.Node(0), s.Cluster.Node(1))
		return nemesis.Strike{Do: func(context.Context) error { return link.Loss(0.5) }, Undo: func(context.Context) error { return link.Heal() }}, nil
	})
	for _, f := range []nemesis.Fault{nemesis.Lossy(0.5, nemesis.All), byHand} {
		t.Setenv("DIST_SEED", "1")
		first, hits := exchange(t, 5, f)
		other, _ := exchange(t, 6, f)
		t.Setenv("DIST_SEED", "2")
		again, _ := exchange(t, 5, f)
		if !reflect.DeepEqual(first, again) || reflect.DeepEqual(first, other) {
			t.Errorf("with one seed arrived\n%v and\n%v, with another\n%v", first, again, other)
		}
		if lost := 80 - len(first[0]) - len(first[1]); hits != int64(lost) {
			t.Errorf("%d hits, and %d datagrams were lost", hits, lost)
		}
	}
}

//dist:nodes=2 ports=gossip
func TestOneWay(t *testing.T) {
	t.Parallel()
	needLinks(t)
	first := func(s *nemesis.Scene) ([]*dist.Node, error) { return s.Cluster.Nodes()[:1], nil }
	for deaf, f := range []nemesis.Fault{nemesis.CutInbound(first), nemesis.CutOutbound(first)} {
		if got, hits := exchange(t, 1, f); len(got[deaf]) != 0 || len(got[1-deaf]) != 40 || hits != 40 {
			t.Errorf("only node %d should get nothing: %v, %d hits", deaf, got, hits)
		}
	}
}

// The ops of a run, as JSON and with any one deleted, can be applied to a new cluster.
//
//dist:nodes=3 ports=tcp
func TestReplay(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	var saved []byte
	t.Run("record", func(t *testing.T) {
		c := dist.Require(t)
		c.Node(2).Kill()
		c.Node(2).Restart(t.Context())
		c.Node(2).Pause()
		c.Link(c.Node(0), c.Node(1)).Cut()
		last := nemesis.Who(func(context.Context) (*dist.Node, error) { return c.Node(2), nil })
		if err := nemesis.Run(t, c, nemesis.Options{Rounds: 1, During: func(context.Context) error { return c.Node(2).Resume() }, After: c.WaitHealthy}, nemesis.Isolate(last)); err != nil {
			t.Fatal(err)
		}
		var ops []fault.Op
		for _, a := range private.Get(c).Applied() {
			ops = append(ops, a.Op)
		}
		saved, _ = json.Marshal(ops)
	})
	for i, deleted := range []string{"kill", "restart", "pause", "cut", "partition", "resume", "heal"} {
		t.Run("without "+deleted, func(t *testing.T) {
			var ops []fault.Op
			if err := json.Unmarshal(saved, &ops); err != nil || len(ops) != 7 || ops[i].Kind != deleted {
				t.Fatalf("%s: %v", saved, err)
			}
			n := &networkTest{Cluster: dist.Require(t), t: t, ctx: t.Context()}
			for _, op := range slices.Delete(ops, i, i+1) {
				if op.Kind != fault.Pause && op.Kind != fault.Resume || n.Node(2).Running() {
					private.Get(n.Cluster).Apply(n.ctx, op)
				}
			}
			cut := "0-1 1-0"
			switch p, _ := host.Stat(n.Node(2).PID()); {
			case n.Node(2).Running() == (deleted == "restart"), (p.State == "T") != (deleted == "resume"):
				t.Fatalf("node-3 is in state %q", p.State)
			case deleted == "restart", deleted == "resume":
				n.ok(n.Node(2).Restart(n.ctx))
			case deleted == "cut":
				cut = ""
			case deleted == "heal":
				cut += " 0-2 1-2 2-0 2-1"
			}
			_, err := dist.CallAll(n.ctx, n.Cluster, startMesh, struct{}{})
			n.ok(err)
			n.want(cut)
		})
	}
}
