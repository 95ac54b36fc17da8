package report

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/events"
)

// runWithStates returns a failed run in which each node has had so many states. The term changes twice.
func runWithStates(nodes, states int) *Run {
	r := new(Run)
	for i := range states {
		for n := range nodes {
			r.Events = append(r.Events, Event{
				Kind: events.State, At: time.Duration(i+1) * time.Millisecond, Test: "TestA", Cluster: "c", Node: fmt.Sprint("node-", n+1),
				What: "<raft>", Text: fmt.Sprintf("Term=%d\nCommit=%d\nNote=<script>", 3*i/states, i),
			})
		}
	}
	end := time.Duration(states+1) * time.Millisecond
	r.Events = append(r.Events,
		Event{Kind: events.Check, At: end, Test: "TestA", What: "one leader", Text: "one leader does not hold", Outcome: events.Failed},
		Event{Kind: events.State, At: 2 * end, Test: "TestA", Cluster: "c", Node: "node-1", What: "<raft>", Text: "Term=99\nCommit=0\nNote="},
		Event{Kind: events.Said, At: 3 * end, Test: "TestA", Text: `"one leader" does not hold`, Outcome: events.Failed, Decisive: true})
	return r
}

func TestBusyFieldHidesNoChange(t *testing.T) {
	r := runWithStates(16, 10_000)
	a := Analyze(r)
	charts := stateChartsOf(r, a)
	if len(charts) != 1 || len(charts[0].Lanes) != 16 {
		t.Fatalf("got %+v, want one chart with 16 lanes", charts)
	}
	lane := charts[0].Lanes[0]
	if len(lane.States) != 3 || lane.States[2].Text != "Term=2 Note=<script>" || lane.Last != "Term=2 Commit=9999 Note=<script>" {
		t.Errorf("the first lane is %+v, want three terms, and the state at the failed check", lane)
	}
	steps := a.Tests[0].Story.Steps
	if n := len(steps); n < 2 || !strings.HasPrefix(steps[n-2].Text, "Term=1→2 ") || steps[n-1].Kind != string(events.Check) {
		t.Errorf("the story is %+v, want the last change and then the check", steps)
	}
}

func TestStatesStayTextInThePage(t *testing.T) {
	var page strings.Builder
	if err := Write(&page, runWithStates(3, 6), ""); err != nil {
		t.Fatal(err)
	}
	if html := page.String(); strings.Contains(html, "Note=<script>") || !strings.Contains(html, "States of &lt;raft&gt;") {
		t.Error("the page lacks the chart, or has its markup unescaped")
	}
}

func TestChangeOfAField(t *testing.T) {
	for _, c := range [][3]string{
		{"Term=1", "Term=2", "Term=1→2"},
		{"follower", "leader", "follower→leader"},
		{"Members=[node-1 node-2 node-3 node-4]", "Members=[node-1 node-2 node-4 node-5]", "Members=… −node-3 +node-5"},
	} {
		if got := withFormer(c[1], c[:1], 0, false); got != c[2] {
			t.Errorf("got %q, want %q", got, c[2])
		}
	}
}
