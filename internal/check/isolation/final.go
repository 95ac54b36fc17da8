package isolation

import "github.com/distkit/dist/internal/check/oplog"

// checkFinal finds committed appends that the final read of their key lacks. Only
// strict-serializable forbids a stale read, but a workload repeats its final read until its
// timeout. So an append that is still missing is lost, which no isolation level allows.
func (c *checker) checkFinal() {
	type element struct{ key, value oplog.Value }
	readers, seen := make(map[oplog.Value]int), make(map[element]bool)
	for i := range c.log.Ops {
		op := &c.log.Ops[i]
		if !op.Final || op.Outcome != oplog.OK {
			continue
		}
		for _, s := range op.Steps {
			if s.Func == oplog.ReadList {
				readers[s.Key] = i
				for _, v := range s.List {
					seen[element{s.Key, v}] = true
				}
			}
		}
	}
	for i := 0; i < len(c.log.Ops) && len(readers) > 0 && !c.stopped(); i++ {
		op := &c.log.Ops[i]
		for _, s := range op.Steps {
			r, read := readers[s.Key]
			if !read || s.Func != oplog.Append || op.Outcome != oplog.OK || op.Return >= c.log.Ops[r].Call || seen[element{s.Key, s.Value}] {
				continue
			}
			if a := c.note(lostAppend, int32(i), int32(r)); a != nil {
				a.Summary = c.sprintf("%s was appended to key %s and committed, but is missing from the final read", s.Value, s.Key)
				a.Why = []string{"it committed before the next one began"}
			}
		}
	}
}
