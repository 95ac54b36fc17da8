package shrink

import (
	"math"
	"slices"
	"time"

	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/vary"
)

// This file finds out which of a simulated trial's variations its failure needs.

// maxRetries bounds the tries of a plan from which a variation was removed.
const maxRetries = 20

// deleteVariations switches off all variations of a candidate, and if it then passes, one after the other. It returns the calmest
// candidate that has failed.
func (k *shrinker) deleteVariations(try trier, from *candidate, until time.Time) *candidate {
	// Enough to expect three failures, if the variation does not matter.
	tries := min(max(3*from.runs/from.failures, minRuns), maxRetries)
	if calm := k.derive(from, from.plan.Calm()); k.failsWithin(try, calm, tries, until) {
		return calm
	}
	for _, row := range slices.Backward(from.plan.Vary.Rows()) { // yields come last, since they are the likeliest cause
		if calmer := k.derive(from, from.plan.Without(row.Kind)); k.failsWithin(try, calmer, tries, until) {
			from = calmer
		}
	}
	return from
}

// derive returns the candidate of a plan that differs from another's only in what it varies. Its first try has the schedule with
// which that has failed, so it fails for certain if the difference changes nothing.
func (k *shrinker) derive(from *candidate, p faultplan.Plan) *candidate {
	c := k.candidate(p)
	if isNew := c.runs+c.running == 0; isNew && from.witness != nil {
		c.started = int(from.witness.Plan.Schedule-p.Schedule) - 1
	}
	return c
}

// failsWithin runs a candidate until it has failed, or has had so many runs.
func (k *shrinker) failsWithin(try trier, c *candidate, runs int, until time.Time) bool {
	try(round{until: until, next: func() *candidate {
		if c.failures > 0 || c.runs+c.running >= runs {
			return nil
		}
		return c
	}})
	return c.failures > 0
}

// deleteYields is like deleteSites, for the sites at which goroutines have yielded in the failure of the simplest candidate.
func (k *shrinker) deleteYields(try trier, until, latest time.Time) {
	for last := math.MaxInt; last > maxParts; {
		from := k.shortest()
		sites := from.yielded()
		if len(sites) == 0 || len(sites) >= last {
			return
		}
		last = len(sites)
		only := func(keep func(int) bool) *candidate { return k.derive(from, keepYields(from.plan, sites, keep)) }
		k.failsWithin(try, only(func(int) bool { return true }), 1, latest)
		k.reduce(try, from, siteGrain, len(sites), until, latest, only)
	}
}

// yielded returns the sites at which goroutines have yielded in the candidate's first failure.
func (c *candidate) yielded() (sites []string) {
	if c.witness == nil {
		return nil
	}
	for _, y := range c.witness.Simulation.Yielded {
		sites = append(sites, y.Site)
	}
	return slices.Compact(slices.Sorted(slices.Values(sites)))
}

// keepYields returns a plan that yields only at the sites that keep accepts.
func keepYields(p faultplan.Plan, sites []string, keep func(i int) bool) faultplan.Plan {
	p.Yields = nil
	for i, site := range sites {
		if keep(i) {
			p.Yields = append(p.Yields, site)
		}
	}
	if p.Yields == nil {
		return p.Without(vary.Yield)
	}
	return p
}

// manyYields reports whether a plan yields at too many sites to pinpoint a race.
func manyYields(p faultplan.Plan) bool {
	return p.Vary[vary.Yield] > 0 && (len(p.Yields) == 0 || len(p.Yields) > faultplan.FewSites)
}

// varyVariants returns plans that may be better than one that varies something: each lacks a variation, or has it more often.
func varyVariants(p faultplan.Plan) (variants []faultplan.Plan) {
	for _, row := range p.Vary.Rows() {
		variants = append(variants, p.Without(row.Kind))
		if odds := p.Vary[row.Kind]; odds > 1 {
			harsher := p
			harsher.Vary = p.Vary.With(row.Kind, min(odds/2, 2))
			variants = append(variants, harsher)
		}
	}
	return variants
}

// calmness is the factor of a plan's worth for what it varies. It is 1 for a calm plan.
func calmness(p faultplan.Plan) float64 {
	const anywhere = 0.25 // for yields at any site
	factor := math.Pow(0.7, float64(len(p.Vary)))
	switch {
	case len(p.Yields) > 0:
		return factor * (anywhere + (1-anywhere)/float64(len(p.Yields)))
	case p.Vary[vary.Yield] > 0:
		return factor * anywhere
	}
	return factor
}

// needs returns the variations of a candidate without which no run has failed, although several should have at its rate. A pass
// counts only if the run had all other variations: any of those could have been what it lacked.
func (k *shrinker) needs(winner *candidate) (needed []vary.Kind) {
	const several = 2
	for _, row := range winner.plan.Vary.Rows() {
		failures, runs := 0, 0
		for _, c := range k.candidates {
			if c.plan.Vary[row.Kind] != 0 || c.plan.Seed != winner.plan.Seed {
				continue
			}
			failures += c.failures
			lacksAnother := func(other vary.Row) bool { return other.Kind != row.Kind && c.plan.Vary[other.Kind] == 0 }
			if !slices.ContainsFunc(winner.plan.Vary.Rows(), lacksAnother) {
				runs += c.runs
			}
		}
		if repeated, of := winner.repeats(); failures == 0 && runs*repeated >= several*max(of, 1) {
			needed = append(needed, row.Kind)
		}
	}
	return needed
}
