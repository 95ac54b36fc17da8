package execute

import (
	"context"
	"strings"
	"testing"

	"github.com/distkit/dist/internal/failure/owed"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
)

// unmet explores some steps, and returns the subjects of the unmet items of one kind.
func (w *world) unmet(kind *owed.Kind, faults []string, list string) string {
	steps := w.prepare(list)
	space, _ := w.x.Survey(faults)
	w.x.Explore(space, steps, nil)
	var subjects []string
	for _, item := range w.x.Report().Owed.Unmet() {
		if item.Kind == kind.Name {
			subjects = append(subjects, item.Subject)
		}
	}
	return strings.Join(subjects, " ")
}

const longPause = `{"kind": "pause", "nodes": ["a1"], "for": "2s"}`

func TestOnlyKindsThatCanHitAreOwed(t *testing.T) {
	kinds := []string{fault.Pause, fault.KillAt, fault.Cut, fault.LateMessage}
	inWorld(t, func(w *world) {
		w.want("nodes that neither talk nor write", w.unmet(owed.Undrawn, kinds, longPause), "pause")
	})
	inWorld(t, func(w *world) {
		w.requests = []string{"/a"}
		w.want("nodes that talk", w.unmet(owed.Undrawn, kinds, longPause), "cut late-message pause")
	})
}

func TestStartedWithoutRestarts(t *testing.T) {
	for _, test := range []struct {
		kind          string
		serves, isGap bool
	}{{fault.Pause, true, true}, {fault.Kill, true, false}, {fault.Pause, false, false}} {
		faults := fault.New(fault.Cluster{Nodes: []fault.Node{{Name: "a1"}}, Serves: func(int) bool { return test.serves }})
		x := &Executor{Config: Config{Targets: []string{"a1"}, Lenient: faults}, able: map[string][]string{test.kind: {"a1"}}}
		x.Started = func(context.Context, string) error { return nil }
		x.oweStarted()
		if gaps := x.Report().Owed.Unmet(); (len(gaps) > 0) != test.isGap {
			t.Errorf("%+v: the gaps are %v", test, gaps)
		}
	}
}

func TestRetriesCanBeSpared(t *testing.T) {
	const step = `{"kind": "lost-message", "nodes": ["all"], "args": {"message": "*", "window": 3000000000, "fraction": 1}}`
	for want, restrict := range map[string]func(faultplan.Step) faultplan.Step{"3": nil, "1": faultplan.Step.SparingRetries} {
		inWorld(t, func(w *world) {
			w.requests, w.Restrict = []string{"/a", "/a", "/a"}, restrict
			w.unmet(owed.Option, []string{fault.LostMessage}, step)
			w.want("lost messages", len(w.events), want)
		})
	}
}
