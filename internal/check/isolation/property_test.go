package isolation_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/checktest"
	"github.com/distkit/dist/internal/check/isolation"
	"github.com/distkit/dist/internal/check/oplog"
)

// checked is Check as a model, with every cycle verified.
func checked(t *testing.T, l *oplog.Log, model string) check.Conclusion {
	t.Helper()
	l.Model = model
	c := isolation.Check(t.Context(), l)
	for _, a := range c.Anomalies {
		if err := verify(l, a); err != nil {
			t.Fatalf("as %s: %v in %+v\n%s", model, err, a, describe(l, a.Ops))
		}
	}
	return c
}

// describe shows the given transactions, or all.
func describe(l *oplog.Log, ops []int) string {
	var b strings.Builder
	for i := range l.Ops {
		if o := &l.Ops[i]; ops == nil || slices.Contains(ops, i) {
			fmt.Fprintf(&b, "%d: %v..%v %v %s\n", i, o.Call, o.Return, o.Outcome, l.Describe(o))
		}
	}
	return b.String()
}

// verify does what a reader would: it checks each sentence of a cycle against the history, and the anomaly's name against the
// sentences.
func verify(l *oplog.Log, a oplog.Anomaly) error {
	if a.Count < 1 || a.Summary == "" || len(a.Ops) == 0 {
		return fmt.Errorf("an incomplete anomaly")
	}
	if a.Name[0] != 'G' && a.Name != "lost update" || a.Name == "G1a" || a.Name == "G1b" {
		return nil
	}
	if len(a.Ops) < 2 || len(a.Why) != len(a.Ops) || len(slices.Compact(slices.Sorted(slices.Values(a.Ops)))) != len(a.Ops) {
		return fmt.Errorf("not a simple cycle")
	}
	appends := func(o oplog.Op, key, element string) bool {
		return o.Outcome != oplog.Failed && slices.ContainsFunc(o.Steps, func(s oplog.Step) bool {
			return s.Func == oplog.Append && l.Show(s.Key) == key && l.Show(s.Value) == element
		})
	}
	reads := func(ops []oplog.Op, key string, ok func(list []string) bool) bool {
		for _, o := range ops {
			for _, s := range o.Steps {
				if o.Outcome == oplog.OK && s.Func == oplog.ReadList && l.Show(s.Key) == key {
					var list []string
					for _, v := range s.List {
						list = append(list, l.Show(v))
					}
					if ok(list) {
						return true
					}
				}
			}
		}
		return false
	}
	edges := ""
	for i, why := range a.Why {
		from, to := l.Ops[a.Ops[i]], l.Ops[a.Ops[(i+1)%len(a.Ops)]]
		var key, x, y string
		says := func(format string, args ...any) bool {
			_, err := fmt.Sscanf(strings.ReplaceAll(why, ",", ""), format, args...)
			return err == nil
		}
		holds := false
		switch {
		case says("it read key %s without %s which the next one appended (rw)", &key, &x):
			holds = appends(to, key, x) && reads([]oplog.Op{from}, key, func(list []string) bool { return !slices.Contains(list, x) })
		case says("it appended %s to key %s which the next one read (wr)", &x, &key):
			holds = appends(from, key, x) && reads([]oplog.Op{to}, key, func(list []string) bool { return slices.Contains(list, x) })
		case says("it appended %s to key %s and a read has the next one's %s after that (ww)", &x, &key, &y):
			holds = appends(from, key, x) && appends(to, key, y) &&
				reads(l.Ops, key, func(list []string) bool { return slices.Contains(list[:max(0, slices.Index(list, y))], x) })
		case says("it appended %s to key %s and a read has that but not yet the next one's %s (ww)", &x, &key, &y):
			holds = appends(from, key, x) && appends(to, key, y) &&
				reads(l.Ops, key, func(list []string) bool { return slices.Contains(list, x) && !slices.Contains(list, y) })
		case strings.HasSuffix(why, "before the next one began (realtime)"):
			holds = from.Outcome == oplog.OK && from.Return < to.Call
		}
		if !holds || len(why) > 100 {
			return fmt.Errorf("%q is false or too long", why)
		}
		edges += why[strings.LastIndex(why, "("):]
	}
	name := "G0"
	switch n := strings.Count(edges, "(rw)"); {
	case strings.Contains(edges+edges, "(rw)(rw)"):
		name = "G2-item"
	case n > 1:
		name = "G-nonadjacent"
	case n == 1:
		name = "G-single"
	case strings.Contains(edges, "(wr)"):
		name = "G1c"
	}
	if strings.Contains(edges, "(realtime)") {
		name += "-realtime"
	}
	if name != a.Name && a.Name != "lost update" {
		return fmt.Errorf("the cycle is %s", name)
	}
	return nil
}

