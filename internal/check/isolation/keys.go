package isolation

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/distkit/dist/internal/check/oplog"
)

// An access is a step of a transaction, as indexes into Log.Ops and its Steps.
type access struct{ op, step int32 }

func (c *checker) step(a access) *oplog.Step { return &c.log.Ops[a.op].Steps[a.step] }

// none stands for a missing index.
const none = -1

// A write is an append to the key being checked.
type write struct {
	access
	element oplog.Value
	outcome oplog.Outcome
	first   bool  // its transaction's first write to this key
	last    bool  // its transaction's last write to this key
	place   int32 // in key.order, or none
	seenIn  int   // the last call to resolve that saw this write
}

// A read is a committed transaction's read of the key being checked.
type read struct {
	access
	list   []oplog.Value
	before int32 // the transaction's last write before the read, or none
	after  int32 // its first write after the read, or none
	length int   // how much of key.order it saw
}

// A key holds the state for checking one key. Its slices are reused for the next key.
type key struct {
	*checker
	name   oplog.Value
	writes []write // by transaction and step
	reads  []read  // by transaction and step

	// These hold indexes into writes.
	sorted   []int32 // by element
	order    []int32 // the order of versions: the longest read
	unseen   []int32 // each transaction's first write that is missing from order
	resolved []int32

	updaters []int32 // by list length: the first read of that length whose transaction then appended, or none
	resolves int
}

// maxSteps keeps the indexes of nodes and edges within 32 bits.
const maxSteps = 1 << 28

// checkKeys finds the anomalies that one key shows, builds the graph, and returns the number of keys.
func (c *checker) checkKeys() int {
	steps := 0
	for i := range c.log.Ops {
		steps += len(c.log.Ops[i].Steps)
	}
	if steps+len(c.log.Ops) > maxSteps {
		c.unknown = fmt.Sprintf("the history has more than %d transactions and steps: record a shorter one", maxSteps)
		return 0
	}

	// A counting sort of the steps by key.
	ids := make(map[oplog.Value]int32)
	idOf := make([]int32, 0, steps)
	var ends []int32
	for i := range c.log.Ops {
		if c.stopped() {
			return 0
		}
		for _, s := range c.log.Ops[i].Steps {
			if s.Func != oplog.Append && s.Func != oplog.ReadList {
				c.unknown = fmt.Sprintf("the history has a %s, but only appends and reads of lists can be checked: is it from another workload?", s.Func)
				return 0
			}
			id, ok := ids[s.Key]
			if !ok {
				id = int32(len(ends))
				ids[s.Key], ends = id, append(ends, 0)
			}
			ends[id]++
			idOf = append(idOf, id)
		}
	}
	var start int32
	for id, n := range ends {
		ends[id], start = start, start+n
	}
	accesses := make([]access, steps)
	for i := range c.log.Ops {
		for j := range c.log.Ops[i].Steps {
			accesses[ends[idOf[0]]] = access{int32(i), int32(j)}
			ends[idOf[0]]++
			idOf = idOf[1:]
		}
	}

	c.graph = newGraph(len(c.log.Ops), len(ends), 2*steps)
	k := key{checker: c}
	start = 0
	for _, end := range ends {
		if k.load(accesses[start:end]); c.stopped() {
			break
		}
		k.checkTransactions()
		if k.findOrder() {
			k.linkWrites()
			k.linkReads()
		}
		start = end
	}
	return len(ends)
}

// load resets k for the key that the accesses belong to.
func (k *key) load(accesses []access) {
	k.name = k.step(accesses[0]).Key
	k.writes, k.reads, k.sorted = k.writes[:0], k.reads[:0], k.sorted[:0]
	for _, a := range accesses {
		s, outcome := k.step(a), k.log.Ops[a.op].Outcome
		next, before := int32(len(k.writes)), int32(none)
		if next > 0 && k.writes[next-1].op == a.op {
			before = next - 1
		}
		if s.Func == oplog.ReadList {
			if outcome == oplog.OK {
				k.reads = append(k.reads, read{a, s.List, before, none, len(s.List)})
			}
			continue
		}
		if before != none {
			k.writes[before].last = false
		}
		for i := len(k.reads) - 1; i >= 0 && k.reads[i].op == a.op && k.reads[i].after == none; i-- {
			k.reads[i].after = next
		}
		k.writes = append(k.writes, write{access: a, element: s.Value, outcome: outcome, first: before == none, last: true, place: none})
		k.sorted = append(k.sorted, next)
	}
	slices.SortFunc(k.sorted, func(a, b int32) int { return cmp.Compare(k.writes[a].element, k.writes[b].element) })
	for i := 1; i < len(k.sorted); i++ {
		if e := k.writes[k.sorted[i]].element; e == k.writes[k.sorted[i-1]].element {
			k.unknown = k.sprintf("%s is appended to key %s more than once, so reads cannot identify its writer: make the elements of a key unique", e, k.name)
			return
		}
	}
}

