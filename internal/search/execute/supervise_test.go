package execute

import (
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
)

func TestSeparates(t *testing.T) {
	api, db, both := []string{"api-1"}, []string{"db-1"}, []string{"api-1", "db-1"}
	for _, test := range []struct {
		op   fault.Op
		want bool
	}{
		{fault.Op{Kind: fault.Pause, Nodes: db}, true},
		{fault.Op{Kind: fault.Pause, Nodes: api}, false},
		{fault.Op{Kind: fault.ClockStep, Nodes: db}, false},
		{fault.Op{Kind: fault.Sever, Nodes: db, Peers: api}, true},
		{fault.Op{Kind: fault.Sever, Nodes: db, Peers: []string{"api-2"}}, false},
		{fault.Op{Kind: fault.Delay, Nodes: api, Peers: db, Args: fault.Args{Delay: time.Second}}, true},
		{fault.Op{Kind: fault.Delay, Nodes: api, Peers: db, Args: fault.Args{Delay: 50 * time.Millisecond}}, false},
		{fault.Op{Kind: fault.Partition, Nodes: both, Sides: [][]string{api}}, true},
		{fault.Op{Kind: fault.Partition, Nodes: append(both, "api-2"), Sides: [][]string{both}}, false},
	} {
		if got := separates(test.op, "api-1", "db-1"); got != test.want {
			t.Errorf("%+v: got %t", test.op, got)
		}
	}
}

func TestWaitingThroughoutExcusesNoExit(t *testing.T) {
	inWorld(t, func(w *world) {
		s := &step{Step: w.prepare(`{"kind": "kill-at", "nodes": ["a2"], "throughout": true, "args": {"at": 1, "files": "log"}}`)[0]}
		w.x.journal.add([]faultplan.Step{s.Step})
		w.x.grouped = true
		isDeprived := func() bool { return w.x.outages.between("a1", "a2", 0) }
		time.AfterFunc(firesAfter/2, func() { w.want("an outage before the crash", isDeprived(), "false") })
		w.x.injectOutage(s, w.x.ops(s.Step, []string{"a2"}, nil)[0])
		w.want("an outage after it", isDeprived(), "true")
	})
}
