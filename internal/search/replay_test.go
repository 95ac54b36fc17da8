package search

import (
	"fmt"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
)

func TestReplayTriesNeighbors(t *testing.T) {
	for want, step := range map[string]faultplan.Step{
		"[4 5 3 4 6 2 4 4]": {Args: fault.Args{At: 4}},
		"[1 2 3 1 4 5 1 1]": {Args: fault.Args{At: 1}},
		"[0 0 0 0 0 0 0 0]": {},
	} {
		r := NewReplay(faultplan.Plan{Steps: []faultplan.Step{step}})
		var got []int64
		for range 8 {
			s, _ := r.Next()
			r.Observe(s, Outcome{})
			at := s.Plan.Steps[0].Args.At
			got = append(got, at)
			if (s.Change == "") != (at == step.Args.At) {
				t.Errorf("a try at %d for %d says %q", at, step.Args.At, s.Change)
			}
		}
		if fmt.Sprint(got) != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}

	const site = "kv.fill: before mu.Lock(), called by kv.get"
	r := NewReplay(faultplan.Plan{Steps: []faultplan.Step{{Sites: []string{site}}}})
	first, _ := r.Next()
	if _, more := r.Next(); more || first.Change != "" {
		t.Error("a neighbor does not wait for the exact try")
	}
	r.Observe(first, Outcome{})
	for _, want := range [][]string{{"kv.fill, called by kv.get", "kv.get"}, {"kv.fill, called by kv.get"}, {site}} {
		if s, _ := r.Next(); !slices.Equal(s.Plan.Steps[0].Sites, want) {
			t.Errorf("got %q, want %q", s.Plan.Steps[0].Sites, want)
		}
	}
}

func TestReplayTriesEachSiteOfAFunction(t *testing.T) {
	plan := faultplan.Plan{Steps: []faultplan.Step{{Sites: []string{"kv.fill: after x.Load(), called by kv.get"}}}}
	sites := []string{"kv.other: before select", "kv.fill: after x.Load()"}
	for n := range 30 {
		sites = append(sites, fmt.Sprint("kv.fill: after x.Load() #", n+2))
		r, tried := NewReplay(plan, sites...), make(map[string]bool)
		for range r.Needs() {
			s, _ := r.Next()
			r.Observe(s, Outcome{})
			tried[s.Plan.Steps[0].Sites[0]] = true
		}
		for i, site := range sites {
			if got, want := tried[site+", called by kv.get"], i > 0; got != want {
				t.Fatalf("of %d sites, %q was tried: %t", len(sites), site, got)
			}
		}
	}
}
