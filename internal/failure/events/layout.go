package events

import (
	"os"
	"slices"
	"time"
)

// A layout divides a file into parts. The first three quarters are written sequentially, and the third quarter takes only
// infrequent events. All remaining events go to two further parts in turn: the older part is emptied when the newer part is full.
// So the file keeps the beginning of the run, its latest events, and every event that decides a failure.
type layout struct {
	first part
	often int64 // up to this offset, first also takes frequent events
	turns [2]part
	newer int
}

// A part is a range of the file that is written sequentially.
type part struct {
	from, at, to int64
	lines        int
	since, until time.Duration // when the lines were written
}

func (p *part) fits(line []byte) bool { return p.at+int64(len(line)) <= p.to }

func newLayout(size int64) layout {
	l := layout{first: part{to: size / 4 * 3}, often: size / 2}
	for i := range l.turns {
		from := l.first.to + int64(i)*(size/8)
		l.turns[i] = part{from: from, at: from, to: from + size/8}
	}
	return l
}

// gaps reports whether the file has unused space between lines.
func (l *layout) gaps() bool { return l.turns[0].at > l.turns[0].from }

// write puts lines into the file. r.mu is held.
func (r *Recorder) write(lines []byte, frequent bool) {
	l := &r.layout
	if l.first.fits(lines) && (!frequent || l.first.at < l.often) {
		r.put(&l.first, lines)
		return
	}
	full := !l.turns[l.newer].fits(lines)
	if full {
		l.newer = 1 - l.newer
		r.empty(&l.turns[l.newer])
	}
	r.put(&l.turns[l.newer], lines)
	if full && r.dropped > 0 {
		r.addDropped("call, call.done, barrier, log, print")
	}
}

// empty discards the lines of a part, to make room.
func (r *Recorder) empty(p *part) {
	r.drop(p.lines, p.since, p.until)
	zeros := make([]byte, p.at-p.from)
	p.at = p.from
	r.put(p, zeros)
	p.at, p.lines = p.from, 0
}

// put is the one place that writes into the file.
func (r *Recorder) put(p *part, lines []byte) {
	if r.file == nil { // writing has just failed
		return
	}
	if _, err := r.file.WriteAt(lines, p.at); err != nil {
		r.fail(err)
		return
	}
	now := time.Since(r.start)
	if p.lines == 0 {
		p.since = now
	}
	p.at, p.lines, p.until = p.at+int64(len(lines)), p.lines+1, now
}

// drop records that lines are missing. They were written, or should have been, between the times since and until.
func (r *Recorder) drop(lines int, since, until time.Duration) {
	if r.dropped == 0 {
		r.missing = since
	}
	r.dropped, r.until = r.dropped+lines, until
}

// addDropped adds an event that reports all lines that have been dropped so far.
func (r *Recorder) addDropped(what string) {
	r.add(Event{Kind: Dropped, At: r.missing, Dur: r.until - r.missing, Size: r.dropped, What: what})
}

// pack removes the unused space from a file, so that only lines remain.
func pack(name string) error {
	b, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	b = slices.DeleteFunc(b, func(c byte) bool { return c == 0 })
	temp := name + ".new"
	if err := os.WriteFile(temp, b, 0o600); err != nil {
		os.Remove(temp)
		return err
	}
	return os.Rename(temp, name)
}
