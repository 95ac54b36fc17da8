package history

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// An op is a request to the register in these tests.
type op struct {
	key   string
	write string // "" reads
}

func register(value string, in op) (string, string) {
	if in.write != "" {
		return in.write, ""
	}
	return value, value
}

func byKey(in op) string { return in.key }

// A judge is a testing.TB that captures failures for the test to inspect.
type judge struct {
	testing.TB
	failures, logs strings.Builder
}

func (j *judge) Errorf(format string, args ...any) { fmt.Fprintf(&j.failures, format+"\n", args...) }
func (j *judge) Logf(format string, args ...any)   { fmt.Fprintf(&j.logs, format+"\n", args...) }

// told builds a History from lines such as "0 x=1 10 20": the client, the operation, and the call
// and return times in milliseconds. "x:1" reads 1, "x=1" writes 1, and a return time of 0 means no
// response.
func told(t testing.TB, lines ...string) *History[op, string] {
	h := New[op, string](t)
	for _, line := range lines {
		o, what, call, answer := Operation[op, string]{}, "", 0, 0
		if _, err := fmt.Sscan(line, &o.Client, &what, &call, &answer); err != nil {
			t.Fatal(err)
		}
		o.Call, o.Return, o.Known = time.Duration(call)*time.Millisecond, time.Duration(answer)*time.Millisecond, answer > 0
		if key, value, ok := strings.Cut(what, "="); ok {
			o.In, o.Write = op{key, value}, true
		} else {
			o.In.key, o.Out, _ = strings.Cut(what, ":")
		}
		h.add(o)
	}
	return h
}

func TestLinearizable(t *testing.T) {
	for _, test := range []struct {
		name string
		ops  []string
		want []string // parts of the failure; none: the history is linearizable
	}{
		{"overlapping", []string{"0 x=1 10 30", "1 x:1 15 20", "2 x:1 21 25"}, nil},
		{"stale read", []string{"0 x=1 10 20", "1 x=2 30 40", "0 x:1 50 60", "1 y: 50 60"}, []string{
			"history: x: the history is not linearizable: these 3 operations have no valid ordering, regardless of the others:\n" +
				"  client 0: {key:x write:1} → , from 10ms to 20ms\n  client 1: {key:x write:2} → , from 30ms to 40ms\n" +
				"  client 0: {key:x write:} → 1, from 50ms to 60ms\n"}},
		{"went backwards", []string{"0 x=1 10 100", "1 x:1 20 30", "2 x: 40 50"}, []string{"history: x: "}},
		{"unknown and seen", []string{"0 x=1 10 0", "1 x: 20 30", "1 x:1 40 50"}, nil},
		{"unknown and never seen", []string{"0 x=1 10 0", "1 x: 20 30", "1 x=2 40 50", "1 x:2 60 70"}, nil},
		{"seen before it was written", []string{"1 x:1 10 20", "0 x=1 30 0"}, []string{"client 1: {key:x write:} → 1"}},
		{"nothing answered", []string{"0 x=1 10 0"}, []string{"no operation got a response"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			j := &judge{TB: t}
			Linearizable(told(j, test.ops...), byKey, register)
			compare(t, j, test.want)
		})
	}
}

func compare(t *testing.T, j *judge, want []string) {
	t.Helper()
	got := j.failures.String()
	if got != "" && len(want) == 0 {
		t.Errorf("failed: %s", got)
	}
	for _, w := range want {
		if !strings.Contains(got, w) {
			t.Errorf("failure %q lacks %q", got, w)
		}
	}
}

// A store returns the same values to all clients, unless it is configured to lose writes.
type store struct {
	mu     sync.Mutex
	values map[string]string
	forget func() bool
}

func (s *store) do(in op) (string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if in.write == "" {
		return s.values[in.key], nil
	}
	if s.forget == nil || !s.forget() {
		s.values[in.key] = in.write
	}
	return "", nil
}

