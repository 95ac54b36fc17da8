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
