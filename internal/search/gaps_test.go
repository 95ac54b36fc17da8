package search

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/distkit/dist/internal/failure/evidence"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

// stepped returns a trial with one step, which has some hits.
func stepped(s faultplan.Step, hits int64) trial.Result {
	r := trial.Result{Plan: faultplan.Plan{Steps: []faultplan.Step{s}}, Steps: []trial.Step{{}}, Hits: map[string]int64{s.Name(): hits}}
	if hits == 0 {
		r.Steps[0].Missed = "never fired"
	}
	return r
}

func edited(r trial.Result, edit func(*trial.Result)) trial.Result {
	edit(&r)
	return r
}

func missing(t *Tally) string {
	var names []string
	for _, item := range t.Due().Unmet() {
		names = append(names, fmt.Sprintf("%s (%s)", item.Name(), item.Cause))
	}
	return strings.Join(names, ", ")
}

func TestEvidenceOfSeries(t *testing.T) {
	type results = []trial.Result
	kill, compact, late := faultplan.Step{Kind: "kill-at"}, faultplan.Step{Kind: "action", Action: "compact"}, faultplan.Step{Kind: "late-message"}
	hit, idle := stepped(kill, 1), stepped(kill, 0)
	offered := edited(hit, func(r *trial.Result) { r.Space.Actions = []string{"compact"} })
	acted := edited(stepped(compact, 1), func(r *trial.Result) { r.Space = offered.Space })
	refused := edited(stepped(compact, 0), func(r *trial.Result) { r.Space, r.Steps = offered.Space, []trial.Step{{Failed: "404"}} })
	owing := func(r trial.Result, items ...evidence.Item) trial.Result {
		return edited(r, func(r *trial.Result) { r.EvidenceItems = items })
	}
	moved, movedByAction := stepped(faultplan.Step{Kind: "move"}, 1), stepped(faultplan.Step{Kind: "action", Action: "move"}, 1)
	moved.Space.Actions, movedByAction.Space.Actions = []string{"move"}, []string{"move"}
	broken, cutMisses := evidence.Request.Unmet("Put", evidence.Always, "404"), evidence.Hit.Unmet("cut", evidence.Chance, "never hit")
	secondMisses := edited(hit, func(r *trial.Result) { r.Steps = []trial.Step{{}, {Missed: "never fired"}} })
	secondMisses.Plan.Steps = []faultplan.Step{kill, late}
	unusedLink := edited(hit, func(r *trial.Result) { r.Plan.Steps = []faultplan.Step{kill, {Kind: "cut"}} })
	replay := Goal{Tries: 1, Plan: "a"}
	for name, test := range map[string]struct {
		trials results
		goal   Goal
		want   string
	}{
		"some steps miss":          {results{idle, hit}, Goal{}, ""},
		"one trial misses":         {results{idle}, Goal{}, "idle (chance)"},
		"five trials miss":         {slices.Repeat(results{idle}, 5), Goal{}, "idle (always)"},
		"only a setting hits":      {results{edited(idle, func(r *trial.Result) { r.Hits = map[string]int64{"clock-rate": 1} })}, Goal{}, "idle (chance)"},
		"the test's own fault":     {results{{Hits: map[string]int64{"kill": 1}}}, Goal{}, ""},
		"hits are not counted":     {results{stepped(kill, -1)}, Goal{}, ""},
		"clients rest":             {results{edited(hit, func(r *trial.Result) { r.Operations = 9 })}, Goal{}, "idle:clients (chance)"},
		"no fault":                 {results{{Operations: 9}}, Goal{}, "faultless (always)"},
		"a default never hits":     {results{hit, stepped(late, 0)}, Goal{}, ""},
		"a named fault never hits": {results{owing(hit, cutMisses)}, Goal{}, "hit:cut (chance)"},
		"it hits later":            {results{owing(hit, cutMisses), stepped(faultplan.Step{Kind: "cut"}, 1)}, Goal{}, ""},
		"an action is not called":  {results{offered}, Goal{}, "action:compact (chance)"},
		"an action never works":    {results{offered, refused}, Goal{}, "action:compact (always)"},
		"an action works once":     {results{refused, acted, refused}, Goal{}, ""},
		"only its namesake hits":   {results{moved}, Goal{}, "action:move (chance)"},
		"an action has a namesake": {results{movedByAction}, Goal{}, ""},
		"an assertion":             {results{edited(hit, func(r *trial.Result) { r.Sometimes = map[string]bool{"a": true, "b": false} })}, Goal{}, "assertion:b (chance)"},
		"some starve":              {results{hit, starved}, Goal{}, ""},
		"most starve":              {results{hit, starved, starved}, Goal{}, "load (chance)"},
		"none can be checked":      {results{undecided}, Goal{}, "search:trials (always)"},
		"a starved trial misses":   {results{hit, owing(starved, broken)}, Goal{}, ""},
		"a replay":                 {results{owing(offered, cutMisses)}, replay, ""},
		"a replay without steps":   {results{{}}, replay, ""},
		"a broken method in one":   {results{owing(hit, broken)}, replay, "request:Put (always)"},
		"no step of one hits":      {results{idle}, replay, "plan:a, all steps (always)"},
		"a step of one misses":     {results{secondMisses}, Goal{Tries: 1, Plan: "a", Needed: []faultplan.Step{kill, kill}}, "plan:a, step 2 (chance)"},
		"its link is unused":       {results{unusedLink}, Goal{Tries: 1, Plan: "a", Needed: unusedLink.Plan.Steps}, "plan:a, step 2 (chance)"},
		"its message is gone":      {results{secondMisses}, Goal{Tries: 1, Plan: "a", Needed: []faultplan.Step{kill, late}}, "plan:a, step 2 (always)"},
	} {
		tally := NewTally(test.goal)
		for _, r := range test.trials {
			tally.count(judged(r))
		}
		if got := missing(tally); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestTrialsAreAddedForEvidence(t *testing.T) {
	named := evidence.List{evidence.Hit.Unmet("cut", evidence.Chance, "never hit"), evidence.Hit.Unmet("reset", evidence.Chance, "never hit")}
	for name, test := range map[string]struct {
		requires  evidence.List
		hitsIn    map[int]string // by trial: the kind that hits besides a kill
		simulated bool
		policy    *evidence.Policy // nil for a shard
		trials    int
		want      string
	}{
		"nothing is missing": {policy: new(evidence.Policy), trials: 1},
		"each brings some":   {requires: named, hitsIn: map[int]string{5: "cut", 9: "reset"}, policy: new(evidence.Policy), trials: 9},
		"none brings any":    {requires: named[:1], policy: new(evidence.Policy), trials: 5, want: "hit:cut (chance)"},
		"in a simulation":    {requires: named[:1], simulated: true, policy: new(evidence.Policy), trials: 21, want: "hit:cut (always)"},
		"it is accepted":     {requires: named[:1], policy: &evidence.Policy{Accept: []string{"hit"}}, trials: 1, want: "hit:cut (chance)"},
		"a shard":            {requires: named[:1], trials: 1, want: "hit:cut (chance)"},
		"the machine lacks it": {
			requires: evidence.List{evidence.Fault.Unmet("power-off", evidence.Machine, "no FUSE")}, policy: new(evidence.Policy), trials: 1, want: "fault:power-off (machine)",
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			var wanted [][]string
			s := &Searcher{Parallel: 4, Runner: func(_ context.Context, spec trial.Spec, _ func(trial.Phase)) trial.Result {
				wanted = append(wanted, spec.Wanted)
				r := trial.Result{EvidenceItems: test.requires, Hits: map[string]int64{"kill": 1, test.hitsIn[len(wanted)]: 1}}
				if test.simulated {
					r.Simulation.Fingerprint = "1"
				}
				return r
			}}
			var goal Goal
			if test.policy != nil {
				goal.Missing = func(l evidence.List) evidence.List { return test.policy.Missing("TestA", l) }
			}
			tally := NewTally(goal)
			Stage{Searcher: s}.Run(t.Context(), NewRandom(1), tally)
			if got := missing(tally); len(wanted) != test.trials || got != test.want {
				t.Errorf("%s: %d trials leave %q, want %d and %q", name, len(wanted), got, test.trials, test.want)
			}
			if got := fmt.Sprint(wanted); test.hitsIn != nil && !strings.HasPrefix(got, "[[] [cut reset] [cut reset] [cut reset] [cut reset] [reset]") {
				t.Errorf("%s: the trials were to draw %s", name, got)
			}
		})
	}
}

func TestAddedTrialsWaitForLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		trials := 0
		s := &Searcher{Parallel: 1, Runner: func(_ context.Context, spec trial.Spec, _ func(trial.Phase)) trial.Result {
			trials++
			expiry := evidence.Lease.Item("expiry", trials > 1 && !spec.Brief, evidence.Chance, "no lock was left to expire")
			return trial.Result{EvidenceItems: evidence.List{expiry}, Hits: map[string]int64{"kill": 1}}
		}}
		tally := NewTally(Goal{Missing: evidence.List.Unmet})
		Stage{Searcher: s}.Run(t.Context(), NewRandom(1), tally)
		if got := missing(tally); trials != 2 || got != "" {
			t.Errorf("%d trials leave %q, want 2 and nothing", trials, got)
		}
	})
}