// TestClients runs clients against a correct store, and against a store that loses one write in a
// hundred.
func TestClients(t *testing.T) {
	run := func(j *judge, s *store) *History[op, string] {
		h := New[op, string](j)
		h.Clients(4, func(ctx context.Context, c *Client[op, string]) {
			in := op{key: fmt.Sprint(rand.IntN(20))}
			if c.N%2 == 0 {
				in.write = fmt.Sprint(c.ID, "/", c.N)
				c.Write(in, func() (string, error) { return s.do(in) })
				return
			}
			c.Read(in, func() (string, error) { return s.do(in) })
		})
		if err := h.Await(3000)(t.Context()); err != nil {
			t.Fatal(err)
		}
		Linearizable(h, byKey, register)
		return h
	}

	j := &judge{TB: t}
	h := run(j, &store{values: map[string]string{}})
	compare(t, j, nil)
	if n := len(h.Operations()); n < 3000 {
		t.Errorf("%d operations; want 3000 or more", n)
	}
	writes := 0
	j = &judge{TB: t}
	run(j, &store{values: map[string]string{}, forget: func() bool { writes++; return writes%100 == 0 }})
	compare(t, j, []string{"the history is not linearizable"})
}

// TestErrors checks how failed operations are recorded: a read is omitted, and a write is
// indeterminate.
func TestErrors(t *testing.T) {
	h := New[op, string](t)
	fail := func() (string, error) { return "?", errors.New("no answer") }
	over := make(chan struct{})
	h.Clients(1, func(ctx context.Context, c *Client[op, string]) {
		switch c.N {
		case 0:
			c.Read(op{key: "x"}, fail)
		case 1:
			c.Write(op{key: "x", write: "1"}, fail)
		case 2:
			c.Read(op{key: "x"}, func() (string, error) { return "1", nil })
		case 3:
			c.Write(op{key: "x", write: "2"}, func() (string, error) { return "", fmt.Errorf("refused: %w", ErrNotDone) })
		case 4:
			close(over)
		default:
			<-ctx.Done()
		}
	})
	<-over
	h.Stop()
	all := h.Operations()
	if len(all) != 2 || all[0].Known || !all[0].Write || all[0].Out != "" || !all[1].Known || all[1].Write {
		t.Errorf("recorded %+v", all)
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if err := h.Await(2)(ended); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "0 of 2 answers") || !strings.Contains(err.Error(), "ago: refused") {
		t.Errorf("Await: %v", err)
	}
}

func TestKept(t *testing.T) {
	ops := []string{"0 a=1 10 20", "1 b=1 10 20", "2 c=1 10 0", "0 d:1 30 40"}
	for _, test := range []struct {
		there string
		want  []string
	}{
		{"a b", nil},
		{"a", []string{"1 of 2 writes were acknowledged but lost:\n  client 1: {key:b write:1} → , from 10ms to 20ms\n"}},
	} {
		j := &judge{TB: t}
		h := told(j, ops...)
		there := func(in op) bool { return strings.Contains(test.there, in.key) }
		Kept(h, there)
		compare(t, j, []string{"call Stop before reading"})
		j.failures.Reset()
		h.Stop()
		Kept(h, there)
		compare(t, j, test.want)
	}
}

func TestInOrder(t *testing.T) {
	for _, test := range []struct {
		name string
		key  func(op) string
		ops  []string
		want []string
	}{
		{"forwards", nil, []string{"0 a:1 10 20", "1 a:2 15 40", "0 a:1 30 50", "1 a:2 60 70"}, nil},
		{"backwards", nil, []string{"0 a:2 10 20", "1 b:1 30 40"}, []string{"the version went backwards, from 2 to 1:\n  client 0: {key:a write:} → 2, from 10ms to 20ms\n  client 1: {key:b"}},
		{"apart", byKey, []string{"0 a:2 10 20", "1 b:1 30 40", "1 b:1 50 60"}, nil},
		{"apart and backwards", byKey, []string{"0 a:2 10 20", "1 b:1 30 40", "1 a:1 50 60"}, []string{"history: a: the version went backwards"}},
		{"nothing", nil, []string{"0 a=1 10 0"}, []string{"no operation got a response"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			j := &judge{TB: t}
			InOrder(told(j, test.ops...), test.key, func(out string) string { return out })
			compare(t, j, test.want)
		})
	}
}

