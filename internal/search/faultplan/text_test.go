package faultplan

import (
	"encoding/json"
	"testing"

	"github.com/distkit/dist/internal/fault"
)

func TestText(t *testing.T) {
	for _, test := range []struct {
		index      int
		step, want string
	}{
		{0, `{"kind":"kill","nodes":["node-1"]}`, "at 0s: kill node-1"},
		{0, `{"healed":true,"on":{"answers":17},"kind":"power-off","nodes":["all"],"for":"36ms"}`, "after 17 operations: power off all nodes, for 36ms"},
		{1, `{"healed":true,"after":"9ms","kind":"pause","nodes":["former leader","leader+1"],"until":{"new":"leader"}}`,
			"once earlier faults have healed, after 9ms: pause the former leader, the node after the leader, until the next leader change"},
		{1, `{"then":true,"on":{"new":"leader","answers":1},"kind":"sever","nodes":["leader"],"peers":["all"],"both":true,"until":{"new":"leader","answers":1},"for":"41ms"}`,
			"then, 1 operation after the next leader change: sever the links between the leader and all other nodes, until 1 operation plus 41ms after the next leader change"},
		{1, `{"at":"1s","kind":"cut","nodes":["not leader"],"peers":["node-1+2"]}`, "at 1s: cut the links from all but the leader to the 2nd node after node-1"},
		{1, `{"with":true,"kind":"power-off-at","nodes":["node-1"],"args":{"at":3,"syncs":true,"files":"wal/*"},"reorder":true}`,
			"at the same time: power off node-1 at the 3rd sync of wal/* (with reordered writes)"},
		{0, `{"kind":"kill-at","nodes":["node-1"],"args":{"at":12}}`, "at 0s: kill node-1 at the 12th file operation"},
		{0, `{"kind":"disk-full","nodes":["node-1"],"args":{"writes":true,"syncs":true,"files":"log"}}`, "at 0s: fill the disk of node-1 (writes and syncs of log)"},
		{0, `{"kind":"preempt","nodes":["leader"],"across":true,"for":"5ms"}`, "at 0s: preempt the leader, until the next step ends, then for 5ms"},
		{0, `{"kind":"preempt","nodes":["leader"],"rounds":3,"until":{"answers":2},"for":"5ms"}`, "at 0s: preempt the leader, 3 times for 2 operations"},
		{0, `{"kind":"action","action":"compact","nodes":["all"],"rounds":2}`, "at 0s: run compact on all nodes, 2 times"},
		{0, `{"kind":"late-message","nodes":["all"],"args":{"message":"POST /install from ctl to store","delay":4000000000}}`,
			"at 0s: POST /install from ctl to store arrives 4s late"},
		{0, `{"kind":"lost-message","nodes":["leader"],"args":{"message":"reply to COMMIT from db to api","window":1000000000}}`,
			"at 0s: at the leader, reply to COMMIT from db to api is lost with its connection, and likewise its retries in the next 1s"},
		{1, `{"then":true,"kind":"kill","nodes":["the sender"]}`, "then: kill the sender"},
		{0, `{"kind":"wait","for":"17m"}`, "at 0s: let 17m0s pass"},
	} {
		var s Step
		if err := json.Unmarshal([]byte(test.step), &s); err != nil {
			t.Fatal(err)
		}
		if got := s.Text(test.index); got != test.want {
			t.Errorf("%s:\ngot  %s\nwant %s", test.step, got, test.want)
		}
	}
}

func TestCrashPointShowsOnlyTheEndsOfItsCalls(t *testing.T) {
	s := Step{Kind: fault.KillAt, Nodes: []Target{All}, Args: fault.Args{At: 1, Point: "sync wal, in a #1, called by b #1, called by c #1, called by d #2"}}
	if got, want := s.String(), `at 0s: kill all nodes at the 1st "sync wal, in a #1, …, called by d #2"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
