package history

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/sys/load"
)

func init() { load.Assumed = load.Calm }

// play records a sequence of operations such as "x=1" and "x:1". An operation that ends in "?"
// times out, one that ends in "!" is refused, and one that ends in "~" times out but claims to be
// refused.
func play(t testing.TB, script string) *History[op, string] {
	h, done := New[op, string](t), make(chan struct{})
	h.Clients(1, func(ctx context.Context, c *Client[op, string]) {
		for word := range strings.FieldsSeq(script) {
			err := map[byte]error{'?': errors.New("timed out"), '!': ErrNotDone, '~': fmt.Errorf("%w: %w", ErrNotDone, context.DeadlineExceeded)}[word[len(word)-1]]
			if key, value, ok := strings.Cut(strings.TrimRight(word, "?!~"), "="); ok {
				c.Write(op{key, value}, func() (string, error) { return "", err })
			} else {
				key, value, _ = strings.Cut(key, ":")
				c.Read(op{key: key}, func() (string, error) { return value, err })
			}
		}
		close(done)
		<-ctx.Done()
	})
	<-done
	h.Stop()
	return h
}

func TestNothingToCheck(t *testing.T) {
	checkers := map[string]func(*History[op, string]){
		"Linearizable": func(h *History[op, string]) { Linearizable(h, byKey, register) },
		"Kept":         func(h *History[op, string]) { Kept(h, func(op) bool { return true }) },
		"InOrder":      func(h *History[op, string]) { InOrder(h, byKey, func(v string) string { return v }) },
		"lock": func(h *History[op, string]) {
			Linearizable(h, byKey, func(held bool, in op) (bool, string) {
				if held && in.write == "lock" {
					return true, "busy"
				}
				return in.write == "lock", ""
			})
		},
	}
	for _, test := range []struct{ checker, script, failure, log string }{
		{"Linearizable", "", "no operation got a response", ""},
		{"Linearizable", "x=1 x:?", "every read failed", ""},
		{"Linearizable", "x=1? x:", "no write was acknowledged or observed", ""},
		{"Linearizable", "x=1! x:", "no write was acknowledged or observed", ""},
		{"Linearizable", "x=1 x=2", "no result depends on a write", ""},
		{"Linearizable", "x: x:", "no result depends on a write", ""},
		{"Linearizable", "x=1 y:", "no result depends on a write", ""},
		{"Linearizable", "x=1? x:1", "", "checked 2 operations on 1 key"},
		{"Linearizable", "x=1 x:1 x:1 y:? x=2? x=3!", "", "reads: 2 answered, 1 failed; writes: 1 acknowledged, 1 unanswered, 1 refused"},
		{"lock", "x=lock x=unlock x=lock", "", "checked 3 operations"},
		{"Kept", "x=1? y=1! x:", "no write was acknowledged", ""},
		{"Kept", "x=1 y=1 z=1?", "", "checked 2 writes"},
		{"InOrder", "x:1 y:2", "no completed operation follows another", ""},
		{"InOrder", "x=1 x=2 x:?", "every read failed", ""},
		{"InOrder", "x:1 x=2? x:1", "no write was acknowledged or observed", ""},
		{"InOrder", "x: x:", "every version is the zero value", ""},
		{"InOrder", "x:1 x:1 x:1", "", "checked 2 answers"},
	} {
		t.Run(test.checker+" "+test.script, func(t *testing.T) {
			j := &judge{TB: t}
			checkers[test.checker](play(j, test.script))
			var want []string
			if test.failure != "" {
				want = []string{"not checked: " + test.failure}
				if strings.Contains(test.script, "?") && !strings.Contains(test.script, "!") {
					want = append(want, "ago: timed out")
				}
			}
			compare(t, j, want)
			if log := j.logs.String(); !strings.Contains(log, test.log) {
				t.Errorf("log %q lacks %q", log, test.log)
			}
		})
	}
}

func TestDoubtfulRefusals(t *testing.T) {
	for script, want := range map[string][]string{
		"x=1 x=2~ x:1":     nil,
		"x=1 x=2~ x:2":     {"not checked: the adapter wrapped history.ErrNotDone", "context deadline exceeded"},
		"x=1 x=2! x:2":     {"the history is not linearizable"},
		"x=1 x=2~ x:2 x:1": {"the history is not linearizable"},
	} {
		j := &judge{TB: t}
		Linearizable(play(j, script), byKey, register)
		compare(t, j, want)
	}
}

