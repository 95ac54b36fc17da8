package execute

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/trial"
)

// worksOn returns an action that notes its calls, and fails except on some nodes.
func (w *world) worksOn(name string, nodes ...string) NodeFunc {
	return func(_ context.Context, node string) error {
		w.note(name + " " + node)
		if !slices.Contains(nodes, node) {
			return errors.New("not the leader")
		}
		return nil
	}
}

func TestActionsAreStepsWithAnUndo(t *testing.T) {
	inWorld(t, func(w *world) {
		drain := func(ctx context.Context, node string) error {
			Undo(ctx, func(context.Context) error {
				if !w.Running("a2") {
					return errors.New("no quorum")
				}
				w.note("undo")
				return nil
			})
			return w.apply(fault.Stop, node)
		}
		w.Actions = map[string]NodeFunc{"compact": w.worksOn("compact", names...), "fail": w.worksOn("fail"), "drain": drain}
		r := w.replay(`
			{"kind":"action","action":"compact","nodes":["not a3"]},
			{"healed":true,"kind":"action","action":"fail","nodes":["a1"]},
			{"healed":true,"kind":"kill","nodes":["a2"],"for":"1s"},
			{"then":true,"kind":"action","action":"drain","nodes":["a1"]},
			{"then":true,"kind":"action","action":"compact","nodes":["a1"]}`)
		w.wantOps("stop restart", "kill restart@1s")
		w.want("events", w.events, "[compact a1 compact a2 fail a1 undo@1s]")
		w.want("hits", r.Hits, "map[compact:2 drain:1 fail:0]")
		w.want("excuses", r.Excuses, "[{action error 1 fail not the leader} {action error 1 the undo of drain no quorum}]")
		w.want("the error of step 2", r.Results[1].Failed, "a1: not the leader")
		w.want("the miss of step 2", r.Results[1].Missed, "")
		w.want("the miss of step 5", r.Results[4].Missed, "skipped: drain had not been undone")
		w.want("failures", w.failures, "[]")
	})
}

func TestUndoHasToSucceed(t *testing.T) {
	inWorld(t, func(w *world) {
		w.Actions = map[string]NodeFunc{"drain": func(ctx context.Context, _ string) error {
			return Undo(ctx, func(context.Context) error { return errors.New("stuck") })
		}}
		w.replay(`{"kind":"action","action":"drain","nodes":["a1"]}`)
		w.want("failures", w.failures, "[explore: action drain was not undone within 30s after all faults had healed: stuck]")
	})
}

func TestActionsLeaveTheNodesServing(t *testing.T) {
	inWorld(t, func(w *world) {
		w.Started = w.worksOn("started", names...)
		w.Actions = map[string]NodeFunc{"upgrade": func(ctx context.Context, node string) error {
			return errors.Join(ExpectExit(ctx, "a3"), w.apply(fault.Restart, node), w.apply(fault.Stop, "a2")) // a3 does not exit in time
		}}
		w.replay(`{"kind":"action","action":"upgrade","nodes":["a1"]},{"healed":true,"kind":"pause","nodes":["all"]}`)
		w.wantOps("restart pause resume", "stop restart pause resume", "kill restart pause resume")
		slices.Sort(w.events)
		w.want("events", w.events, "[started a1 started a2 started a3]")
	})
}

func TestUndoMayStillExpectAnExit(t *testing.T) {
	inWorld(t, func(w *world) {
		w.Actions = map[string]NodeFunc{"remove": func(ctx context.Context, node string) error {
			w.crash(node)
			return Undo(ctx, func(ctx context.Context) error { return ExpectExit(ctx, node) })
		}}
		w.replay(`{"kind":"action","action":"remove","nodes":["a1"],"for":"10s"}`)
		w.wantOps("restart@10s")
		w.want("events", w.events, "[]")
	})
}

func TestUnprovenActionsAreTriedAfterHealing(t *testing.T) {
	const kill = `{"kind":"kill","nodes":["a1"],"for":"1s"}`
	for _, test := range []struct {
		run    func(*world) Report
		events string
		steps  int
	}{
		{func(w *world) Report { return w.explore(kill, "transfer") }, "[broken a1@1s broken a2@1s broken a3@1s]", 4},
		{func(w *world) Report { return w.explore(kill, "broken") }, "[transfer a1@1s transfer a2@1s]", 3},
		{func(w *world) Report {
			return w.explore(`{"kind":"action","action":"transfer","nodes":["a2"]}`, "broken")
		}, "[transfer a2]", 1},
		{func(w *world) Report { return w.explore(`{"kind":"truncate","nodes":["a1"],"args":{"bytes":1}}`) }, "[]", 1},
		{func(w *world) Report { return w.replay(kill) }, "[]", 1},
	} {
		inWorld(t, func(w *world) {
			w.Actions = map[string]NodeFunc{"broken": w.worksOn("broken"), "transfer": w.worksOn("transfer", "a2")}
			r := test.run(w)
			w.want("events", w.events, test.events)
			w.want("steps of the plan", r.Reached, fmt.Sprint(test.steps))
		})
	}
}

func TestRestartThatNeverBeganIsNoHit(t *testing.T) {
	inWorld(t, func(w *world) {
		w.Actions = map[string]NodeFunc{"compact": w.worksOn("compact", names...), "upgrade": func(context.Context, string) error {
			w.unbegun = append(w.unbegun, trial.Exit{Summary: "the build timed out"})
			return nil
		}}
		r := w.replay(`{"kind":"action","action":"upgrade","nodes":["a1"]},{"healed":true,"kind":"action","action":"compact","nodes":["a1"]}`)
		w.want("hits", r.Hits, "map[compact:1 upgrade:0]")
	})
}
