package oplog

import (
	"fmt"
	"slices"
)

// Evidence returns the operations of an anomaly, and their names from "1" on. A read stands for the write whose value it has seen,
// so that write precedes it, with a name such as "2a", unless the anomaly has it already.
func (l *Log) Evidence(a Anomaly) (ops []int, names []string) {
	for k, i := range a.Ops {
		if w := l.writerOf(&l.Ops[i]); w >= 0 && !slices.Contains(a.Ops, w) && !slices.Contains(ops, w) {
			ops, names = append(ops, w), append(names, fmt.Sprint(k+1, "a"))
		}
		ops, names = append(ops, i), append(names, fmt.Sprint(k+1))
	}
	return ops, names
}

// writerOf returns the only operation that can have written what a read of a register has returned, or -1.
func (l *Log) writerOf(read *Op) int {
	if read.Outcome != OK || len(read.Steps) != 1 || read.Steps[0].Func != Read {
		return -1
	}
	seen := read.Steps[0]
	isSource := func(o Op) bool {
		return o.Outcome != Failed && slices.ContainsFunc(o.Steps, func(s Step) bool {
			return (s.Func == Write || s.Func == CAS) && s.Key == seen.Key && s.Value == seen.Value
		})
	}
	first := slices.IndexFunc(l.Ops, isSource)
	if slices.ContainsFunc(l.Ops[first+1:], isSource) {
		return -1
	}
	return first
}
