package check

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

var histories = flag.Int("histories", 5000, "how many random histories to compare with brute force")

type input struct{ kind, value, old string }

type op = Op[input, string]

var store = Model[string, input, string]{Step: func(s string, in input) (string, string) {
	switch in.kind {
	case "put":
		return in.value, ""
	case "swap":
		return in.value, s
	case "append":
		return s + in.value, ""
	case "cas":
		if s == in.old {
			return in.value, "ok"
		}
		return s, "no"
	}
	return s, s
}}

// simulate returns a legal history in order of call. One in every lossy writes is unanswered: it takes effect at once, later or
// never. Values are unique if values is 0.
func simulate(r *rand.Rand, n, values, lossy int, kinds ...string) (ops []op) {
	state, delayed := "", []input(nil)
	for i := range n {
		if len(delayed) > 0 && r.IntN(3) == 0 {
			j := r.IntN(len(delayed))
			state, _ = store.Step(state, delayed[j])
			delayed = slices.Delete(delayed, j, j+1)
		}
		o := op{Client: i, In: input{kind: kinds[r.IntN(len(kinds))]}, Call: time.Duration(3*i - r.IntN(6)), Return: time.Duration(3*i + r.IntN(6))}
		if o.Write = o.In.kind != "get"; o.Write {
			o.In.value = fmt.Sprint(i, ",")
			if values > 0 {
				o.In.value = fmt.Sprint(r.IntN(values))
			}
		}
		if o.In.kind == "cas" {
			o.In.old = []string{state, "0", "1"}[r.IntN(3)]
		}
		o.Known = !o.Write || r.IntN(lossy) > 0
		switch fate := r.IntN(3); {
		case o.Known:
			state, o.Out = store.Step(state, o.In)
		case fate == 0:
			state, _ = store.Step(state, o.In)
		case fate == 1:
			delayed = append(delayed, o.In)
		}
		ops = append(ops, o)
	}
	slices.SortStableFunc(ops, func(a, b op) int { return cmp.Compare(a.Call, b.Call) })
	return ops
}

// bruteForce tries every order, straight from the definition. done has a bit for each placed operation.
func bruteForce(ops []op, state string, done uint) bool {
	first := time.Duration(1 << 62) // the earliest answer that is left
	for i, o := range ops {
		if o.Known && done&(1<<i) == 0 {
			first = min(first, o.Return)
		}
	}
	if first == 1<<62 {
		return true
	}
	for i, o := range ops {
		if done&(1<<i) == 0 && o.Call <= first {
			if next, out := store.Step(state, o.In); (!o.Known || out == o.Out) && bruteForce(ops, next, done|1<<i) {
				return true
			}
		}
	}
	return false
}

// proves reports whether ops are illegal even if only the operations in witness had been answered.
func proves(ops, witness []op) bool {
	var weak []op
	for _, o := range ops {
		if o.Known = slices.Contains(witness, o); o.Known || o.Write {
			weak = append(weak, o)
		}
	}
	return !bruteForce(weak, "", 0)
}

func TestAgainstBruteForce(t *testing.T) {
	mixes := [][]string{{"get", "put"}, {"get", "append"}, {"get", "put", "cas"}, {"get", "get", "put", "swap", "cas", "append"}}
	illegal, gaveUp, traps := 0, 0, 0
	for seed := range *histories {
		r := rand.New(rand.NewPCG(uint64(seed), 0))
		ops := simulate(r, 3+r.IntN(6), r.IntN(4), 2+r.IntN(2), mixes[seed%len(mixes)]...)
		for range r.IntN(4) {
			if o, other := &ops[r.IntN(len(ops))], ops[r.IntN(len(ops))]; o.In.kind == "cas" {
				o.Out = []string{"ok", "no"}[r.IntN(2)]
			} else if o.In.kind == "get" || o.In.kind == "swap" {
				o.Out = cmp.Or(other.Out, other.In.value)
			}
		}
		want := Valid
		if !bruteForce(ops, "", 0) {
			want = Invalid
			illegal++
		}
		if got := store.search(t.Context(), ops, unlimited, 1<<30); got != want {
			t.Fatalf("seed %d: the full search says %v, want %v: %+v", seed, got, want, ops)
		}
		for _, memory := range []int{1 << 30, r.IntN(5000)} {
			got, starved := Linearizable(t.Context(), History[input, string]{Ops: ops}, store, memory), memory < 1<<30
			switch {
			case got.Verdict == want, want == Valid && strings.Contains(got.Reason, "nothing to check"):
			case starved && strings.Contains(got.Reason, "of memory"):
				gaveUp++
				if want == Valid && store.search(t.Context(), store.withoutUnseen(t.Context(), ops), unlimited, memory) == Invalid {
					traps++
				}
			default:
				t.Fatalf("seed %d, %d bytes: %+v, want %v: %+v", seed, memory, got, want, ops)
			}
			for _, w := range got.Witnesses {
				if !proves(ops, w.Ops) || !starved && !w.Minimal && len(ops) < 8 {
					t.Fatalf("seed %d, %d bytes: bad witness %+v of %+v", seed, memory, w, ops)
				}
				for i := range w.Ops {
					if w.Minimal && proves(ops, slices.Delete(slices.Clone(w.Ops), i, i+1)) {
						t.Fatalf("seed %d, %d bytes: witness %+v does not need operation %d", seed, memory, w, i)
					}
				}
			}
		}
	}
	t.Logf("%d histories, %d illegal; without memory %d undecided, of which %d are legal and fail the pruned search", *histories, illegal, gaveUp, traps)
	if illegal < *histories/10 || illegal > *histories*9/10 || traps == 0 {
		t.Error("the histories do not cover all cases")
	}
}

