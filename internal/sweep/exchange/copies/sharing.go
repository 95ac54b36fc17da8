package copies

import (
	"context"
	"maps"
	"slices"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange"
)

// This file adapts a set to the clients that its copies share.

// A sharing says how far the copies are one process. With the zero sharing they are replicas.
type sharing struct {
	lines map[line]bool // see sharedLines; nil if there are none
	// oneProcess says that the requests use no other lines, or that KeepOne was called. The copy for checks, which is the latest,
	// then serves them too.
	oneProcess bool
	// kept says that opening a copy does not replace the shared clients, so they are lost for good once they are closed.
	kept bool
}

// unknownSender is the end of a link that may stand for any member; see [fault.Tap].
const unknownSender = fault.Client - 1

// senderOf returns the member to which a line's exchanges belong. ok is false if they are not the sweep's to hold or break.
func (s sharing) senderOf(l line) (member int, ok bool) {
	isMember := l.proxy != checker && l.proxy != retired
	switch {
	case s.oneProcess:
		return 0, true
	case s.lines[l], s.lines != nil && !isMember: // the copy for checks cannot be closed, so its workers are swept too
		return unknownSender, true
	}
	return l.proxy, isMember
}

// slotOf returns the copy that serves a member.
func (s sharing) slotOf(member int) int {
	if s.oneProcess {
		return checker
	}
	return member
}

// canKill reports whether a kill ends all connections of one member, and its replacement has new ones.
func (s sharing) canKill() bool { return s.lines == nil || s.oneProcess && !s.kept }

// probes is how often the warm-up is repeated to tell a shared client from the work of other copies.
const probes = 3

// FindSharing implements [exchange.Subject].
func (s *Set[C]) FindSharing(ctx context.Context, warmUp func() error) (exchange.Sharing, error) {
	found := s.sharingNow() // of an earlier sweep, if it has kept the copies
	if visits := s.usage.stop(); mayShare(visits) || found.kept {
		var err error
		if found, err = s.probe(ctx, warmUp, found); err != nil {
			return exchange.Sharing{}, err
		}
	}
	s.mu.Lock()
	s.sharing, s.settled = found, true
	meddles := s.meddles
	s.mu.Unlock()
	if found.lines != nil { // any handler of this process may use the shared clients
		s.noteFronts(nil)
	}
	switch {
	case found.lines == nil && meddles:
		s.closeChecker()
	case found.oneProcess && !found.kept: // the workers of the other copies are no part of one process
		s.closeAll()
		if err := s.openCopy(ctx, checker); err != nil {
			return exchange.Sharing{}, err
		}
	case found.lines != nil:
		s.refilter()
	}
	result := exchange.Sharing{CannotKill: !found.canKill()}
	for l := range found.lines {
		result.Servers = append(result.Servers, s.Node(l.server).Name)
	}
	slices.Sort(result.Servers)
	result.Servers = slices.Compact(result.Servers)
	return result, nil
}

// KeepOne implements [exchange.Opener].
func (s *Set[C]) KeepOne(ctx context.Context) error {
	s.closeAll()
	s.mu.Lock()
	s.sharing.oneProcess = true
	s.mu.Unlock()
	return s.openCopy(ctx, checker)
}

// probe returns what some more runs add to an earlier sharing.
func (s *Set[C]) probe(ctx context.Context, warmUp func() error, earlier sharing) (found sharing, _ error) {
	visits, err := s.observe(warmUp)
	lines := sharedLines(visits)
	if maps.Copy(lines, earlier.lines); err != nil || len(lines) == 0 {
		return sharing{}, err
	}
	found = sharing{lines: lines, oneProcess: !hasOwnLine(visits, 1, lines), kept: earlier.kept || !areOfLatest(lines)}
	if found.kept {
		return found, nil
	}
	// Each start may overwrite a package variable. But the first request may also have made a client for good, from the latest
	// address. One more start tells which.
	s.retireChecker()
	if err := s.openCopy(ctx, checker); err != nil {
		return sharing{}, err
	}
	visits, err = s.observe(warmUp)
	found.kept = !areOfLatest(sharedLines(visits))
	return found, err
}

func (s *Set[C]) observe(warmUp func() error) (_ []visit, err error) {
	s.usage.start()
	for i := 0; i < probes && err == nil; i++ {
		err = warmUp()
	}
	return s.usage.stop(), err
}

// areOfLatest reports whether all lines belong to the copy that was opened last.
func areOfLatest(lines map[line]bool) bool {
	for l := range lines {
		if l.proxy != checker {
			return false
		}
	}
	return true
}

func (s *Set[C]) sharingNow() sharing {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sharing
}

// retireChecker makes room for another copy for checks. The old one stays open, since its clients may still be in use.
func (s *Set[C]) retireChecker() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.current[retired], s.current[checker] = s.current[checker], nil
	s.current[retired].slot.Store(retired)
}
