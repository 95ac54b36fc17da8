package checktest

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/distkit/dist/internal/check/oplog"
)

// A Store describes a database and its load. The database shows the anomalies that its model
// allows.
type Store struct {
	Model   string // one of isolation.Models
	Clients int    // transactions that run at once
	Keys    int    // keys in use at once; each is replaced after 32 appends
	Seed    uint64
}

type list struct {
	key       oplog.Value
	issued    oplog.Value   // the last element that was handed out
	elements  []oplog.Value // the committed elements, then the uncommitted elements of owner
	committed []int         // the commit time of each committed element
	owner     *transaction  // holds the write lock
}

// at returns how many elements were committed before a time.
func (l *list) at(time int) int {
	n, _ := slices.BinarySearch(l.committed, time)
	return n
}

type transaction struct {
	op       *oplog.Op
	lists    []*list // by step
	next     int     // the index of the next step
	snapshot int
	writes   bool
	ended    bool // it has ended, but its client does not know yet
}

// History returns a history of n transactions, each of one to four steps. Some fail, and some are
// indeterminate: they commit or abort after their client has stopped waiting.
func (s Store) History(n int) *oplog.Log {
	r := rand.New(rand.NewPCG(s.Seed, 0))
	log := &oplog.Log{Workload: "append", Model: s.Model, Initial: oplog.Nil, Ops: make([]oplog.Op, 0, n)}
	lists, keys := make([]*list, s.Keys), oplog.Value(0)
	running := make([]*transaction, s.Clients)
	for now, done := 0, 0; done < n; now++ {
		client := r.IntN(s.Clients)
		switch t, clock := running[client], time.Duration(now)*time.Millisecond; {
		case t == nil && len(log.Ops) < n:
			log.Ops = append(log.Ops, oplog.Op{Client: client, Call: clock, Steps: make([]oplog.Step, 1+r.IntN(4))})
			t = &transaction{op: &log.Ops[len(log.Ops)-1], snapshot: now}
			if s.Model != "strict-serializable" {
				t.snapshot -= r.IntN(4 * s.Clients) // a replica that lags
			}
			for i := range t.op.Steps {
				slot := &lists[r.IntN(s.Keys)]
				if *slot == nil || (*slot).issued == 32 {
					*slot, keys = &list{key: keys}, keys+1
				}
				l := *slot
				t.lists, t.op.Steps[i] = append(t.lists, l), oplog.Step{Func: oplog.ReadList, Key: l.key}
				if r.IntN(2) == 0 {
					l.issued++
					t.writes, t.op.Steps[i] = true, oplog.Step{Func: oplog.Append, Key: l.key, Value: l.issued}
				}
			}
			running[client] = t
		case t == nil:
		case t.ended:
			if t.op.Return = clock; r.IntN(20) == 0 {
				t.op.Outcome, t.op.Return = oplog.Indeterminate, t.op.Call+1
				t.op.Client += s.Clients * len(log.Ops) // so that it overlaps no other operation of its client
			}
			running[client] = nil
			done++
		case t.next == len(t.lists):
			t.end(r.IntN(20) > 0 && s.mayCommit(t), now)
		case !s.step(t):
			t.end(false, now)
		}
	}
	return log
}

func (s Store) snapshots() bool { return s.Model != "read-uncommitted" && s.Model != "read-committed" }

// step runs the next step of t, and reports whether it met no conflict.
func (s Store) step(t *transaction) bool {
	step, l := &t.op.Steps[t.next], t.lists[t.next]
	t.next++
	switch {
	case step.Func == oplog.Append:
		if l.owner != nil && l.owner != t || s.snapshots() && l.at(t.snapshot) < len(l.committed) {
			return false
		}
		l.owner, l.elements = t, append(l.elements, step.Value)
	case l.owner == t || s.Model == "read-uncommitted":
		step.List = slices.Clone(l.elements)
	case s.snapshots():
		step.List = slices.Clone(l.elements[:l.at(t.snapshot)])
	default:
		step.List = slices.Clone(l.elements[:len(l.committed)])
	}
	return true
}

// mayCommit validates the reads of a writer, at the levels above snapshot isolation.
func (s Store) mayCommit(t *transaction) bool {
	return !s.snapshots() || s.Model == "snapshot-isolation" || !t.writes ||
		!slices.ContainsFunc(t.lists, func(l *list) bool { return l.at(t.snapshot) < len(l.committed) })
}

func (t *transaction) end(commit bool, now int) {
	t.ended, t.op.Outcome = true, oplog.Failed
	if commit {
		t.op.Outcome = oplog.OK
	}
	for _, l := range t.lists {
		if l.owner == t {
			for commit && len(l.committed) < len(l.elements) {
				l.committed = append(l.committed, now)
			}
			l.owner, l.elements = nil, l.elements[:len(l.committed)]
		}
	}
}
