package sim

import (
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// Sites returns the names of the sites that a plan's trials have, those nearest to the plan's own first. It returns none if the
// plan names no site, and after an error, which its trials will report.
func (s *Simulator) Sites(ctx context.Context, p faultplan.Plan) []string {
	var own []string
	for _, step := range p.Steps {
		own = append(own, step.Sites...)
	}
	if own == nil {
		return nil
	}
	s.execute(ctx, s.newJob(trial.Spec{Plan: p, Replay: true, Discard: true})) // links the programs that only a trial names
	b, err := s.binary(ctx)
	if err != nil {
		return nil
	}
	all, _ := preempt.Sites(b.path) // the build has read them
	return nearestFirst(all, own)
}

// nearestFirst returns the names of all sites, by how many lines they are from some of them.
func nearestFirst(all []preempt.Site, own []string) (names []string) {
	var centers []preempt.Site
	for _, name := range own {
		sites, _ := preempt.Select(all, []string{name}) // a fix may have removed the function
		centers = append(centers, sites...)
	}
	distance := make(map[string]int)
	for _, site := range all {
		names, distance[site.Name] = append(names, site.Name), math.MaxInt
		for _, c := range centers {
			if c.File == site.File {
				distance[site.Name] = min(distance[site.Name], max(c.Line-site.Line, site.Line-c.Line))
			}
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(distance[a], distance[b]) })
	return names
}
