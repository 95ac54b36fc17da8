package history

import "time"

// traffic counts the clients' operations and their outcomes.
type traffic struct {
	reads, writes requests
	running       int // the number of running clients
}

// requests counts the operations of one kind: reads or writes.
type requests struct {
	begun, ok, failed int
	last              time.Time     // when the last operation began
	gap               time.Duration // the longest interval between the starts of two consecutive operations
}

func (t *traffic) of(write bool) *requests {
	if write {
		return &t.writes
	}
	return &t.reads
}

func (r *requests) begin() {
	now := time.Now()
	if r.begun > 0 {
		r.gap = max(r.gap, now.Sub(r.last))
	}
	r.begun, r.last = r.begun+1, now
}

func (r *requests) end(err error) {
	if err == nil {
		r.ok++
	} else {
		r.failed++
	}
}

func (r requests) pending() bool { return r.begun > r.ok+r.failed }

// served reports whether a write has succeeded, or a read if no write was tried.
func (t traffic) served() bool { return t.writes.ok > 0 || t.writes.begun == 0 && t.reads.ok > 0 }

// nextTry returns how long to wait for clients to repeat a kind of operation, before assuming that they no longer use it.
func (t traffic) nextTry() time.Duration { return max(2*time.Second, t.reads.gap, t.writes.gap) }

// unproven returns a kind of operation that clients had attempted before the snapshot then, and that has not
// succeeded since: "a write", "a read" or "".
func (t traffic) unproven(then traffic) string {
	switch {
	case then.writes.begun > 0 && t.writes.ok == then.writes.ok:
		return "a write"
	case then.reads.begun > 0 && t.reads.ok == then.reads.ok:
		return "a read"
	}
	return ""
}

// denied is like unproven, but considers only operations that clients have attempted since then. If the clients
// also write, a read that is merely pending does not count, because it may be a long poll.
func (t traffic) denied(then traffic) string {
	switch r, w := t.reads, t.writes; {
	case w.ok == then.writes.ok && (w.begun > then.writes.begun || w.pending()):
		return "a write"
	case r.ok > then.reads.ok:
	case r.failed > then.reads.begun-then.reads.ok, r.pending() && w.begun == 0:
		return "a read"
	}
	return ""
}
