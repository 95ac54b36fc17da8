package copies

import (
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// A Source provides the sets for all sweeps of one service. Usually each gets a new one. But if the service keeps a client from
// one start to the next, that client knows only its first proxy, so its set has to serve the later sweeps too.
type Source[C any] struct {
	open Open[C]

	mu   sync.Mutex
	kept []*Set[C] // that no sweep is using
}

// NewSource returns a source, which has to be closed.
func NewSource[C any](open Open[C]) *Source[C] { return &Source[C]{open: open} }

// Set returns a set for a sweep of t, which is yet to be attached. abort gets each error that rules out a verdict, and should end the sweep's
// context. hasLinks says that dist passes connections on to nodes, which would look like traffic without via.
func (src *Source[C]) Set(t testing.TB, abort func(error), hasLinks bool) *Set[C] {
	src.mu.Lock()
	defer src.mu.Unlock()
	s := &Set[C]{source: src, fronts: make(map[uint16]bool)}
	s.aside = tap.NewTap(s.Node)
	if len(src.kept) > 0 {
		s, src.kept = src.kept[0], src.kept[1:]
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.abort, s.hasLinks, s.parallel = abort, hasLinks, !scope.RunsAlone(t)
	return s
}

func (src *Source[C]) keep(s *Set[C]) {
	src.mu.Lock()
	defer src.mu.Unlock()
	src.kept = append(src.kept, s)
}

// Close closes the copies that have outlasted their sweeps.
func (src *Source[C]) Close() {
	src.mu.Lock()
	kept := src.kept
	src.kept = nil
	src.mu.Unlock()
	for _, s := range kept {
		s.closeAll()
	}
}
