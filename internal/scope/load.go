package scope

import (
	"time"

	"github.com/distkit/dist/internal/sys/load"
)

// Nodes is set in each scope that has a cluster.
var Nodes Key[load.Nodes]

func (s *Scope) nodes() (pids []int, ok bool) {
	if nodes := Nodes.Inherited(s); nodes != nil {
		return nodes()
	}
	return nil, true
}

// Measure samples the load of the machine during a wait with this limit.
func (s *Scope) Measure(limit time.Duration) *load.Watch { return load.Follow(limit, s.nodes) }

// Load says whether the machine's load may explain why a wait has just used up its limit.
func (s *Scope) Load(limit time.Duration) load.State { return load.Judge(limit, s.nodes) }