// TestLongHistories passes legal histories of one key, then adds a stale read to each.
func TestLongHistories(t *testing.T) {
	for _, test := range []struct {
		kinds    string
		n, lossy int
	}{{"get put", 1000, 20}, {"get swap", 300, 10}, {"get put cas", 200, 10}} {
		t.Run(test.kinds, func(t *testing.T) {
			ops := simulate(rand.New(rand.NewPCG(1, 2)), test.n, 0, test.lossy, strings.Fields(test.kinds)...)
			if r := Linearizable(t.Context(), History[input, string]{Ops: ops}, store, 1<<30); r.Verdict != Valid {
				t.Fatalf("legal history: %+v", r)
			}
			old := ops[slices.IndexFunc(ops, func(o op) bool { return o.Known && o.Write && o.Out != "no" && o.Client > test.n/2 })]
			stale := op{In: input{kind: "get"}, Out: old.In.value, Known: true, Call: old.Return + 100, Return: old.Return + 101}
			// On fake time, so that a busy machine does not use up shrinkTime.
			synctest.Test(t, func(t *testing.T) {
				r := Linearizable(t.Context(), History[input, string]{Ops: append(ops, stale)}, store, 1<<30)
				if r.Verdict != Invalid {
					t.Fatalf("stale read: %+v", r)
				}
				if w := r.Witnesses[0]; !w.Minimal || len(w.Ops) > 3 || !slices.Contains(w.Ops, stale) {
					t.Errorf("witness %+v, want the stale read and two operations at most", w)
				}
			})
		})
	}
}

// appends is a history of unanswered appends between "<" and ">", and a final read.
func appends(letters, read string) (h History[input, string]) {
	for i, letter := range "<" + letters + ">" {
		at := time.Duration(i)
		h.Ops = append(h.Ops, op{In: input{kind: "append", value: string(letter)}, Write: true, Known: letter < 'a', Call: at, Return: at})
	}
	h.Ops = append(h.Ops, op{In: input{kind: "get"}, Out: read, Known: true, Call: 1000, Return: 1000})
	return h
}

func TestUnansweredAppends(t *testing.T) {
	const letters = "abcdefghijklmn"
	for _, test := range []struct {
		letters, read string
		want          Verdict
	}{
		{letters, "<>", Valid}, {letters, "<n>", Valid}, {letters, "<nc>f", Valid}, {letters, "<" + letters + ">", Valid},
		{letters, "<nmlkjihgfedcba>", Unknown}, // legal, but out of reach
		{strings.Repeat("a", 30), "<b>", Invalid},
	} {
		if r := Linearizable(t.Context(), appends(test.letters, test.read), store, 8<<20); r.Verdict != test.want {
			t.Errorf("read %s: %+v, want %v", test.read, r, test.want)
		}
	}
}

func TestMemoryDoesNotDependOnProcessors(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, procs := range []int{1, 64} {
		runtime.GOMAXPROCS(procs)
		for memory, want := range map[int]Verdict{1 << 20: Unknown, 8 << 20: Valid} {
			if r := Linearizable(t.Context(), appends("abcdefghijklmn", "<nc>f"), store, memory); r.Verdict != want {
				t.Errorf("%d processors, %d bytes: %+v, want %v", procs, memory, r, want)
			}
		}
	}
}

func TestHardKeyHidesNoViolation(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	h, m := appends("abcdefghijklmn", "?"), store
	h.Ops = append(h.Ops, op{In: input{kind: "get", old: "z"}, Out: "never written", Known: true})
	m.Key = func(in input) string { return in.old }
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if r := Linearizable(ctx, h, m, 1<<30); r.Verdict != Invalid || r.Witnesses[0].Key != "z" {
		t.Errorf("%+v, want key z to be invalid", r)
	}
}

// A partial model has to give the verdict of a total one, unless that depends on a step at which it panics.
func TestPartialModel(t *testing.T) {
	isUndefined := func(s string, in input) bool { return s == "" && in.kind == "swap" }
	partial := Model[string, input, string]{Step: func(s string, in input) (string, string) {
		if isUndefined(s, in) {
			panic("nothing to swap")
		}
		return store.Step(s, in)
	}}
	refusing := Model[string, input, string]{Step: func(s string, in input) (string, string) {
		if isUndefined(s, in) {
			return s, "refused"
		}
		return store.Step(s, in)
	}}
	seen := make(map[Verdict]bool)
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		ops := simulate(r, 7, 3, 3, "put", "swap", "get")
		if r.IntN(2) == 0 {
			ops[r.IntN(len(ops))].Out = "1"
		}
		got := Linearizable(t.Context(), History[input, string]{Ops: ops}, partial, 1<<20)
		hasOrder := got.Verdict != Invalid && got.Undefined == nil
		if want := refusing.search(t.Context(), ops, unlimited, 1<<20); hasOrder != (want == Valid) {
			t.Fatalf("got %+v, want %v, for %v", got, want, ops)
		}
		if got.Verdict == Invalid && store.search(t.Context(), ops, unlimited, 1<<20) != Invalid {
			t.Fatalf("a panic counts as a violation in %v", ops)
		}
		seen[got.Verdict] = true
	}
	if len(seen) != 3 {
		t.Errorf("the only verdicts were %v", seen)
	}
}
