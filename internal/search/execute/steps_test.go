package execute

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/search/faultplan"
	"github.com/distkit/dist/internal/sys/infra"
)

func TestLifeCycles(t *testing.T) {
	for step, want := range map[string]string{
		`"kill"`:      "kill restart@5s",
		`"stop"`:      "stop restart@5s",
		`"move"`:      "move restart@5s",
		`"pause"`:     "pause resume@5s",
		`"replace"`:   "replace",
		`"disk-full"`: "disk-full disk-heal@5s restart@5.2s",

		`"power-off","reorder":true`:                      "disk-reorder power-off disk-heal restart@5s",
		`"disk-fail","args":{"errno":5}`:                  "disk-fail disk-heal@5s restart@5.2s",
		`"disk-fail","args":{"errno":5,"files":"idle"}`:   "disk-fail disk-heal@5s",
		`"disk-slow","args":{"delay":1}`:                  "disk-slow disk-heal@5s",
		`"clock-step","args":{"step":1}`:                  "clock-step clock-heal@5s",
		`"kill-at","args":{"at":1,"files":"log"}`:         "kill-at restart@5.12s",
		`"power-off-at","args":{"at":1,"files":"idle"}`:   "power-off-at disk-heal@1.02s",
		`"failpoint","args":{"name":"x","terms":"panic"}`: "failpoint restart@1s",
		`"flip-bits","args":{"bits":1}`:                   "kill flip-bits restart@5s flip-bits@5s restart@5s",
		`"truncate","args":{"bytes":1}`:                   "kill truncate restart@5s",
	} {
		inWorld(t, func(w *world) {
			w.replay(`{"nodes":["a1"],"for":"5s","kind":` + step + "}")
			w.wantOps(want, "", "")
			for _, a := range w.faults.Applied() {
				w.want(a.Text+" is active", w.faults.IsActive(a.Op.ID), "false")
			}
		})
	}
}

func TestStepsOverlap(t *testing.T) {
	inWorld(t, func(w *world) {
		r := w.replay(`
			{"kind":"kill","nodes":["a1"],"for":"1s"},
			{"then":true,"kind":"power-off","nodes":["a1"]},
			{"then":true,"kind":"pause","nodes":["a1","a2"],"for":"2s"},
			{"then":true,"kind":"kill","nodes":["a2"]},
			{"with":true,"kind":"kill-at","nodes":["a3"],"args":{"at":2,"files":"log"}},
			{"then":true,"kind":"replace","nodes":["a1"]},
			{"healed":true,"kind":"disk-fail","nodes":["a2"],"args":{"errno":5}}`)
		w.wantOps("kill power-off restart@1s", "pause kill restart disk-fail@2s disk-heal@2s restart@2.2s", "kill-at restart@120ms")
		w.want("the replacement", r.Results[5].Missed, "skipped: its nodes were down or restarting")
	})
}

func TestTriggerOutlastsSlowStart(t *testing.T) {
	for took, disarmed := range map[time.Duration]string{3 * time.Second: "3.12s", 20 * time.Second: "11.04s"} {
		inWorld(t, func(w *world) {
			w.Started = func(context.Context, string) error {
				time.Sleep(took)
				return nil
			}
			w.replay(`
				{"kind":"kill","nodes":["a1"],"for":"100ms"},
				{"then":true,"kind":"kill-at","nodes":["a1"],"args":{"at":1,"files":"idle"}}`)
			w.wantOps("kill kill-at restart@100ms disk-heal@" + disarmed)
		})
	}
}

func TestStepsFollowRoles(t *testing.T) {
	inWorld(t, func(w *world) {
		var hung atomic.Bool
		w.Roles = []Role{{"leader", func(context.Context) (string, error) {
			if w.node("a1").ops == nil {
				return "a1", nil
			}
			if !hung.Swap(true) { // as on a paused node, with a client that ignores its context
				<-w.Context().Done()
			}
			return "a3", nil
		}}}
		w.replay(`
			{"kind":"pause","nodes":["leader"],"until":{"new":"leader"}},
			{"healed":true,"kind":"kill","nodes":["former leader"]},
			{"healed":true,"kind":"cut","nodes":["leader"],"peers":["not leader"]}`)
		w.wantOps("pause resume@310ms kill@310ms restart@310ms", "", "cut@310ms")
		w.want("the vacancy", w.x.Vacancy(), "<nil>")
	})
	inWorld(t, func(w *world) {
		w.Roles = []Role{{"leader", func(context.Context) (string, error) { return "", errors.New("no quorum") }}}
		r := w.replay(`{"kind":"kill","nodes":["leader"]}`)
		w.want("the step", r.Results[0].Missed, "skipped: no target")
		w.want("the vacancy", w.x.Vacancy(), "no node ever had the role leader: no quorum")
	})
}