//dist:nodes=3
func TestAgreeBlames(t *testing.T) {
	nodes := dist.Require(t).Nodes()
	const hangs, down = -1, -2
	for _, test := range []struct {
		name        string
		nodes       []*dist.Node
		first, then [3]int
		want        string
	}{
		{"behind", nodes, [3]int{7, 7, 6}, [3]int{7, 7, 6}, "not at the same position within 1s:\n  node-1 at 7: 7\n  node-2 at 7: 7\n  node-3 at 6: 6\n"},
		{"down", nodes, [3]int{7, down, 7}, [3]int{7, down, 7}, "\n  node-1 at 7: 7\n  node-2: refused\n  node-3 at 7: 7\n"},
		{"hangs", nodes, [3]int{7, hangs, 7}, [3]int{}, "\n  node-1 at 7: 7\n  node-2: no response for 1s: context deadline exceeded\n  node-3: no time was left"},
		{"hangs later", nodes, [3]int{7, 6, 7}, [3]int{7, hangs, 7}, "\n  node-1 at 7: 7\n  node-2 at 6: 6; then: no response for 990ms: context deadline exceeded\n  node-3 at 7: 7\n"},
		{name: "empty", nodes: nodes, want: "nothing to check"},
		{name: "no nodes", want: "nothing to compare with 0 nodes"},
		{name: "the same node", nodes: []*dist.Node{nodes[0], nodes[0]}, want: "nothing to compare with 1 node"},
	} {
		t.Run(test.name, func(t *testing.T) {
			inFakeTime(t, func(j *judge) {
				at := test.first
				Agree(j, time.Second, test.nodes, func(ctx context.Context, n *dist.Node) (int, int, error) {
					v := at[n.Index()]
					at[n.Index()] = test.then[n.Index()]
					if v == down && ctx.Err() == nil {
						return 0, 0, errors.New("refused")
					} else if v == hangs {
						<-ctx.Done()
					}
					return v, v, ctx.Err()
				})
			}, test.want)
		})
	}
}

func misbehave(_ context.Context, how string) (string, error) {
	switch how {
	case "panic":
		panic("corrupt index")
	case "crash":
		go panic("corrupt index")
		select {}
	}
	return "", nil
}

// TestCrashSeenByClient has a node panic or crash in a call whose error the test never gets.
//
//dist:nodes=1
func TestCrashSeenByClient(t *testing.T) {
	t.Setenv("DIST_ARTIFACTS_KEEP", "never")
	type client = Client[int, string]
	clients := map[string]func(context.Context, *client, *dist.Cluster, string){
		"write": func(ctx context.Context, c *client, nodes *dist.Cluster, how string) {
			c.Write(0, func() (string, error) { return dist.Call(ctx, nodes.Node(0), misbehave, how) })
		},
		"flattened read": func(_ context.Context, c *client, nodes *dist.Cluster, how string) {
			c.Read(0, func() (string, error) {
				_, err := dist.Call(t.Context(), nodes.Node(0), misbehave, how)
				return "", fmt.Errorf("%v", err)
			})
		},
		"dropped": func(_ context.Context, _ *client, nodes *dist.Cluster, how string) {
			_, _ = dist.CallAll(t.Context(), nodes, misbehave, how)
			_ = nodes.WaitHealthy(t.Context())
		},
	}
	for name, do := range clients {
		for _, test := range []struct {
			how, then string
			fails     bool
		}{{"panic", "", true}, {"crash", "", true}, {"crash", "restart", true}, {"crash", "wait", false}, {"killed", "", false}} {
			j := new(judge)
			t.Run(name+" "+test.how+" "+test.then, func(t *testing.T) {
				j.TB = t
				nodes, h, called := dist.Require(j), New[int, string](j), make(chan struct{})
				if test.how == "killed" {
					nodes.Node(0).Kill()
				}
				h.Clients(1, func(ctx context.Context, c *client) {
					do(ctx, c, nodes, test.how)
					close(called)
					<-ctx.Done()
				})
				<-called
				switch test.then {
				case "restart":
					nodes.Node(0).Restart(t.Context())
				case "wait":
					if _, err := nodes.Node(0).Wait(t.Context()); err != nil {
						t.Error(err)
					}
				}
			})
			if got := j.failures.String(); j.TB != nil && (test.fails && !strings.Contains(got, "corrupt index") || !test.fails && got != "") {
				t.Errorf("%s, %+v: the test's failures are %q", name, test, got)
			}
		}
	}
}
