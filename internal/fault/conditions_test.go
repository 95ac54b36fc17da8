package fault

import "testing"

// The nodes may hear each other before the repair has returned, so a check must not take them for apart.
func TestRepairInProgress(t *testing.T) {
	var in *Injector
	var during Conditions
	in = newInjector(func(Change) (Result, error) {
		during = in.Conditions()
		return Result{}, nil
	})
	apply := func(op Op) {
		t.Helper()
		if _, err := in.Apply(t.Context(), op); err != nil {
			t.Fatal(err)
		}
	}
	first, second := in.cluster.Nodes[0].Name, in.cluster.Nodes[1].Name
	link := Target{From: 0, To: 1}

	apply(Op{Kind: Isolate, Nodes: []string{first}})
	apply(Op{Kind: Pause, Nodes: []string{second}})
	apply(Op{Kind: Resume, Nodes: []string{second}})
	if !during.Resuming[1] || !during.Blocked[link] {
		t.Errorf("during the resume: %+v; want the node resuming, and the link still blocked", during)
	}
	apply(Op{Kind: Heal})
	if during.Blocked[link] || !during.Impaired[link] || during.Resuming[1] {
		t.Errorf("during the heal: %+v; want the link impaired, but not blocked", during)
	}
}