// checkTransactions compares each read with the other steps of its own transaction.
func (k *key) checkTransactions() {
	for i, r := range k.reads {
		if r.after != none && slices.Contains(r.list, k.writes[r.after].element) {
			if a := k.note(futureRead, r.op); a != nil {
				a.Summary = k.sprintf("a transaction read %s in key %s before it appended it", k.writes[r.after].element, k.name)
			}
		}
		if r.before != none && !slices.Contains(r.list, k.writes[r.before].element) {
			if a := k.note(internal, r.op); a != nil {
				a.Summary = k.sprintf("a transaction appended %s to key %s, and then read the key without it", k.writes[r.before].element, k.name)
			}
			continue
		}
		if k.level < snapshotIsolation {
			continue // other transactions' appends may appear between two steps
		}
		// The list must equal the previous read's list, if any, plus the transaction's appends since then.
		previous := read{access: access{step: none}}
		if i > 0 && k.reads[i-1].op == r.op {
			previous = k.reads[i-1]
		}
		rest, ok := r.list, true
		for w := r.before; ok && w != none && k.writes[w].op == r.op && k.writes[w].step > previous.step; w-- {
			if ok = len(rest) > 0 && rest[len(rest)-1] == k.writes[w].element; ok {
				rest = rest[:len(rest)-1]
			}
		}
		if !ok {
			if a := k.note(internal, r.op); a != nil {
				a.Summary = k.sprintf("a transaction's read of key %s does not end with its own appends", k.name)
			}
		} else if previous.step != none && !slices.Equal(rest, previous.list) {
			if a := k.note(internal, r.op); a != nil {
				a.Summary = k.sprintf("non-repeatable read: key %s changed between two reads of one transaction", k.name)
			}
		}
	}
}

// counts reports whether a write, if it was read, is part of the order of versions. Where dirty
// reads are allowed, being read does not prove that an indeterminate transaction has committed.
func (k *key) counts(w *write) bool {
	return w.outcome == oplog.OK || w.outcome == oplog.Indeterminate && k.level > readUncommitted
}

// resolve returns the writes that r saw and that count. The result is valid until the next call. If
// report is set, resolve also records the anomalies among the other elements.
func (k *key) resolve(r *read, report bool) []int32 {
	k.resolves++
	k.resolved = k.resolved[:0]
	var aborted *write
	for _, e := range r.list {
		i, ok := slices.BinarySearchFunc(k.sorted, e, func(w int32, e oplog.Value) int { return cmp.Compare(k.writes[w].element, e) })
		if !ok {
			if report {
				if a := k.note(unwritten, r.op); a != nil {
					a.Summary = k.sprintf("a read of key %s contains %s, which was never appended to it", k.name, e)
				}
			}
			continue
		}
		w := &k.writes[k.sorted[i]]
		again := w.seenIn == k.resolves
		w.seenIn, k.sawAppend = k.resolves, true
		if !again && k.counts(w) {
			k.resolved = append(k.resolved, k.sorted[i])
		}
		switch {
		case !report:
		case again:
			if a := k.note(duplicate, w.op, r.op); a != nil {
				a.Summary = k.sprintf("%s was appended to key %s once, but a read contains it more than once", e, k.name)
			}
		case w.outcome == oplog.Failed && k.follows(w, r):
			k.noteEarly(w, r)
		case w.outcome == oplog.Failed:
			aborted = w
			if a := k.note(g1a, w.op, r.op); a != nil {
				a.Summary = "aborted read: a transaction saw an append of one that failed"
				a.Why = []string{k.sprintf("it failed, but the next one read its %s in key %s", e, k.name)}
			}
		case aborted != nil && w.outcome == oplog.OK:
			if a := k.note(dirtyUpdate, aborted.op, w.op, r.op); a != nil {
				a.Summary = "a committed append builds on one that failed"
				a.Why = []string{k.sprintf("it failed, but key %s was read with its %s before the next one's %s", k.name, aborted.element, e)}
			}
			aborted = nil
		}
	}
	return k.resolved
}

// follows reports whether the transaction of w began after that of r had returned. Then r cannot have seen w itself.
func (k *key) follows(w *write, r *read) bool { return k.log.Ops[r.op].Return < k.log.Ops[w.op].Call }

// noteEarly records that r contains the element of a write that follows it.
func (k *key) noteEarly(w *write, r *read) {
	if a := k.note(unwritten, r.op); a != nil {
		a.Summary = k.sprintf("a read of key %s contains %s before any transaction tried to append it", k.name, w.element)
	}
}

