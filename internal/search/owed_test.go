package search

import (
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/fault/point"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/search/trial"
)

func TestWhatIsNeverDrawnIsAGap(t *testing.T) {
	space := faultplan.Space{Cluster: faultplan.Cluster{Roles: []string{"leader"}}, Kinds: map[string][]string{"kill": {"a1"}}, Lease: time.Second}
	applicable := owed.List{owed.UndrawnItem("kill", false), owed.UndrawnItem("late-message", false)}
	with := func(s faultplan.Step, hits int64) trial.Result {
		return trial.Result{Plan: faultplan.Plan{Steps: []faultplan.Step{s}}, Hits: map[string]int64{s.Kind: hits}}
	}
	missed := with(faultplan.Step{Kind: "late-message"}, 0)
	missed.Owed = owed.List{owed.Hit.Item("late-message", true, "")} // as in any trial, since it is a default
	missed.Points = point.Table{point.Anywhere: {"late-message": {"GET /a": 0}}}
	for name, test := range map[string]struct {
		second trial.Result
		want   string
	}{
		"nothing":                    {trial.Result{}, "kill, late-message, lease expiry, role leader"},
		"a kill":                     {with(faultplan.Step{Kind: "kill"}, 1), "late-message, lease expiry, role leader"},
		"a long kill of the leader":  {with(faultplan.Step{Kind: "kill", Nodes: []faultplan.Target{"former leader"}, For: faultplan.Duration(time.Minute)}, 1), "late-message"},
		"a kind with its own gap":    {trial.Result{Owed: owed.List{owed.Hit.Unmet("kill", "never drawn")}}, "late-message, lease expiry, role leader"},
		"a late message":             {with(faultplan.Step{Kind: "late-message"}, 1), "kill, lease expiry, role leader"},
		"no message can be caught":   {with(faultplan.Step{Kind: "late-message"}, 0), "kill, lease expiry, role leader"},
		"a step misses its messages": {missed, "kill, late-message, lease expiry, role leader"},
	} {
		r := NewTally(Goal{For: time.Minute})
		r.add(judged(trial.Result{Space: space, Owed: applicable}))
		test.second.Space = space
		r.add(judged(test.second))
		gaps := owed.Policy{Accept: []string{"hit", "faultless"}}.Settle("", r.Due()).Gaps
		if len(gaps) != 1 || !strings.HasPrefix(gaps[0], "not covered: "+test.want+": never tried") {
			t.Errorf("%s: got %q, want one line for %s", name, gaps, test.want)
		}
	}
}

func TestUnusedDisksAreOneGap(t *testing.T) {
	for wrote, want := range map[bool]string{false: "[hit:cut]", true: "[hit:cut, hit:disk-slow]"} {
		r := NewTally(Goal{For: time.Minute})
		r.add(judged(trial.Result{
			Hits: map[string]int64{"kill": 1, "cut": 0, "disk-slow": 0},
			Owed: owed.List{owed.Disk.Item("", wrote, "no node wrote")},
		}))
		gaps := owed.Policy{Accept: []string{"disk"}}.Settle("", r.Due()).Gaps
		if len(gaps) != 1 || !strings.HasSuffix(gaps[0], want) {
			t.Errorf("if a node wrote is %v: got %q, want one line that ends with %s", wrote, gaps, want)
		}
	}
}
