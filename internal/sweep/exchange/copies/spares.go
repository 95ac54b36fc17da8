package copies

import (
	"cmp"
	"context"
	"sync/atomic"
)

// This file implements [exchange.Opener].

// opens counts the calls of the tests' functions in this process.
var opens struct{ begun, ended atomic.Int64 }

// WatchOpens implements [exchange.Opener].
func (s *Set[C]) WatchOpens() (opened func() bool) {
	ended := opens.ended.Load()
	return func() bool { return opens.begun.Load() > ended }
}

// OpensForChecks implements [exchange.Opener].
func (s *Set[C]) OpensForChecks() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	// A copy that shares a client seems to meddle too.
	return s.meddles && s.settled && s.sharing.lines == nil && !s.sharing.oneProcess && !s.keepsChecker
}

// CanOpenSpares implements [exchange.Opener]. To close a spare would close the clients that outlive a copy.
func (s *Set[C]) CanOpenSpares() bool { return s.sharingNow().canKill() }

// WithSpares implements [exchange.Opener].
func (s *Set[C]) WithSpares(ctx context.Context, f func(open func() error) error) error {
	s.mu.Lock()
	meddles, hasChecker := s.meddles, s.current[checker] != nil
	s.keepsChecker = true
	s.mu.Unlock()

	var spares []*instance[C]
	var err error
	if !hasChecker {
		err = s.openCopy(ctx, checker)
	}
	if err == nil {
		err = f(func() error {
			c, err := s.newCopy(ctx, retired)
			if err == nil {
				spares = append(spares, c)
			}
			return err
		})
	}
	for _, c := range spares {
		c.close(errClosed)
		c.relay.Close()
	}

	s.mu.Lock()
	s.meddles, s.keepsChecker = meddles, false // what a spare has read or done says nothing about the copy for checks
	s.mu.Unlock()
	switch {
	case s.OpensForChecks():
		s.closeChecker()
	case spares != nil && ctx.Err() == nil: // a package variable may hold the client of a spare, which is now closed
		s.closeChecker()
		err = cmp.Or(err, s.openCopy(ctx, checker))
	}
	return err
}