func TestSimulatedStores(t *testing.T) {
	for level, model := range isolation.Models {
		for seed := range 12 {
			store := checktest.Store{Model: model, Clients: 2 + seed, Keys: 2 + seed, Seed: uint64(seed)}
			l := store.History(1000)
			rand.New(rand.NewPCG(store.Seed, 1)).Shuffle(len(l.Ops)*(seed%2), reflect.Swapper(l.Ops))
			for i, as := range isolation.Models {
				want := check.Valid
				if i > level && (model != rr || as != ser) { // only predicates tell these two apart
					want = check.Invalid
				}
				c := checked(t, l, as)
				// Two or three clients may be lucky.
				if c.Verdict != want && (want == check.Valid || store.Clients > 3) {
					t.Errorf("%+v as %s: %+v, want %v", store, as, c, want)
				}
				if again := isolation.Check(t.Context(), l); !reflect.DeepEqual(c, again) {
					t.Errorf("%+v as %s: %+v, and then %+v", store, as, c, again)
				}
			}
		}
	}
}

// TestPlanted hides each anomaly in a valid history, and in one that is full of milder anomalies.
func TestPlanted(t *testing.T) {
	for seed, tt := range anomalies {
		level := slices.Index(isolation.Models, tt.model)
		if level < 0 {
			continue
		}
		for _, store := range []string{strict, ser, si, rc} {
			if slices.Index(isolation.Models, store) < level {
				continue
			}
			planted := parse(tt.history)
			l := checktest.Store{Model: store, Clients: 5, Keys: 5, Seed: uint64(seed)}.History(300)
			l.Symbols, l.Ops = planted.Symbols, append(l.Ops, planted.Ops...)
			rand.New(rand.NewPCG(uint64(seed), 1)).Shuffle(len(l.Ops), reflect.Swapper(l.Ops))
			if got := strings.Join(names(checked(t, l, tt.model)), ", "); got != tt.names {
				t.Errorf("%s in a %s store: got %q, want %q", tt.history, store, got, tt.names)
			}
			if got, want := names(checked(t, l, strict)), strings.Split(tt.names, ", ")[0]; !slices.Contains(got, want) {
				t.Errorf("%s in a %s store, as %s: got %q, want %q among them", tt.history, store, strict, got, want)
			}
		}
	}
}

// TestLongCycle has a single cycle, which is longer than any bounded search would look.
func TestLongCycle(t *testing.T) {
	const n = 50_000
	l := &oplog.Log{Model: si}
	for i := range oplog.Value(n) {
		read := oplog.Step{Func: oplog.ReadList, Key: i, List: []oplog.Value{1}}
		write := oplog.Step{Func: oplog.Append, Key: (i + 1) % n, Value: 1}
		if i%2 == 1 { // it precedes the next one by an rw edge instead
			l.Ops = append(l.Ops, oplog.Op{Outcome: oplog.OK, Steps: []oplog.Step{read, {Func: oplog.ReadList, Key: write.Key}}})
		} else {
			l.Ops = append(l.Ops, oplog.Op{Outcome: oplog.OK, Steps: []oplog.Step{{Func: oplog.Append, Key: i, Value: 1}, write}})
		}
	}
	if c := isolation.Check(t.Context(), l); !slices.Equal(names(c), []string{"G-nonadjacent"}) || len(c.Anomalies[0].Ops) != n {
		t.Errorf("got %v %v", c.Verdict, names(c))
	}
}

// expiring is a context that ends once it was asked a number of times.
type expiring struct {
	context.Context
	left int
}

func (e *expiring) Err() error {
	if e.left--; e.left < 0 {
		return context.DeadlineExceeded
	}
	return nil
}

func TestInterrupted(t *testing.T) {
	l := checktest.Store{Model: ru, Clients: 5, Keys: 5}.History(1000)
	whole := checked(t, l, strict)
	for n := 0; ; n++ {
		ctx := &expiring{context.Background(), n}
		c := isolation.Check(ctx, l)
		if ctx.left >= 0 {
			if n < 10 || !reflect.DeepEqual(c, whole) {
				t.Errorf("after %d looks at the context: %+v", n, c)
			}
			return
		}
		if c.Verdict != check.Unknown || !strings.Contains(c.Reason, "deadline exceeded") {
			t.Fatalf("interrupted at look %d: %+v", n, c)
		}
	}
}