func TestInfrastructureErrorDoesNotLeaveOutANode(t *testing.T) {
	inWorld(t, func(w *world) {
		w.refusals = map[string]error{"a1": errors.New("a lack"), "a2": infra.Mark(errors.New("too many open files"))}
		w.prepare("")
		_, refused := w.x.Survey([]string{fault.Kill})
		w.want("trouble", infra.IsMarked(refused[fault.Kill]), "true")
	})
}

func TestCrashEndsTheSteps(t *testing.T) {
	inWorld(t, func(w *world) {
		time.AfterFunc(time.Millisecond, func() { w.crash("a3") })
		r := w.explore(`
			{"kind":"kill","nodes":["a1"],"for":"10m"},
			{"at":"10ms","kind":"kill-at","nodes":["a2"],"args":{"at":1,"files":"<any>"}}`)
		w.wantOps("kill", "", "")
		w.want("events", slices.Compact(w.events), "[confirm a3@1s]")
		w.want("the time", time.Since(w.began), "1s")
		w.want("steps reached", r.Reached, "1")
		w.want("listings of files", w.listings, "0")
	})
}

// A function of the test may never return, and then the trial ends without its executor.
func TestReportWhileStepsRun(t *testing.T) {
	inWorld(t, func(w *world) {
		w.Started = func(context.Context, string) error {
			r := w.x.Report()
			w.note(fmt.Sprint(w.x.Calls()[0].What, ", ", r.Steps[:r.Reached]))
			return nil
		}
		w.explore(`{"kind":"kill-at","nodes":["a1"],"args":{"at":1,"files":"<any>"}}`)
		w.want("events", w.events, "[the Started function, [at 0s: kill a1 at the 1st operation on log]@120ms]")
		w.want("calls afterwards", w.x.Calls(), "[]")
	})
}

func TestWaitsFollowTheSystem(t *testing.T) {
	var x Executor
	for _, step := range []struct{ observed, want time.Duration }{{time.Millisecond, time.Second}, {3 * time.Second, 3 * time.Second}, {time.Second, 3 * time.Second}, {time.Hour, 10 * time.Second}} {
		x.Observe(step.observed)
		if x.paced(time.Second) != step.want {
			t.Errorf("after %v, a second becomes %v, want %v", step.observed, x.paced(time.Second), step.want)
		}
	}
}

func TestOnlyGoroutinesThatClientsOvertakeStayParked(t *testing.T) {
	step := faultplan.Step{
		Sites: []string{"a", "lock", "b", "idle", "c", "d"}, Rounds: 6, Args: fault.Args{Goroutines: 3},
		Until: faultplan.Event{Answers: 1}, For: faultplan.Duration(2 * time.Second),
	}
	var mu sync.Mutex
	var parked, events []string
	park := func(op fault.Op) (func(), bool) {
		mu.Lock()
		defer mu.Unlock()
		site := op.Sites[0]
		if site == "idle" {
			return func() {}, false
		}
		parked, events = append(parked, site), append(events, "+"+site)
		return sync.OnceFunc(func() {
			mu.Lock()
			defer mu.Unlock()
			parked, events = slices.DeleteFunc(parked, func(s string) bool { return s == site }), append(events, "-"+site)
		}), true
	}
	inWorld(t, func(w *world) {
		w.prepare("")
		go func() {
			for ; w.Context().Err() == nil; w.x.sleep(time.Millisecond) {
				mu.Lock()
				w.Operation(!slices.Contains(parked, "lock"))
				mu.Unlock()
			}
		}()
		w.x.takeTurns(step, fault.Op{}, park)
	})
	if want := []string{"+a", "+lock", "-lock", "+b", "-a", "+c", "-b", "+d", "-d", "-c"}; !slices.Equal(events, want) {
		t.Errorf("got %v, want %v", events, want)
	}
}

// A trial that waited for all these answers would be treated as hung.
func TestLongLagOfSlowSystem(t *testing.T) {
	for perSecond, want := range map[int]string{15: "kill restart@20s", 160: "kill restart@38s"} {
		inWorld(t, func(w *world) {
			steps := w.prepare(`{"kind": "kill", "nodes": ["a1"], "until": {"answers": 6000}}`)
			w.x.able[fault.Kill] = w.x.Targets
			w.x.Observe(10 * time.Second)
			go func() {
				for w.x.sleep(time.Second); w.x.ctx.Err() == nil; w.x.sleep(time.Second) {
					for range perSecond {
						w.Operation(true)
					}
				}
			}()
			w.x.Replay(steps)
			w.wantOps(want)
		})
	}
}