// TestAgree runs Agree on nodes that report scripted states.
//
//dist:nodes=2
func TestAgree(t *testing.T) {
	nodes := dist.Require(t).Nodes()
	type state struct {
		at   int
		have string
	}
	for _, test := range []struct {
		name  string
		looks [][2]state // returned in order; the last one repeats
		want  []string
	}{
		{"agree", [][2]state{{{7, "x"}, {7, "x"}}}, nil},
		{"catches up", [][2]state{{{7, "x"}, {5, "y"}}, {{7, "x"}, {7, "x"}}}, nil},
		{"caught between two answers", [][2]state{{{7, "x"}, {7, "y"}}, {{8, "y"}, {8, "y"}}}, nil},
		{"differ", [][2]state{{{7, "x"}, {7, "y"}}}, []string{"nodes at the same position have different state:\n  node-1 at 7: x\n  node-2 at 7: y\n"}},
		{"behind", [][2]state{{{7, "x"}, {5, "x"}}}, []string{"nodes were not at the same position within 50ms:\n  node-1 at 7: x\n  node-2 at 5: x\n"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			inFakeTime(t, func(j *judge) {
				look := 0
				Agree(j, 50*time.Millisecond, nodes, func(_ context.Context, n *dist.Node) (int, string, error) {
					s := test.looks[min(look/2, len(test.looks)-1)][n.Index()]
					look++
					return s.at, s.have, nil
				})
			}, test.want...)
		})
	}

	inFakeTime(t, func(j *judge) {
		Agree(j, 20*time.Millisecond, nodes, func(context.Context, *dist.Node) (int, int, error) { return 0, 0, errors.New("no answer") })
	}, "nodes could not be compared within 20ms:\n  node-1: no answer")
}

// random is a history of n operations of 8 clients on keys, with one in a hundred unanswered.
func random(t testing.TB, n, keys int) *History[op, string] {
	h, values, r := New[op, string](t), make([]string, keys), rand.New(rand.NewPCG(1, 2))
	for i := range n {
		k := r.IntN(keys)
		// The operation takes effect in the middle of its interval, which overlaps other operations.
		o := Operation[op, string]{Client: i % 8, In: op{key: fmt.Sprint(k)}, Known: true, Call: time.Duration(8*i - r.IntN(60)), Return: time.Duration(8*i + 1 + r.IntN(60))}
		if r.IntN(2) == 0 {
			o.In.write, o.Write, o.Known = fmt.Sprint(i), true, r.IntN(50) != 0
			if o.Known || r.IntN(2) == 0 {
				values[k] = o.In.write
			}
		} else {
			o.Out = values[k]
		}
		h.add(o)
	}
	return h
}

// TestLarge checks 100,000 operations on 1,000 keys, which takes well under a second.
func TestLarge(t *testing.T) {
	j := &judge{TB: t}
	h := random(j, 100_000, 1000)
	start := time.Now()
	Linearizable(h, byKey, register)
	t.Logf("%v: %s", time.Since(start), &j.logs)
	compare(t, j, nil)
}

// TestLimits checks that a check stops at its time or memory limit, and names that limit.
func TestLimits(t *testing.T) {
	// All writes overlap, and then a read returns a value that was never written.
	ops := []string{"9 x:none 1000 1010"}
	for i := range 40 {
		ops = append(ops, fmt.Sprintf("%d x=%d 10 100", i, i))
	}
	for _, test := range []struct {
		limits limits
		want   string
	}{
		{limits{time: 100 * time.Millisecond, memory: 1 << 34}, "not checked: a linearization of 41 operations was neither found nor ruled out within 100ms"},
		{limits{time: time.Minute, memory: 8 << 20}, "not checked: a linearization of 41 operations was neither found nor ruled out with "},
	} {
		j := &judge{TB: t}
		linearizable(told(j, ops...), byKey, register, test.limits)
		compare(t, j, []string{test.want})
	}
}

// TestUnseen checks a thousand indeterminate writes, at most one of which is ever read. Each write
// would double the search space.
func TestUnseen(t *testing.T) {
	for _, test := range []struct {
		last string
		want []string
	}{
		{"1 x:500 2500 2600", nil},
		{"1 x:other 2500 2600", []string{"no ordering of the other operations explains this result:\n  client 1: {key:x write:} → other"}},
	} {
		ops := []string{"0 x=0 1 2"}
		for i := range 1000 {
			ops = append(ops, fmt.Sprintf("%d x=%d %d 0", i%5, i+1, 10+2*i))
			if i%10 == 0 {
				ops = append(ops, fmt.Sprintf("9 x:0 %d %d", 11+2*i, 12+2*i))
			}
		}
		j := &judge{TB: t}
		linearizable(told(j, append(ops, test.last)...), byKey, register, limits{time: time.Minute, memory: 32 << 20})
		compare(t, j, test.want)
	}
}