// tiny returns a few transactions whose reads are mostly prefixes of one order for each key, so
// that the cycles decide.
func tiny(r *rand.Rand) *oplog.Log {
	l := &oplog.Log{Ops: make([]oplog.Op, 2+r.IntN(4))}
	var orders [3][]oplog.Value
	for i := range l.Ops {
		o := &l.Ops[i]
		o.Outcome = []oplog.Outcome{oplog.Failed, oplog.Indeterminate, oplog.Indeterminate, oplog.OK}[min(3, r.IntN(16))]
		o.Call = time.Duration(r.IntN(6))
		o.Return = o.Call + time.Duration(r.IntN(6))
		for range 1 + r.IntN(3) {
			s := oplog.Step{Func: oplog.ReadList, Key: oplog.Value(r.IntN(len(orders)))}
			if r.IntN(2) == 0 {
				s.Func, s.Value = oplog.Append, oplog.Value(10*i+len(o.Steps))
				if o.Outcome != oplog.Failed || r.IntN(4) == 0 {
					orders[s.Key] = append(orders[s.Key], s.Value)
				}
			}
			o.Steps = append(o.Steps, s)
		}
	}
	for _, order := range orders {
		if r.IntN(3) == 0 {
			r.Shuffle(len(order), reflect.Swapper(order))
		}
	}
	for _, o := range l.Ops {
		for j, s := range o.Steps {
			if s.Func == oplog.ReadList {
				list := slices.Clone(orders[s.Key][:r.IntN(len(orders[s.Key])+1)])
				if len(list) > 0 && r.IntN(30) == 0 {
					list[r.IntN(len(list))] = orders[s.Key][r.IntN(len(orders[s.Key]))]
				}
				o.Steps[j].List = list
			}
		}
	}
	return l
}

// explainable tries every order of the transactions that are not done yet, with and without the indeterminate ones. states has
// the lists after each transaction so far. Under snapshot isolation, a transaction may run on any of those states, provided
// that the keys that it appends to have not changed since.
func explainable(l *oplog.Log, model string, done uint, states [][3][]oplog.Value) bool {
	waits := func(before time.Duration) bool {
		for i, o := range l.Ops {
			if done&(1<<i) == 0 && o.Outcome == oplog.OK && o.Return < before {
				return true
			}
		}
		return false
	}
	if !waits(time.Hour) {
		return true
	}
	for i, o := range l.Ops {
		if done&(1<<i) != 0 || o.Outcome == oplog.Failed || model == strict && waits(o.Call) {
			continue
		}
		for j, view := range states {
			next, ok := states[len(states)-1], model == si || j == len(states)-1
			for _, s := range o.Steps {
				if s.Func == oplog.Append {
					ok = ok && len(view[s.Key]) == len(next[s.Key])
					view[s.Key] = append(slices.Clip(view[s.Key]), s.Value)
					next[s.Key] = view[s.Key]
				} else if o.Outcome == oplog.OK {
					ok = ok && slices.Equal(s.List, view[s.Key])
				}
			}
			if ok && explainable(l, model, done|1<<i, append(states, next)) {
				return true
			}
		}
	}
	return false
}

// unordered reports whether two transactions appended to one key, and no read saw either append.
func unordered(l *oplog.Log) bool {
	seen, unseenBy := map[oplog.Value]bool{}, map[oplog.Value]int{}
	for _, o := range l.Ops {
		for _, s := range o.Steps {
			for _, e := range s.List {
				seen[e] = seen[e] || o.Outcome == oplog.OK
			}
		}
	}
	for i, o := range l.Ops {
		for _, s := range o.Steps {
			if s.Func == oplog.Append && o.Outcome != oplog.Failed && !seen[s.Value] {
				if other, ok := unseenBy[s.Key]; ok && other != i {
					return true
				}
				unseenBy[s.Key] = i
			}
		}
	}
	return false
}

var histories = flag.Int("histories", 4000, "how many histories TestAgainstBruteForce checks")

func TestAgainstBruteForce(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	met := map[string]bool{}
	for range *histories {
		l, accused := tiny(r), false
		for _, model := range []string{ru, rc, si, ser, strict} {
			c := checked(t, l, model)
			if accused && c.Verdict != check.Invalid {
				t.Fatalf("as %s: %+v, but invalid as a weaker model\n%s", model, c, describe(l, nil))
			}
			if accused = c.Verdict == check.Invalid; model == ru || model == rc {
				continue
			}
			ok := explainable(l, model, 0, make([][3][]oplog.Value, 1))
			if ok == accused && (ok || model != si || !unordered(l)) {
				t.Fatalf("as %s: %+v, but some order explains it: %v\n%s", model, c, ok, describe(l, nil))
			}
			for _, name := range append(names(c), c.Verdict.String()) {
				met[name] = true
			}
		}
	}
	for _, name := range strings.Fields("valid G0 G1a G1b G1c G-single G2-item G0-realtime G1c-realtime G-single-realtime G2-item-realtime") {
		if !met[name] {
			t.Errorf("no history was %s", name)
		}
	}
}
