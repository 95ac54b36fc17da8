package shrink

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/searchtest"
)

// storm returns a slow network and 40 kills. Each kill has its number as its length, and hits the nodes in turn.
func storm(cluster faultplan.Cluster) []faultplan.Step {
	all := []faultplan.Target{faultplan.All}
	steps := []faultplan.Step{{Kind: fault.Delay, Nodes: all, Peers: all, For: 1000}}
	for i := range 40 {
		node := faultplan.Target(cluster.Nodes[i%len(cluster.Nodes)])
		steps = append(steps, faultplan.Step{Then: true, After: 1, Kind: fault.Kill, Nodes: []faultplan.Target{node}, For: faultplan.Duration(i)})
	}
	return steps
}

// The failure needs the slow network and three nearby kills, of which the first hits the leader. That is node-1, until the
// storm's first kill has made it node-2.
func TestShrinkStorm(t *testing.T) {
	const seeds = 10
	cluster := faultplan.Cluster{Nodes: []string{"node-1", "node-2", "node-3"}}
	short := 0
	for seed := range uint64(seeds) {
		first := faultplan.Duration(4 + 3*seed)
		m := searchtest.System{Behave: atRate(func(p faultplan.Plan) float64 {
			kill := func(n faultplan.Duration) int {
				return slices.IndexFunc(p.Steps, func(s faultplan.Step) bool { return s.Kind == fault.Kill && s.For == n })
			}
			leader := faultplan.Target("node-1")
			if kill(0) >= 0 {
				leader = "node-2"
			}
			hasKills := min(kill(first), kill(first+1), kill(first+3)) >= 0
			if hasKills && p.Steps[0].Kind == fault.Delay && p.Steps[kill(first)].Nodes[0] == leader {
				return 0.3
			}
			return 0
		})}
		synctest.Test(t, func(t *testing.T) {
			failure := searchtest.LostWrite
			failure.Plan = faultplan.Plan{Seed: seed, Steps: storm(cluster)}
			failure.Space.Cluster = cluster
			const trials = 1200 // about what the default budget of a simulated storm allows
			k := shrinkerOf(&m, seed, failure)
			c := k.shrink(t.Context(), searchtest.TrialTime*trials/parallel)
			if len(c.plan.Steps) <= readableSteps && c.plan.Steps[1].For > 0 {
				short++
			}
		})
	}
	if short < 8 {
		t.Errorf("%d of %d storms have shrunk to %d steps without the first kill, want 8", short, seeds, readableSteps)
	}
}
