package execute

import (
	"fmt"

	"github.com/distkit/dist/internal/fault/preempt/sitename"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/message"
)

// anyFraction is the fraction of all sites that a step arms when its own sites no longer exist. If it armed all sites, the first
// site of each request would always win.
const anyFraction = 0.25

// Adapt updates the sites of a saved step to sites that the program has now, and describes the changes. The usual fix for a race
// moves a lock to the caller, so the caller replaces a function that has no sites left. If no site is left at all, the step
// preempts at any site.
func (x *Executor) Adapt(s faultplan.Step) (_ faultplan.Step, changes []string) {
	s.Args.Message = message.WithoutSecrets(s.Args.Message) // an earlier release may have saved one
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
		switch caller := sitename.Caller(site); {
		case exists(site):
			sites = append(sites, site)
		case caller != "" && exists(caller):
			sites = append(sites, caller)
			changes = append(changes, fmt.Sprintf("preempted in %s, because %s has no sites now", sitename.Brief(caller), sitename.Function(sitename.Brief(site))))
		case site != sitename.Function(site): // not a caller that Plan.Neighbors has added
			changes = append(changes, sitename.Function(sitename.Brief(site))+" has no sites now")
		}
	}
	if sites == nil {
		s.Args.Fraction = anyFraction
		changes = append(changes, "preempted anywhere, because the plan's functions and their callers have no sites now")
	}
	s.Sites = sites
	return s, changes
}
