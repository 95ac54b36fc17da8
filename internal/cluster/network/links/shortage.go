package links

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"time"
)

// A shortage is a period in which this process has too few descriptors for its links, each of which takes two. Connections wait
// for scarcePatience. If the shortage lasts longer, they are reset, so that their dialers do not wait forever. A connection can
// be reset only after it has been accepted, so one spare descriptor is kept for that.
type shortage struct {
	mu    sync.Mutex
	since time.Time // zero: there is none
	spare *os.File  // nil while it is lent
}

// scarcePause is the interval between retries during a shortage of descriptors.
const scarcePause = 10 * time.Millisecond

var scarcePatience = time.Second // a test shortens it

// scarce reports whether an error means that no descriptor is available now.
func scarce(err error) bool {
	return errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)
}

// lasts records that no descriptor was available, and reports whether it is time to give up.
func (s *shortage) lasts() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.since.IsZero() {
		s.since = time.Now()
	}
	return time.Since(s.since) > scarcePatience
}

// lend gives the spare descriptor to the next connection that is accepted. It reports false if the descriptor is already lent.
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

// end records that there were enough descriptors for a link. It reopens the spare descriptor, without which the next connection
// could wait forever.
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