// findOrder sets the order of versions and how much of it each read saw. It reports whether such an
// order exists, that is, whether all reads are prefixes of the longest.
func (k *key) findOrder() bool {
	k.order = k.order[:0]
	if len(k.reads) == 0 {
		return false
	}
	longest := &k.reads[0]
	for i := range k.reads {
		if len(k.reads[i].list) > len(longest.list) {
			longest = &k.reads[i]
		}
	}
	k.order = append(k.order, k.resolve(longest, false)...)
	diverges := func(r read) bool { return !slices.Equal(r.list, longest.list[:len(r.list)]) }
	ok := true
	if len(k.order) < len(longest.list) || slices.ContainsFunc(k.reads, diverges) {
		// The rare case: look at every element of every read, and leave out those that do not count.
		for i := 0; i < len(k.reads) && !k.stopped(); i++ {
			r := &k.reads[i]
			seen := k.resolve(r, true)
			if r.length = len(seen); r.length > len(k.order) {
				longest, k.order = r, append(k.order[:0], seen...)
			}
		}
		for i := 0; i < len(k.reads) && !k.stopped(); i++ {
			for j, w := range k.resolve(&k.reads[i], false) {
				if w != k.order[j] {
					if a := k.note(incompatible, k.reads[i].op, longest.op); a != nil {
						a.Summary = k.sprintf("neither of two reads of key %s is a prefix of the other: one has %s where the other has %s", k.name, k.writes[w].element, k.writes[k.order[j]].element)
					}
					ok = false
					break
				}
			}
		}
	}
	for place, i := range k.order {
		w := &k.writes[i]
		w.place = int32(place)
		if ok && !w.first && k.writes[i-1].place == none {
			if a := k.note(reordered, w.op, longest.op); a != nil {
				a.Summary = k.sprintf("a transaction appended %s and then %s to key %s, but a read has the second without the first before it", k.writes[i-1].element, w.element, k.name)
			}
			ok = false
		}
	}
	return ok && k.unknown == ""
}

// linkWrites adds the ww edges. Writes that were never read follow the last write that was read.
//
// An indeterminate transaction needs no proof that it committed: unless one of its writes was read,
// no edge leaves it, so it is in no cycle.
func (k *key) linkWrites() {
	for i := 1; i < len(k.order); i++ {
		k.graph.add(k.writes[k.order[i-1]].access, k.writes[k.order[i]].access, ww)
	}
	k.unseen = k.unseen[:0]
	for i := range k.writes {
		if w := &k.writes[i]; w.place == none && k.counts(w) && (w.first || k.writes[i-1].place != none) {
			k.unseen = append(k.unseen, int32(i))
			if len(k.order) > 0 {
				k.graph.add(k.writes[k.order[len(k.order)-1]].access, w.access, wwUnseen)
			}
		}
	}
}

// linkReads adds the wr and rw edges, and finds intermediate reads and lost updates.
func (k *key) linkReads() {
	k.updaters = k.updaters[:0]
	for range len(k.order) + 1 {
		k.updaters = append(k.updaters, none)
	}
	hub := access{op: none}
	for i, r := range k.reads {
		if r.after != none && k.writes[r.after].place != none && int(k.writes[r.after].place) < r.length {
			continue // a future read
		}
		if r.length > 0 {
			last := k.order[r.length-1]
			w := &k.writes[last]
			if w.op != r.op && !w.last {
				if k.follows(w, &r) {
					k.noteEarly(w, &r)
				} else if a := k.note(g1b, w.op, r.op); a != nil {
					a.Summary = "intermediate read: a transaction saw only some of another's appends to a key"
					a.Why = []string{k.sprintf("it appended %s and %s to key %s, and the next one read only the first", w.element, k.writes[last+1].element, k.name)}
				}
				continue
			}
			k.graph.add(w.access, r.access, wr)
		}
		if r.before != none || k.level < snapshotIsolation {
			continue // what follows a transaction's own write has a ww edge
		}

		updates := r.after != none
		if updates && k.updaters[r.length] == none {
			k.updaters[r.length] = int32(i)
		} else if updates && k.reads[k.updaters[r.length]].op != r.op {
			other := k.reads[k.updaters[r.length]]
			if a := k.note(lostUpdate, other.op, r.op); a != nil {
				a.Summary = k.sprintf("two transactions read the same list in key %s, and both appended to it", k.name)
				a.Why = []string{k.why(other.access, k.writes[r.after].access, rw), k.why(r.access, k.writes[other.after].access, rw)}
			}
		}

		// A read of the whole order precedes every unseen write. A hub keeps the number of these edges
		// linear, but would lead an updater back to itself. So the first updater gets its own edges, and
		// later updaters need none: they are lost updates, which decides the verdict.
		switch {
		case r.length < len(k.order):
			k.graph.add(r.access, k.writes[k.order[r.length]].access, rw)
		case updates && k.updaters[r.length] == int32(i):
			for _, w := range k.unseen {
				k.graph.add(r.access, k.writes[w].access, rw)
			}
		case !updates && len(k.unseen) > 0:
			if hub.op == none {
				hub.op = k.graph.addHub()
				for _, w := range k.unseen {
					k.graph.add(hub, k.writes[w].access, onward)
				}
			}
			k.graph.add(r.access, hub, rw)
		}
	}
}
