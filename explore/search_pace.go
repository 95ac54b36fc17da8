package explore

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/scope"
)

// A phase is what a trial is doing.
type phase int32

const (
	preparing phase = iota
	awaitingService
	injecting
	checking
)

func (p phase) String() string {
	return [...]string{"in the test's code before Faults", "waiting for the first acknowledged write", "injecting faults", "checking after Faults"}[p]
}

// A tracker lets a search follow a running trial. It is safe for concurrent use. A nil tracker follows none.
type tracker struct {
	serving chan<- struct{} // is sent to, without waiting, when the trial's system serves

	phase atomic.Int32
	scope atomic.Pointer[scope.Scope]
}

func (tr *tracker) begin(s *scope.Scope) {
	if tr != nil {
		tr.scope.Store(s)
	}
}

func (tr *tracker) enter(p phase) {
	if tr == nil {
		return
	}
	if tr.phase.Store(int32(p)); p == injecting {
		select {
		case tr.serving <- struct{}{}:
		default:
		}
	}
}

func (tr *tracker) String() string {
	p := phase(tr.phase.Load())
	if s := tr.scope.Load(); s != nil {
		if _, inRuntime := s.Due(); inRuntime && p == preparing {
			return "building, queuing for or starting a cluster"
		} else if inRuntime {
			return "stopping a cluster"
		}
	}
	return p.String()
}

// activities says what some trials are doing: "3 injecting faults, 1 stopping a cluster".
func activities(flights map[*flight]bool) string {
	counts := make(map[string]int)
	for f := range flights {
		counts[f.tracker.String()]++
	}
	var parts []string
	for _, what := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[what], " ", what))
	}
	return strings.Join(parts, "; ")
}

// A trial that takes less than lightStart to be served is no burden, however busy the machine is. One that
// takes more than heavyStart on an overloaded machine is.
const (
	lightStart = 3 * time.Second
	heavyStart = 15 * time.Second
)

// adapt changes the number of trials at once, after one has been served or has ended. It grows by one each
// time, as in TCP's slow start: a dozen JVMs that start together only starve each other.
func (s *searcher) adapt(f *flight) {
	if s.most == 0 || f.adapted {
		return
	}
	f.adapted = true
	took, overloaded := time.Since(f.began), s.overloaded != nil && s.overloaded()
	switch {
	case s.started == 1, !overloaded, took < lightStart && !s.starved: // the first has also built the programs
		s.parallel = min(s.parallel+1, s.most)
	case took > heavyStart:
		s.parallel = max(s.parallel-1, 1)
	}
}
