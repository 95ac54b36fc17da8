package faultplan

import (
	"slices"
	"testing"

	"github.com/distkit/dist/internal/fault"
)

func TestExcerpt(t *testing.T) {
	all, second := []Target{All}, Duration(1e9)
	slow := Step{Kind: fault.Delay, Nodes: all, Peers: all, Args: fault.Args{Delay: 1e6}, For: 60 * second}
	kill := func(node Target) Step {
		return Step{Then: true, After: second, Kind: fault.Kill, Nodes: []Target{node}, For: 2 * second}
	}
	steps := []Step{slow, kill("node-1"), kill("node-2"), kill("node-3"), kill("node-4"), kill("node-5")}
	steps[0].On.Answers = 8
	steps[4].Then, steps[4].Healed = false, true

	for run, want := range map[[2]int][]string{
		{2, 4}: {
			"after 8 operations: delay the links from all nodes to all other nodes (by 1ms), for 4s",
			"then, after 1s: kill node-2, for 2s",
			"then, after 1s: kill node-3, for 2s",
		},
		{0, 2}: {
			"after 8 operations: delay the links from all nodes to all other nodes (by 1ms), for 3s",
			"then, after 1s: kill node-1, for 2s",
		},
		{5, 6}: {"after 8 operations: kill node-5, for 2s"}, // its episode has no slow network
	} {
		var got []string
		for _, s := range Excerpt(steps, run[0], run[1]) {
			got = append(got, s.String())
		}
		if !slices.Equal(got, want) {
			t.Errorf("steps %v: got %q, want %q", run, got, want)
		}
	}
}

func TestExcerptKeepsWhatIsArmedThroughout(t *testing.T) {
	all := []Target{All}
	pause, crash := Step{Then: true, Kind: fault.Pause, Nodes: all}, Step{Kind: fault.KillAt, Nodes: all, Throughout: true}
	if got := Excerpt([]Step{pause, pause, pause, crash}, 1, 2); len(got) != 2 || !got[1].Throughout {
		t.Errorf("got %v", got)
	}
}

func TestRotate(t *testing.T) {
	c := Cluster{Nodes: []string{"db-1", "db-2", "db-3", "api-1"}, Roles: []string{"leader"}}
	s := Step{Nodes: []Target{"db-3", "not db-1", "db-1+1", "api-1"}, Peers: []Target{"leader+1", All, Client}}
	got := c.Rotate(s, 1)
	if !slices.Equal(got.Nodes, []Target{"db-1", "not db-2", "db-3", "api-1"}) || !slices.Equal(got.Peers, s.Peers) || s.Nodes[0] != "db-3" {
		t.Errorf("%v has become %v", s, got)
	}
}
