package execute

import (
	"fmt"

	"github.com/distkit/dist/internal/fault/faultplan"
	"github.com/distkit/dist/internal/preempt"
)

// anyFraction is the share of all sites that a step arms once its own are gone. With all of them, the first
// site of each request would always win.
const anyFraction = 0.25

// Adapt returns a step of a saved plan with sites that the program has now, and says what it has changed. The
// usual fix of a race moves a lock to the caller, so that takes the place of a function which has no sites left.
// If nothing is left, any site does.
func (x *Executor) Adapt(s faultplan.Step) (_ faultplan.Step, changes []string) {
	if len(s.Sites) == 0 {
		return s, nil
	}
	exists := func(site string) bool {
		one := s
		one.Sites = []string{site}
		_, err := x.probe(one)
		return err == nil
	}
	var sites []string
	for _, site := range s.Sites {
		switch caller := preempt.Caller(site); {
		case exists(site):
			sites = append(sites, site)
		case caller != "" && exists(caller):
			sites = append(sites, caller)
			changes = append(changes, fmt.Sprintf("preempted in %s, because %s has no sites now", preempt.Brief(caller), preempt.Function(preempt.Brief(site))))
		case site != preempt.Function(site): // not a caller that a neighbor has added
			changes = append(changes, preempt.Function(preempt.Brief(site))+" has no sites now")
		}
	}
	if sites == nil {
		s.Args.Fraction = anyFraction
		changes = append(changes, "preempted anywhere, because the plan's functions and their callers have no sites now")
	}
	s.Sites = sites
	return s, changes
}
