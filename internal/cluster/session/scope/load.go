package scope

import (
	"time"

	"github.com/distkit/dist/internal/sys/load"
)

// Nodes lists the node processes of a scope, for measuring load. It is set in each scope that has a cluster.
var Nodes Key[load.Nodes]

func (s *Scope) nodes() (pids []int, ok bool) {
	if nodes := Nodes.Inherited(s); nodes != nil {
		return nodes()
	}
	return nil, true
}

// Measure samples the load of the machine during a wait with the given timeout.
func (s *Scope) Measure(limit time.Duration) *load.Watch { return load.Follow(limit, s.nodes) }

// Load says whether the machine's load may explain why a wait with the given timeout has just timed out.
func (s *Scope) Load(limit time.Duration) load.State { return load.Judge(limit, s.nodes) }

// Stopwatch begins a span of unknown length, and returns the function that judges the load since then. It takes only two samples, so
// it misses processes that have ended in between. In a trial it takes none, and the load is unmeasured: trials are too many.
func (s *Scope) Stopwatch() func() load.State {
	if s.Isolated {
		return func() load.State { return load.Unmeasured }
	}
	s.Load(0)
	began := time.Now()
	return func() load.State { return s.Load(time.Since(began)) }
}

// Starves calls wait, which has the given timeout and reports whether that has expired. The result is whether it has, and the machine
// was overloaded meanwhile.
func (s *Scope) Starves(limit time.Duration, wait func() (expired bool)) bool {
	watch, began := s.Measure(limit), time.Now()
	defer watch.Stop()
	return wait() && watch.Judge(time.Since(began)) == load.Starved
}
