package quota

import (
	"strconv"
	"strings"
)

// A record is what one process has and wants: the name of its file.
type record struct {
	id     int // random: processes of two containers may have the same pid
	pid    int
	tests  int // nodes that tests have
	kept   int // nodes of clusters that are there until somebody ends them
	spare  int // idle nodes, which are given up when somebody waits
	wants  int // nodes of the request that it waits with; 0: it does not wait
	ticket int // place of that request in the queue: lower ones are served first
}

// most is the largest number in a record: no sum of them overflows.
const most = 1<<24 - 1

func (r *record) fields() [7]*int {
	return [...]*int{&r.id, &r.pid, &r.tests, &r.kept, &r.spare, &r.wants, &r.ticket}
}

func (r *record) nodes() int { return r.tests + r.kept + r.spare }

// file is the name of the process's file.
func (r record) file() string {
	b := make([]byte, 0, 64)
	for i, n := range r.fields() {
		if i > 0 {
			b = append(b, '-')
		}
		b = strconv.AppendInt(b, int64(*n), 10)
	}
	return string(b)
}

// parse reads the name of a file; ok is false for one that no process has made.
func parse(name string) (r record, ok bool) {
	rest := name
	for _, field := range r.fields() {
		var word string
		word, rest, _ = strings.Cut(rest, "-")
		n, err := strconv.Atoi(word)
		if err != nil || n < 0 || n > most {
			return record{}, false
		}
		*field = n
	}
	return r, r.file() == name
}

// A table is what all processes have and want.
type table []record

// next is the ticket of a request that comes after all others.
func (t table) next() int {
	last := 0
	for _, r := range t {
		last = max(last, r.ticket)
	}
	return min(last+1, most)
}

// An ask is a request as it is judged by the table.
type ask struct {
	id      int        // of the process that asks
	nodes   int        // asked for
	ticket  int        // lower ones are served first
	total   int        // how many may run at once
	room    func() int // how many more the memory bears now; nil: any number
	holding bool       // the process must not wait
	yields  bool       // the process has idle nodes that it gives up for the request
}

// A verdict is the answer to an ask.
type verdict struct {
	granted bool
	over    int // how many nodes beyond what may run at once it makes, for one that must not wait
	before  int // how many requests are served first
}

// judge decides whether a request is granted now.
func (t table) judge(a ask) verdict {
	used, others := 0, 0
	for _, r := range t {
		used += r.nodes()
		others += r.tests
		if r.id != a.id {
			others += r.spare
		}
	}
	if a.holding {
		return verdict{granted: true, over: min(max(used+a.nodes-a.total, 0), a.nodes)}
	}
	if before, _ := t.queue(a); before > 0 {
		return verdict{before: before}
	}
	alone := others == 0 && !a.yields
	fits := used+a.nodes <= a.total && (alone || a.room == nil || a.nodes <= a.room())
	return verdict{granted: fits || alone}
}

// queue is how many requests are served before a, and the first of them.
func (t table) queue(a ask) (before int, head record) {
	for _, r := range t {
		if r.id != a.id && r.wants > 0 && r.ticket < a.ticket {
			if before == 0 || r.ticket < head.ticket {
				head = r
			}
			before++
		}
	}
	return before, head
}
