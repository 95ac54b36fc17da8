package scope

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// named is a test that goes by the name of a trial, as explore.T does.
type named struct {
	*testing.T
	name string
}

func (n named) Name() string { return n.name }

func begin(t *testing.T, trial Trial) (*Scope, testing.TB) {
	trial.Name = t.Name() + "/trial"
	s := Begin(trial)
	t.Cleanup(s.End)
	return s, named{t, s.Name}
}

func TestInheritance(t *testing.T) {
	var key Key[string]
	key.Set(Of(t), "parent")
	defer key.Delete(Of(t))
	sub := Named(t.Name() + "/a/b")
	trial, _ := begin(t, Trial{})
	if own, inherited := key.Get(sub), key.Inherited(sub); own != "" || inherited != "parent" {
		t.Errorf("a subtest has %q and inherits %q", own, inherited)
	}
	if got := key.Inherited(trial); got != "" {
		t.Errorf("a trial inherits %q", got)
	}
	if sub.Root() != Of(t) || sub.Subtest() != "a/b" || trial.Root() != trial || trial.Subtest() != "" {
		t.Errorf("roots: %s below %s, and %s below %s", sub.Subtest(), sub.Root().Name, trial.Subtest(), trial.Root().Name)
	}
}

func TestEndedTestsLeaveNothing(t *testing.T) {
	var key Key[int]
	name := t.Name() + "/sub"
	early, late := Named(name), Named(name)
	if key.Set(early, 1); key.Get(late) != 1 {
		t.Error("two scopes of one test have different values")
	}
	key.Delete(late)
	if key.Inherited(Named(name + "/below")); registry.byName[name] != nil || registry.byName[name+"/below"] != nil {
		t.Error("scopes without values are kept")
	}
}

func TestTrialsHaveTheirOwnNamesAndSeeds(t *testing.T) {
	t.Setenv(EnvSeed, "7")
	first, _ := begin(t, Trial{Seed: 1})
	second, tb := begin(t, Trial{Seed: 2})
	if second.Name != first.Name+"#2" || Of(tb) != second {
		t.Errorf("the names are %s and %s", first.Name, second.Name)
	}
	for s, want := range map[*Scope]uint64{Of(t): 7, first: 1, second: 2} {
		if got, err := s.Seed(); got != want || err != nil {
			t.Errorf("the seed of %s is %d, %v; want %d", s.Name, got, err, want)
		}
	}
}

func TestCounterStartsAnewInEachRun(t *testing.T) {
	var calls Counter
	for range 2 {
		t.Run("", func(run *testing.T) {
			tb := named{run, t.Name()}
			if a, b := calls.Next(tb), calls.Next(tb); a != 1 || b != 2 {
				t.Errorf("the calls are %d and %d", a, b)
			}
		})
	}
}

func TestTimeOfTrial(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		aborted, abort := context.WithCancel(context.Background())
		began := time.Now()
		s, tb := begin(t, Trial{Limit: time.Minute, Aborted: aborted})
		resume := s.Pause()
		time.Sleep(time.Second)
		resume()
		if due, paused := s.Due(); paused || due.Sub(began) != time.Minute+time.Second {
			t.Errorf("due after %v, paused: %t", due.Sub(began), paused)
		}
		ctx, cancel := UntilEnd(context.Background(), tb, time.Hour, 3*time.Second)
		defer cancel()
		began = time.Now()
		abort()
		if <-ctx.Done(); time.Since(began) != 3*time.Second {
			t.Errorf("the grace was %v", time.Since(began))
		}
	})
}
