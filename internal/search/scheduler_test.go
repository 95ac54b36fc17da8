package search

import (
	"math"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/facts"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

func spaceWith(kinds ...string) faultplan.Space {
	s := faultplan.Space{Cluster: faultplan.Cluster{Nodes: []string{"node-1", "node-2", "node-3"}}, Kinds: make(map[string][]string), Virtual: true}
	for _, kind := range kinds {
		s.Kinds[kind] = s.Nodes
	}
	return s
}

func TestThemesShareTheTimeAndNotTheTrials(t *testing.T) {
	space := spaceWith(fault.Kill, fault.LateMessage)
	for _, parallel := range []int{1, 8} {
		r, spent, total := NewRandom(1), make(map[*faultplan.Theme]float64), 0.0
		var running []trial.Spec
		for range 2000 {
			for len(running) < parallel {
				spec, _ := r.Next()
				running = append(running, spec)
			}
			theme := faultplan.ThemeOf(running[0].Plan.Seed, space)
			result := trial.Result{Space: space, Simulation: facts.Simulation{Fingerprint: "any", Effects: 1000}}
			if theme == faultplan.Messages {
				result.Simulation.Effects *= 30
			}
			r.Observe(running[0], Outcome{Result: result})
			running = running[1:]
			spent[theme] += cost(result)
			total += cost(result)
		}
		shares := 0.0
		for _, theme := range faultplan.Themes {
			shares += theme.Share(space)
		}
		for _, theme := range faultplan.Themes {
			want := theme.Share(space) / shares
			if got := spent[theme] / total; math.Abs(got-want) > want/10 {
				t.Errorf("with %d trials at once, %s has %.3f of the time, want %.3f", parallel, theme.Name, got, want)
			}
		}
	}
}

func TestThemesOfAPlainTest(t *testing.T) {
	byDefault := spaceWith(fault.Kill, fault.KillAt, fault.LateMessage, fault.Preempt)
	byDefault.DefaultSites = true
	for _, c := range []struct {
		space faultplan.Space
		want  []string
	}{
		{byDefault, []string{"ordinary"}},
		{spaceWith(fault.Kill, fault.Preempt), []string{"ordinary", "races"}},
		{spaceWith(fault.Kill, fault.FlipBits), []string{"ordinary", "damage"}},
		{spaceWith(fault.Kill, fault.FlipBits, fault.Preempt), []string{"ordinary", "damage", "races"}},
		{spaceWith(fault.LateMessage), []string{"messages"}},
	} {
		r := NewRandom(UsualSeed(0))
		var got []string
		for range UsualTrials {
			spec, _ := r.Next()
			r.Observe(spec, Outcome{Result: trial.Result{Space: c.space}})
			if name := faultplan.ThemeOf(spec.Plan.Seed, c.space).Name; !slices.Contains(got, name) {
				got = append(got, name)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("with %v: got %v, want %v", c.space.Kinds, got, c.want)
		}
	}
}

func TestOneThemeCanBeMeasured(t *testing.T) {
	t.Setenv(EnvTheme, faultplan.Storm.Name)
	r, space := NewRandom(1), spaceWith(fault.Kill, fault.LateMessage)
	for i := range 20 {
		spec, _ := r.Next()
		r.Observe(spec, Outcome{Result: trial.Result{Space: space}})
		if theme := faultplan.ThemeOf(spec.Plan.Seed, space); theme != faultplan.Storm {
			t.Fatalf("trial %d has the theme %s", i, theme.Name)
		}
	}
}
