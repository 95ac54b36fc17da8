// Package isolation checks transactions that read and append to lists against an isolation level.
//
// Since each element is appended once, a read shows which transactions wrote the key and in which
// order (Kingsbury and Alvaro, Elle, 2020). That gives the dependencies between transactions
// (keys.go), whose cycles (graph.go, cycles.go) are the anomalies of Adya's thesis. See
// docs/reference/isolation.md.
//
// # Sources
//
//   - Atul Adya, Weak Consistency, PhD thesis, MIT, 1999, defines the edges, anomalies and levels:
//     https://pmg.csail.mit.edu/papers/adya-phd.pdf
//   - Kyle Kingsbury and Peter Alvaro, Elle: Inferring Isolation Anomalies from Experimental
//     Observations, VLDB 2020, shows how to infer them from list appends:
//     https://arxiv.org/abs/2003.10554
//   - Andrea Cerone and Alexey Gotsman, Analysing Snapshot Isolation, JACM 2018, proves that snapshot
//     isolation allows exactly the cycles with two adjacent rw edges: https://doi.org/10.1145/3152396
package isolation

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/check"
	"github.com/distkit/dist/internal/check/oplog"
	"github.com/distkit/dist/internal/text/plural"
)

// Models are the isolation levels that Check knows, the weakest first.
var Models = []string{"read-uncommitted", "read-committed", "snapshot-isolation", "repeatable-read", "serializable", "strict-serializable"}

// DefaultModel is what a Log without a Model is checked against.
const DefaultModel = "serializable"

// A level is an index into Models. Without predicates, each level forbids everything that the
// earlier levels forbid.
type level int

const (
	readUncommitted level = iota
	readCommitted
	snapshotIsolation
	repeatableRead
	serializable
	strictSerializable
)

// A kind is an index into kinds.
type kind int

const (
	unwritten kind = iota
	duplicate
	futureRead
	lostAppend
	g0
	g1a
	dirtyUpdate
	g1b
	g1c
	incompatible
	reordered
	internal
	lostUpdate
	gSingle
	gNonadjacent
	g2Item
	g0Realtime
	g1cRealtime
	gSingleRealtime
	gNonadjacentRealtime
	g2ItemRealtime
)

// kinds are the anomalies, the most severe first, each with the weakest level that forbids it.
var kinds = [...]struct {
	name    string
	from    level
	summary string // for cycles; the summaries of other anomalies name their key and element
}{
	unwritten:    {"unwritten element", readUncommitted, ""},
	duplicate:    {"duplicate elements", readUncommitted, ""},
	futureRead:   {"future read", readUncommitted, ""},
	lostAppend:   {"lost append", readUncommitted, ""},
	g0:           {"G0", readUncommitted, "write cycle: each transaction appended before the next one"},
	g1a:          {"G1a", readCommitted, ""},
	dirtyUpdate:  {"dirty update", readCommitted, ""},
	g1b:          {"G1b", readCommitted, ""},
	g1c:          {"G1c", readCommitted, "circular information flow: each transaction saw or followed a write of the one before"},
	incompatible: {"incompatible order", readUncommitted, ""},
	reordered:    {"reordered appends", readUncommitted, ""},
	internal:     {"internal", readUncommitted, ""},
	lostUpdate:   {"lost update", snapshotIsolation, ""},
	gSingle:      {"G-single", snapshotIsolation, "read skew: a transaction missed a write of one that it depends on"},
	gNonadjacent: {"G-nonadjacent", snapshotIsolation, "a cycle with several missed writes (rw), no two of them in a row"},
	g2Item:       {"G2-item", repeatableRead, "write skew: a cycle with two missed writes (rw) in a row"},

	g0Realtime:           {"G0-realtime", strictSerializable, "an append is ordered before one that had already completed"},
	g1cRealtime:          {"G1c-realtime", strictSerializable, "a transaction depends on one that began after it had completed"},
	gSingleRealtime:      {"G-single-realtime", strictSerializable, "stale read: a transaction missed a write that precedes it in real time"},
	gNonadjacentRealtime: {"G-nonadjacent-realtime", strictSerializable, "a cycle through real time with several missed writes (rw), no two of them in a row"},
	g2ItemRealtime:       {"G2-item-realtime", strictSerializable, "a cycle through real time with two missed writes (rw) in a row"},
}

// A checker is the state of one Check.
type checker struct {
	ctx   context.Context
	log   *oplog.Log
	level level
	graph graph
	found [len(kinds)]oplog.Anomaly

	sawAppend bool   // some read has seen an append
	unknown   string // why the check was abandoned
	ticks     int
}

// Check decides whether the transactions of l keep the isolation level l.Model. The verdict is
// unknown if ctx ends, if l is not a history of unique appends and reads of lists, or if it has no
// anomaly and no read that saw an append. The same Log always gives the same Conclusion.
func Check(ctx context.Context, l *oplog.Log) check.Conclusion {
	model := slices.Index(Models, cmp.Or(l.Model, DefaultModel))
	if model < 0 {
		return check.Conclusion{Reason: fmt.Sprintf("unknown isolation level %q: use one of %s", l.Model, strings.Join(Models, ", "))}
	}
	c := &checker{ctx: ctx, log: l, level: level(model)}
	keys := c.checkKeys()
	c.checkFinal()
	if c.unknown == "" {
		c.findCycles()
	}
	if c.unknown != "" {
		return check.Conclusion{Reason: c.unknown}
	}

	committed := 0
	for i := range l.Ops {
		if l.Ops[i].Outcome == oplog.OK {
			committed++
		}
	}
	result := check.Conclusion{Checked: fmt.Sprintf("%s (%d committed) on %s", plural.Of(len(l.Ops), "transaction"), committed, plural.Of(keys, "key"))}
	for k, a := range c.found {
		if a.Count > 0 {
			a.Name = kinds[k].name
			result.Anomalies = append(result.Anomalies, a)
		}
	}
	switch {
	case len(result.Anomalies) > 0:
		result.Verdict = check.Invalid
	case committed == 0:
		result.Reason = "no transaction committed, so there is nothing to check: look at the errors of the operations"
	case !c.sawAppend:
		result.Reason = "no read saw any append, so there is nothing to check: run longer, and check that reads return what is stored"
	default:
		result.Verdict = check.Valid
	}
	return result
}

// stopped reports whether the check was abandoned. It is cheap enough for inner loops.
func (c *checker) stopped() bool {
	if c.ticks%1024 == 0 && c.unknown == "" && c.ctx.Err() != nil {
		c.unknown = fmt.Sprintf("the check did not finish (%v): give it more time", context.Cause(c.ctx))
	}
	c.ticks++
	return c.unknown != ""
}

// note counts an anomaly if the level forbids it. For the first of its kind it returns the witness
// to fill in, otherwise nil.
func (c *checker) note(k kind, ops ...int32) *oplog.Anomaly {
	if c.level < kinds[k].from {
		return nil
	}
	a := &c.found[k]
	if a.Count++; a.Count > 1 {
		return nil
	}
	for _, op := range slices.Compact(ops) {
		a.Ops = append(a.Ops, int(op))
	}
	return a
}

// sprintf formats keys and elements, each with %s.
func (c *checker) sprintf(format string, values ...oplog.Value) string {
	args := make([]any, len(values))
	for i, v := range values {
		args[i] = c.log.Show(v)
	}
	return fmt.Sprintf(format, args...)
}
