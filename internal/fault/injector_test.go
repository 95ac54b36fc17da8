package fault

import (
	"context"
	"encoding/json"
	"io"
	"strings"
	"sync"
	"testing"
)

// executorFunc stands in for a cluster where a test needs errors and timing of its choice.
type executorFunc func(Change) (Result, error)

func (f executorFunc) Execute(_ context.Context, c Change) (Result, error) { return f(c) }
func (executorFunc) Close() error                                          { return nil }

func succeed(Change) (Result, error) { return Result{}, nil }

func newInjector(f executorFunc) *Injector {
	return New(Cluster{
		Nodes:     []Node{{Name: "a", Place: InProcess}, {Name: "b", Program: "db", Place: InContainer}, {Name: "c", Place: InPod}},
		Executors: map[Layer]Executor{Process: f, Network: f, Disk: f},
		Allow:     func(string) error { return nil },
		Seed:      func() (uint64, error) { return 7, nil },
		Record:    func(Event) {},
	})
}

func parse(t *testing.T, text string) (op Op) {
	t.Helper()
	if err := json.Unmarshal([]byte("{"+text+"}"), &op); err != nil {
		t.Fatal(err)
	}
	return op
}

const ab = `"nodes":["a"],"peers":["b"]`

func TestRefused(t *testing.T) {
	for op, want := range map[string]string{
		`"kind":"melt"`:                                         `no fault of kind "melt"`,
		`"kind":"kill"`:                                         "takes one node, not 0",
		`"kind":"kill","nodes":["d"]`:                           `kill d: the cluster has no node "d": it has a, b, c`,
		`"kind":"kill","nodes":["a"],"id":1`:                    "the id 1 is taken",
		`"kind":"cut","nodes":["a"]`:                            "no nodes at one end",
		`"kind":"cut","nodes":["a"],"peers":["a"]`:              "no link to itself",
		`"kind":"partition","sides":[["a"],["a"]]`:              "a is in two groups",
		`"kind":"partition","nodes":["a","b"],"sides":[["c"]]`:  "nothing is partitioned",
		`"kind":"loss","args":{"fraction":2},` + ab:             "from 0 to 1",
		`"kind":"delay","args":{"delay":-1},` + ab:              "must not be negative",
		`"kind":"disk-fail","nodes":["a"]`:                      "0 is not an error number",
		`"kind":"disk-full","nodes":["a"],"args":{"files":"["}`: `Files("[")`,
		`"kind":"power-off","nodes":["b"]`:                      "give [program.db] a `package`",
		`"kind":"kill","nodes":["client"]`:                      `no node "client"`,
		`"kind":"isolate","nodes":["client"],"peers":["a"]`:     `no node "client"`,
		`"kind":"partition","sides":[["client"]]`:               `no node "client"`,
		`"kind":"sever","nodes":["c"],"peers":["client"]`:       "connections to pods cannot have faults",
		`"kind":"disk-slow","nodes":["c"]`:                      `set engine = "process"`,
	} {
		in := newInjector(succeed)
		in.Apply(t.Context(), Op{Kind: Heal})
		if _, err := in.Apply(t.Context(), parse(t, op)); err == nil || !strings.Contains(err.Error(), want) || len(in.Applied()) != 1 {
			t.Errorf("%s: got %v, want %q; applied: %v", op, err, want, in.Applied())
		}
	}
}

func TestFailedOp(t *testing.T) {
	for _, anyway := range []bool{false, true} {
		in := newInjector(func(Change) (Result, error) { return Result{Anyway: anyway}, io.EOF })
		if a, err := in.Apply(t.Context(), parse(t, `"kind":"cut",`+ab)); err != io.EOF || in.IsActive(a.Op.ID) != anyway {
			t.Errorf("took effect: %v; error %v, ledger %v", anyway, err, in.active())
		}
	}
}

// A node that restarts behind a cut may become ready only after the heal.
func TestRestartBlocksNoHeal(t *testing.T) {
	restarting, healed := make(chan struct{}), make(chan struct{})
	in := newInjector(func(c Change) (Result, error) {
		if c.Op.Kind == Restart {
			close(restarting)
			<-healed
		}
		return Result{}, nil
	})
	in.Apply(t.Context(), parse(t, `"kind":"cut",`+ab))
	var wg sync.WaitGroup
	wg.Go(func() { in.Apply(t.Context(), Op{Kind: Restart, Nodes: []string{"a"}}) })
	<-restarting
	in.Apply(t.Context(), Op{Kind: Heal})
	in.Apply(t.Context(), Op{Kind: DiskHeal, Nodes: []string{"a"}})
	close(healed)
	wg.Wait()
	if got := in.Applied(); len(in.active()) != 0 || len(got) != 4 || got[3].Op.Kind != Restart {
		t.Errorf("applied %v, still active %v", got, in.active())
	}
}

// Releases gave the nth loss or power failure of a test the seed DIST_SEED+n.
func TestReleasedSeeds(t *testing.T) {
	in := newInjector(succeed)
	loss, _ := in.Apply(t.Context(), parse(t, `"kind":"loss","args":{"fraction":0.5},`+ab))
	jitter, _ := in.Apply(t.Context(), parse(t, `"kind":"delay","args":{"jitter":5},`+ab))
	power, _ := in.Apply(t.Context(), parse(t, `"kind":"power-off","nodes":["a"]`))
	if loss.Op.Seed != 8 || jitter.Op.Seed == 0 || power.Op.Seed != 9 {
		t.Errorf("seeds %d, %d, %d", loss.Op.Seed, jitter.Op.Seed, power.Op.Seed)
	}
}
