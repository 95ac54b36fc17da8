package transcript

import (
	"bufio"
	"fmt"
	"io"
	"iter"
	"os"
	"strings"
	"sync"
)

// This file keeps long logs out of the memory.

const (
	// spoolFrom is how many bytes of lines a Spool leaves in their acts, before it takes all further ones.
	spoolFrom = 2 << 20
	// spoolBuffer is how many it writes at once.
	spoolBuffer = 64 << 10
)

// A Spool has lines of transcripts in a file. What cannot be written there stays in memory, so a full disk loses nothing. A nil Spool
// takes no lines. It is safe for concurrent use.
type Spool struct {
	Dir string // in which it creates the file, which the caller removes

	mu       sync.Mutex
	seen     int64 // the bytes of all lines
	file     *os.File
	written  int64
	pending  []byte // what follows that
	isBroken bool
}

// A stretch is some whole lines of a Spool.
type stretch struct {
	spool    *Spool
	from, to int64
}

// add adds a line to a test.
func (s *Spool) add(t *Test, line []byte) {
	if s == nil || !s.take(t, line) {
		t.Acts = append(t.Acts, Act{Line: string(line)})
	}
}

// take is add, unless the spool has had few lines so far.
func (s *Spool) take(t *Test, line []byte) (isTaken bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.seen += int64(len(line)) + 1; s.seen < spoolFrom {
		return false
	}
	from := s.written + int64(len(s.pending))
	s.pending = append(append(s.pending, line...), '\n')
	to := from + int64(len(line)) + 1
	if n := len(t.Acts) - 1; n >= 0 && t.Acts[n].spooled != nil && t.Acts[n].spooled.to == from {
		t.Acts[n].spooled.to = to
	} else {
		t.Acts = append(t.Acts, Act{spooled: &stretch{s, from, to}})
	}
	if len(s.pending) >= spoolBuffer && !s.isBroken {
		s.isBroken = s.flush() != nil
	}
	return true
}

func (s *Spool) flush() (err error) {
	if s.file == nil {
		if s.file, err = os.CreateTemp(s.Dir, "output-"); err != nil {
			return err
		}
	}
	n, err := s.file.Write(s.pending)
	s.written, s.pending = s.written+int64(n), append([]byte(nil), s.pending[n:]...)
	return err
}

// ReadAt implements io.ReaderAt, for what has been added.
func (s *Spool) ReadAt(b []byte, off int64) (n int, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if off < s.written {
		if n, err = s.file.ReadAt(b[:min(int64(len(b)), s.written-off)], off); err != nil || n == len(b) {
			return n, err
		}
	}
	return n + copy(b[n:], s.pending[off+int64(n)-s.written:]), nil
}

// Close closes the file, after which its lines cannot be read.
func (s *Spool) Close() {
	if s.file != nil {
		s.file.Close()
	}
}

// Lines yields the lines of an act, without their newlines. An attribute and a subtest have none.
func (a Act) Lines() iter.Seq[string] {
	return func(yield func(string) bool) {
		if a.spooled == nil {
			if a.Subtest == nil && a.Key == "" {
				yield(a.Line)
			}
			return
		}
		size := a.spooled.to - a.spooled.from
		lines := bufio.NewReaderSize(io.NewSectionReader(a.spooled.spool, a.spooled.from, size), int(min(size, spoolBuffer)))
		for {
			line, err := lines.ReadString('\n')
			if err != nil && err != io.EOF {
				yield(fmt.Sprintf("… dist cannot read the next lines: %v", err))
			}
			if err != nil || !yield(strings.TrimSuffix(line, "\n")) {
				return
			}
		}
	}
}
