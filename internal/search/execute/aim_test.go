package execute

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
)

func TestNodesWithoutFilesAreKilled(t *testing.T) {
	const step = `{"kind": "kill-at", "nodes": ["a1"], "args": {"at": 1}, "for": "2s"}`
	inWorld(t, func(w *world) {
		w.stateless = true
		r := w.explore(step)
		w.wantOps("kill restart@2s")
		w.want("the plan", r.Steps, "[at 0s: kill a1, for 2s]")
		w.want("the longest outage", r.Outage, "2s")
	})
	inWorld(t, func(w *world) {
		w.stateless = true
		w.want("a saved step", w.replay(step).Results[0].Missed, "never fired")
	})
}

func TestRepeatedResets(t *testing.T) {
	inWorld(t, func(w *world) {
		w.replay(`{"kind": "reset", "nodes": ["a1"], "peers": ["all"], "rounds": 3, "for": "10ms"}`)
		w.wantOps("reset reset@10ms reset@20ms")
	})
}

func TestAimAtTraffic(t *testing.T) {
	const betweenAPIs = `{"kind": "cut", "nodes": ["api-1"], "peers": ["api-2"]}`
	for _, test := range []struct {
		dialed     fault.Target
		step, want string
	}{
		{fault.Target{From: 1, To: 0}, betweenAPIs, "cut the links from api-1 to api-2"},
		{fault.Target{From: 2, To: 0}, betweenAPIs, "cut the links from api-1 to api-2"},
		{fault.Target{From: 1, To: 2}, betweenAPIs, "cut the links between api-1 and all other nodes or their dependencies"},
		{fault.Target{From: 1, To: 2}, `{"kind": "isolate", "nodes": ["api-1"]}`, "cut the links between api-1 and all other nodes or their dependencies"},
		{fault.Target{From: 1, To: 2}, `{"kind": "cut", "nodes": ["all"], "peers": ["api-1"]}`, "cut the links from all nodes or their dependencies to api-1"},
		{fault.Target{From: fault.Client, To: 1}, betweenAPIs, "cut the links from api-1 to api-2"},
	} {
		faults := fault.New(fault.Cluster{
			Nodes:  []fault.Node{{Name: "api-1", Group: "api"}, {Name: "api-2", Group: "api"}, {Name: "db-1", Group: "db"}},
			Serves: func(int) bool { return true },
			Proxy: func() (fault.Proxy, error) {
				m := new(fault.Meter)
				return fakeProxy{meter: m, identify: func() { m.Dial(test.dialed) }}, nil
			},
		})
		nodes := &world{nodes: map[string]*fakeNode{"api-1": {}, "api-2": {}}}
		x, err := New(t.Context(), Config{Targets: []string{"api-1", "api-2"}, Replies: true, Lenient: faults, Nodes: nodes})
		var s faultplan.Step
		if err := errors.Join(err, json.Unmarshal([]byte(test.step), &s)); err != nil {
			t.Fatal(err)
		}
		x.able[s.Kind], x.created = x.Targets, x.created.Add(-firstDial)
		if got := x.aimAtTraffic(s); got.String() != "at 0s: "+test.want || got.Validate() != nil {
			t.Errorf("%s with traffic on %v: got %q (%v), want %q", test.step, test.dialed, got, got.Validate(), test.want)
		}
	}
}
