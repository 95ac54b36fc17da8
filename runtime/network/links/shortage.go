package links

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"time"
)

// A shortage is the time in which this process has too few descriptors for its links.
// Each takes two. Connections wait for scarcePatience. If the shortage lasts, they are
// reset, so that whoever has dialled does not wait for ever. A connection can only be
// reset once it has been accepted, for which one descriptor is kept.
type shortage struct {
	mu    sync.Mutex
	since time.Time // zero: there is none
	spare *os.File  // nil where it is lent
}

// While descriptors are missing, each who needs one tries again after scarcePause.
const scarcePause = 10 * time.Millisecond

var scarcePatience = time.Second // a test shortens it

// scarce reports whether an error is about what there is not enough of now.
func scarce(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// lasts is told that a descriptor is missing. It reports whether it is time to give up.
func (s *shortage) lasts() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since.IsZero() {
		s.since = time.Now()
	}
	return time.Since(s.since) > scarcePatience
}

// lend gives the spare descriptor to the next connection that is accepted. It reports
// false if that has been done.
func (s *shortage) lend() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spare == nil {
		return false
	}
	s.spare.Close()
	s.spare = nil
	return true
}

// end is told that there have been descriptors for a link. It takes the spare one back,
// without which the next connection could wait for ever.
func (s *shortage) end() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.spare == nil {
		f, err := os.Open(os.DevNull)
		if err != nil {
			return err
		}
		s.spare = f
	}
	s.since = time.Time{}
	return nil
}
