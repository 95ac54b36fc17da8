package workload

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/check/clients"
	"github.com/distkit/dist/internal/check/oplog"
)

// An AppendClient is the adapter through which the workload calls your transactional database.
type AppendClient interface {
	// Transact runs ops in order in one transaction, stores the result of each read in its List,
	// and commits. The error should wrap history.ErrNotDone if the transaction was definitely
	// rolled back, as after a serialization failure.
	Transact(ctx context.Context, ops []Op) error
}

// An Op is one step of a transaction: it reads the list of integers at a key, or appends to it. A key
// that is absent has an empty list.
type Op struct {
	Key   string
	Read  bool  // if false, the step appends
	Value int   // the value to append: positive, and unique in the workload
	List  []int // the result of a read, oldest first; set by the adapter
}

// An Isolation is a transaction isolation level. docs/reference/isolation.md lists the anomalies
// that each level forbids.
//
// Some anomalies are cycles of dependencies between transactions. An edge is ww if the second transaction has
// appended after the first, wr if it has read the first one's append, and rw if it has appended what the first one's
// read lacks. The anomalies are:
//
//   - G0 (write cycle): a cycle of ww edges only.
//   - G1a (aborted read): a read saw an element from a failed transaction.
//   - G1b (intermediate read): a read saw another transaction's append to a key, but not its later one.
//   - G1c (circular information flow): a cycle of ww and wr edges.
//   - G-single (read skew): a cycle with exactly one rw edge.
//   - G-nonadjacent: a cycle with several rw edges, no two of them adjacent. Long fork is an example.
//   - G2-item (write skew): a cycle with two adjacent rw edges.
//   - G0-realtime to G2-item-realtime: the same cycles with a realtime edge. A stale read is G-single-realtime.
//   - lost update: two transactions read the same version of a list, and both appended to it.
//   - dirty update: a committed element follows an element from a failed transaction.
//   - internal: a read missed its own transaction's append. At SnapshotIsolation and above, this also covers a list
//     that others changed during the transaction.
//   - future read: a read saw an element that its own transaction appended later.
//   - lost append: the final read is missing an element that was committed before it.
//   - incompatible order: of two reads of a key, neither is a prefix of the other.
//   - reordered appends: a read saw a transaction's second append to a key without the first one before it.
//   - duplicate elements: a read saw the same element twice. Check whether your adapter retries writes.
//   - unwritten element: a read saw an element that had not been appended to that key.
type Isolation string

// The isolation levels. RepeatableRead follows Adya (1999); PostgreSQL's level of that name is
// SnapshotIsolation.
const (
	ReadUncommitted    Isolation = "read-uncommitted"
	ReadCommitted      Isolation = "read-committed"
	RepeatableRead     Isolation = "repeatable-read"
	SnapshotIsolation  Isolation = "snapshot-isolation"
	Serializable       Isolation = "serializable"
	StrictSerializable Isolation = "strict-serializable"
)

// Append starts clients whose transactions read and append to a few lists (Kingsbury and Alvaro,
// Elle, 2020). [Workload.Check] fails on anomalies that level forbids, and on committed appends
// still missing from the final read after five times [Timeout]. Keys are as for [Register]. A
// transaction has at most 4 steps, and a list at most 32 elements.
func Append(t testing.TB, c *dist.Cluster, level Isolation, dial func(*dist.Node) (AppendClient, error), opts ...Option) *Workload {
	t.Helper()
	w := clients.Workload{Name: "append", Model: string(level)}
	return start(t, c, w, dial, opts, func(o clients.Options) clients.Generator { return newLists(max(4, o.Clients/2)) })
}

const maxSteps = 4

type lists struct {
	keys
	value oplog.Value                   // the last value appended
	acked map[oplog.Value][]oplog.Value // acknowledged appends, by key

	// The final read of a key is repeated while it lacks acknowledged appends, because a read may be
	// stale.
	short    map[oplog.Value]int // by key: the log index of the last such incomplete read
	notUntil time.Time           // the earliest time for the next repetition
}

func newLists(active int) *lists {
	return &lists{keys: newKeys(active), acked: make(map[oplog.Value][]oplog.Value), short: make(map[oplog.Value]int)}
}

// full reports whether a list should be retired, which happens at 4, 8, 16 or 32 elements. Short
// lists cause races to insert a row, and long lists cause races to update it.
func full(k *key) bool { return k.writes >= 4<<(k.number%4) }

func (g *lists) Next(turn clients.Turn) []oplog.Step {
	r, want := turn.Rand, turn.Want
	steps := make([]oplog.Step, 1+r.IntN(maxSteps))
	reads := want == clients.OnlyRead || want == clients.MustRead
	for i := range steps {
		// Low slots are chosen more often, for contention.
		k := g.pick(min(r.IntN(len(g.active)), r.IntN(len(g.active)+1)), full)
		if reads && r.IntN(3) == 0 && len(g.written) > 0 {
			k = g.revisit(r)
		}
		if reads || r.IntN(2) == 0 && (want != clients.MustWrite || i > 0) {
			steps[i] = k.step(oplog.ReadList, oplog.Nil)
		} else {
			g.value++
			steps[i] = k.step(oplog.Append, g.value)
		}
	}
	return steps
}

func (g *lists) Perform(ctx context.Context, adapter any, steps []oplog.Step) (clients.Result, error) {
	ops := make([]Op, len(steps))
	for i, s := range steps {
		if ops[i] = (Op{Key: g.name(s.Key), Read: s.Func == oplog.ReadList}); !ops[i].Read {
			ops[i].Value = int(s.Value)
		}
	}
	err := adapter.(AppendClient).Transact(ctx, ops)
	return func(op *oplog.Op, _ *oplog.Symbols) clients.Sequel {
		for i := range op.Steps {
			if s := &op.Steps[i]; s.Func == oplog.ReadList {
				s.List = make([]oplog.Value, len(ops[i].List))
				for j, v := range ops[i].List {
					s.List[j] = oplog.Value(v)
				}
			}
		}
		return nil
	}, err
}

func (g *lists) Done(l *oplog.Log, op *oplog.Op) {
	g.keys.Done(l, op)
	if op.Outcome != oplog.OK {
		return
	}
	for _, s := range op.Steps {
		if s.Func == oplog.Append {
			g.acked[s.Key] = append(g.acked[s.Key], s.Value)
		}
	}
	if !op.Final {
		return
	}
	s := op.Steps[0]
	if earlier, ok := g.short[s.Key]; ok {
		l.Ops[earlier].Final = false
		delete(g.short, s.Key)
	}
	if slices.ContainsFunc(g.acked[s.Key], func(v oplog.Value) bool { return !slices.Contains(s.List, v) }) {
		g.short[s.Key] = len(l.Ops) - 1
		g.unread = slices.Insert(g.unread, 0, g.all[s.Key])
		g.left++
	}
}

func (g *lists) Final(clients.Turn) []oplog.Step {
	if g.left == len(g.short) && len(g.unread) > 0 {
		if time.Now().Before(g.notUntil) {
			return nil
		}
		g.notUntil = time.Now().Add(100 * time.Millisecond / time.Duration(g.left))
	}
	return g.readNext(oplog.ReadList)
}

func (g *lists) Progress() (int, clients.Finality) {
	switch unanswered := g.left - len(g.short); {
	case unanswered > 0:
		return -g.left - unanswered, clients.Unfinished
	case g.left > 0:
		return -g.left, clients.Lacking
	}
	return 0, clients.Finished
}
