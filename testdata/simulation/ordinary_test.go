package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/nemesis"
	"github.com/distkit/dist/workload"
)

// This file has the simulated tests that are not searches.

// firstSeed is the one with which go test begins.
const firstSeed = "3377699720527873"

//dist:nodes=2 simulate
func TestSubtests(t *testing.T) {
	t.Parallel()
	fmt.Println("simulated:", isSimulated())
	t.Attr("owner", "the storage team")
	for _, name := range []string{"same", "same", "", "same/deeper", "two words"} {
		t.Run(name, func(t *testing.T) {
			if name != "same/deeper" { // going by its name, dist would give it the cluster of a running "same"
				t.Parallel()
			}
			dist.Require(t).Node(0).Kill()
			t.Run("skipped", func(t *testing.T) { t.Skip("not today") })
		})
	}
	t.Run("last", func(t *testing.T) {
		if os.Getenv("WAY") == "fail" && os.Getenv("DIST_SEED") != firstSeed {
			t.Error("only the first seed passes")
		}
	})
}

//dist:nodes=1 simulate
func TestNemesis(t *testing.T) {
	c := dist.Require(t)
	w := workload.Register(t, c, func(n *dist.Node) (workload.RegisterClient, error) { return register{n}, nil })
	nemesis.Run(t, c, nemesis.Options{Rounds: 2}, nemesis.Pause(nemesis.Any))
	w.Check()
}

//dist:nodes=1 simulate=only
func TestAnHour(t *testing.T) {
	c := dist.Require(t)
	before := must(dist.Call(t.Context(), c.Node(0), sleep, 0))
	time.Sleep(time.Hour)
	if passed := must(dist.Call(t.Context(), c.Node(0), sleep, 0)).Sub(before); passed < time.Hour {
		t.Errorf("only %v have passed on the node", passed)
	}
}

func tick(ctx context.Context) error {
	defer must(dist.Self(ctx).Listen("idle")).Close()
	for ctx.Err() == nil {
		time.Sleep(12 * time.Millisecond)
	}
	return nil
}

// hidden has what distgen would report, or would recognize as a search.
var hidden = map[string]func(*testing.T){}

func init() {
	hidden["sweep"] = func(t *testing.T) { explore.Crashes(t, nil, nil, nil) }
	hidden["search"] = func(t *testing.T) {
		t.Parallel()
		explore.Run(t, func(t *explore.T) { dist.Require(t) })
	}
}

//dist:nodes=2 ports=idle simulate
func TestWay(t *testing.T) {
	way := os.Getenv("WAY")
	if hidden[way] != nil {
		hidden[way](t)
		return
	}
	c, ctx := dist.Require(t), t.Context()
	switch way {
	case "rare":
		if rand.N(50) == 0 {
			t.Error("one seed in fifty")
		}
	case "yield":
		c.Node(0).Do(ctx, depositTwice)
	case "events", "events-fail":
		c.Node(0).Do(ctx, useEachKindOfEvent)
		if way == "events-fail" {
			t.Error("so that there is a record")
		}
	case "own-variables":
		c.Do(ctx, useOwnVariables)
		c.Node(1).Kill()
		c.Node(1).Restart(ctx)
		c.Node(1).Do(ctx, useOwnVariables)
	case "race-on-node":
		c.Node(0).Do(ctx, countWithoutLock)
	case "race-in-test":
		countWithoutLock(ctx)
	case "date":
		c.Node(0).Do(ctx, meetLimit)
	case "gap":
		c.Isolate(c.Node(0))
	case "skip":
		t.Skip("not today")
	case "skip-later":
		if os.Getenv("DIST_SEED") != firstSeed {
			t.SkipNow()
		}
	case "panic":
		panic("in the test")
	case "exit":
		os.Exit(0)
	case "synctest":
		call := func() { c.Node(0).Do(ctx, doNothing) } // out of distvet's sight
		synctest.Test(t, func(*testing.T) { call() })
	case "week":
		c.Serve(ctx, tick)
		time.Sleep(7 * 24 * time.Hour)
	case "hang":
		c.Serve(ctx, tick)
		select {}
	}
}

//dist:nodes=2 ports=idle simulate
func TestBesideBubble(t *testing.T) {
	c, ctx, start := dist.Require(t), t.Context(), time.Now()
	c.Serve(ctx, tick)
	called := make(chan error)
	go func() {
		time.Sleep(time.Minute)
		called <- c.Node(0).Do(ctx, doNothing)
	}()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		go func() {
			if err := <-called; err != nil || time.Since(start) != 0 {
				t.Errorf("the call has returned %v after %v in the bubble", err, time.Since(start))
			}
		}()
		time.Sleep(time.Hour)
	})
	if took := time.Since(start); took < time.Minute || took >= time.Hour {
		t.Errorf("the bubble has taken %v", took)
	}
}

func doNothing(context.Context) error { return nil }

// The next two tests fall back if their program is given init commands.

//dist:nodes=1 program=server simulate
func TestEitherMode(t *testing.T) { dist.Require(t) }

//dist:nodes=1 program=server simulate=only
func TestNeverReal(t *testing.T) { dist.Require(t) }

// TestFormerSearch is what an outdated bootstrap makes of a test that no longer searches.
//
//dist:nodes=1 simulate
func TestFormerSearch(t *testing.T) {
	dist.Require(t)
	_ = explore.Run
}
