package workload

import (
	"context"
	"math/rand/v2"
	"reflect"
	"strconv"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
)

// A RegisterClient is the adapter through which the workload calls your key-value store. It may also implement this method:
//
//	// CompareAndSwap sets key to new if its value is old, which is never "".
//	CompareAndSwap(ctx context.Context, key, old, new string) (swapped bool, err error)
type RegisterClient interface {
	// Get returns the value of a key, or "" if it is absent.
	Get(ctx context.Context, key string) (string, error)
	// Put sets a key to a value.
	Put(ctx context.Context, key, value string) error
}

type swapper interface {
	CompareAndSwap(ctx context.Context, key, old, new string) (swapped bool, err error)
}

// Register starts clients that read and write keys. [Workload.Check] requires the history to be
// linearizable. Keys look like "w5f3a09c1-17", with a prefix unique to the workload; values are
// decimal numbers, unless there is [ValueSizes].
//
// Like the other workloads, it returns once the first write is acknowledged, or after one
// [Timeout].
func Register(t testing.TB, c *dist.Cluster, dial func(*dist.Node) (RegisterClient, error), opts ...Option) *Workload {
	t.Helper()
	w := clients.Workload{Name: "register", Optional: []reflect.Type{reflect.TypeFor[swapper]()}}
	return start(t, c, w, dial, opts, func(o clients.Options) clients.Generator {
		return &registers{keys: newKeys(max(2, o.Clients/3)), sizes: sizesOf(o)}
	})
}

// The search for a linearization is exponential in the operations that overlap on a key, and an unanswered write
// overlaps all later ones. These per-key limits keep the search cheap.
const (
	maxWrites     = 12
	maxUnanswered = 3
	maxBusy       = 6
	maxReads      = 200
)

// Fast readers would use up a key's reads before it has been written much. So each write allows readsPerWrite
// reads, and further reads are readSpacing apart.
const (
	readsPerWrite = 6
	readSpacing   = 2 * time.Millisecond
)

type registers struct {
	keys
	sizes    sizes
	value    oplog.Value // the last value written
	latest   *key        // the key of the last acknowledged write
	nextRead time.Time   // the earliest time for the next rate-limited read
}

func (g *registers) Next(turn clients.Turn) []oplog.Step {
	r, want := turn.Rand, turn.Want
	slot := r.IntN(len(g.active))
	if want == clients.OnlyRead || want == clients.MustRead || want == clients.Anything && r.IntN(3) == 0 {
		if steps := g.read(r, slot, want); steps != nil || want != clients.Anything {
			return steps
		}
	}
	k := g.pick(slot, func(k *key) bool {
		return k.writes >= maxWrites || k.unanswered >= maxUnanswered || k.busy >= maxBusy || k.reads >= maxReads
	})
	g.value++
	if _, ok := turn.Adapter.(swapper); !ok || want == clients.MustWrite || k.last == oplog.Nil || r.IntN(2) == 0 {
		return []oplog.Step{k.step(oplog.Write, g.value)}
	}
	s := k.step(oplog.CAS, g.value)
	s.Old = k.last
	return []oplog.Step{s}
}

func (g *registers) read(r *rand.Rand, slot int, want clients.Intent) []oplog.Step {
	spent := func(k *key) bool { return k.reads >= maxReads || k.busy >= maxBusy }
	var k *key
	switch r.IntN(3) {
	case 0:
		k = g.latest
	case 1:
		k = g.revisit(r)
	}
	if k == nil || spent(k) {
		k = g.pick(slot, spent)
	}
	if now := time.Now(); k.reads >= readsPerWrite*(k.writes-k.unanswered) && want != clients.MustRead {
		if now.Before(g.nextRead) {
			return nil
		}
		g.nextRead = now.Add(readSpacing)
	}
	return []oplog.Step{k.step(oplog.Read, oplog.Nil)}
}

func (g *registers) Perform(ctx context.Context, adapter any, steps []oplog.Step) (clients.Result, error) {
	c, s := adapter.(RegisterClient), steps[0]
	key := g.name(s.Key)
	switch s.Func {
	case oplog.Read:
		got, err := c.Get(ctx, key)
		got = g.sizes.unpad("", got)
		return func(op *oplog.Op, symbols *oplog.Symbols) clients.Sequel {
			op.Steps[0].Value = symbols.Value(got)
			return nil
		}, err
	case oplog.CAS:
		swapped, err := c.(swapper).CompareAndSwap(ctx, key, g.text(s.Old), g.text(s.Value))
		return func(op *oplog.Op, _ *oplog.Symbols) clients.Sequel {
			if !swapped {
				op.Steps[0].Func = oplog.CASMiss
			}
			return nil
		}, err
	}
	return nil, c.Put(ctx, key, g.text(s.Value))
}

func (g *registers) text(v oplog.Value) string { return g.sizes.pad(v, strconv.Itoa(int(v))) }

func (g *registers) Done(l *oplog.Log, op *oplog.Op) {
	g.keys.Done(l, op)
	s := op.Steps[0]
	if op.Outcome != oplog.OK || s.Func == oplog.CASMiss {
		return
	}
	k := g.all[s.Key]
	if s.Value > 0 { // neither absent nor a string that no client wrote
		k.last = s.Value
	}
	if s.Writes() {
		g.latest = k
	}
}

func (g *registers) Final(clients.Turn) []oplog.Step { return g.readNext(oplog.Read) }
