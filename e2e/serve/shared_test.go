//go:build linux

package serve

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
)

func meet(ctx context.Context) error { return dist.Self(ctx).Barrier(ctx, "met") }

// leaveVariable fails if the call of an earlier test has left its variable behind.
func leaveVariable(ctx context.Context) error {
	if os.Getenv("OF_ONE_TEST") != "" {
		return errors.New("the cleanups of an earlier test have not run")
	}
	dist.T(ctx).Setenv("OF_ONE_TEST", "1")
	return nil
}

// shareGreeters is the body of the tests that share a cluster. Whichever comes first starts the servers.
func shareGreeters(t *testing.T) {
	t.Parallel()
	c, ctx := dist.Require(t), t.Context()
	c.Serve(ctx, greet)
	for _, n := range c.Nodes() {
		wantGreeting(t, n, "+")
	}
	c.Do(ctx, meet)
	c.Do(ctx, leaveVariable)
	if c.Node(0).Try().Kill() == nil {
		t.Error("a shared node was killed")
	}
}

// An idle cluster gives way to other tests that need the machine, so this one has a quota of its own.
//
//dist:nodes=2 ports=greet shared
func TestSharedServerIsFoundRunning(t *testing.T) {
	if testenv.RunWithOwnQuota(t) {
		return
	}
	pids := make(map[int]bool)
	for range 3 {
		t.Run("turn", func(t *testing.T) {
			c := dist.Require(t)
			c.Serve(t.Context(), greet)
			c.Do(t.Context(), leaveVariable)
			dist.Do(t.Context(), c, isInTest, t.Name())
			wantGreeting(t, c.Node(0), "+")
			pids[c.Node(0).PID()] = true
		})
	}
	if len(pids) != 1 {
		t.Errorf("node-1 has had the processes %v, want one", pids)
	}
}

// rounds counts the barriers that inLockstep has passed on this node.
var rounds atomic.Int64

// inLockstep keeps meeting the other nodes, so one of them is nearly always waiting. It fails if a node is left behind.
func inLockstep(ctx context.Context) error {
	for {
		if err := dist.Self(ctx).Barrier(ctx, fmt.Sprint("round ", rounds.Load()%3)); err != nil {
			return err
		}
		rounds.Add(1)
	}
}

func roundsSoFar(context.Context, struct{}) (int64, error) { return rounds.Load(), nil }

//dist:nodes=2 shared
func TestSharedServerWaitsAtBarrierBeyondItsTest(t *testing.T) {
	if testenv.RunWithOwnQuota(t) {
		return
	}
	var earlier int64
	for range 20 {
		t.Run("turn", func(t *testing.T) {
			c := dist.Require(t)
			c.Serve(t.Context(), inLockstep)
			dist.Eventually(t, 10*time.Second, func(t testing.TB) {
				now, err := dist.Call(t.Context(), c.Node(0), roundsSoFar, struct{}{})
				if err != nil || now <= earlier+1 {
					t.Fatalf("node-1 has had %d rounds (%v), and had %d in the previous test", now, err, earlier)
				}
				earlier = now
			})
		})
	}
}

func isInTest(ctx context.Context, want string) error {
	if got := dist.T(ctx).Name(); got != want {
		return fmt.Errorf("the node is in %s, want %s", got, want)
	}
	return nil
}

//dist:nodes=2 ports=greet shared
func TestSharedOne(t *testing.T) { shareGreeters(t) }

//dist:nodes=2 ports=greet shared
func TestSharedTwo(t *testing.T) { shareGreeters(t) }

//dist:nodes=2 ports=greet shared
func TestSharedThree(t *testing.T) { shareGreeters(t) }

// shareWithSubtests gives up its slot of package testing while it holds its cluster.
func shareWithSubtests(t *testing.T) {
	if os.Getenv(envSubject) != "subtests" {
		t.Skip("TestSharingWithParallelSubtests runs this one")
	}
	t.Parallel()
	c := dist.Require(t)
	c.Serve(t.Context(), greet)
	t.Run("subtest", func(t *testing.T) {
		t.Parallel()
		wantGreeting(t, c.Node(0), "+")
	})
}

//dist:nodes=1 ports=greet shared
func TestSubtestsOne(t *testing.T) { shareWithSubtests(t) }

//dist:nodes=1 ports=greet shared
func TestSubtestsTwo(t *testing.T) { shareWithSubtests(t) }

func TestSharingWithParallelSubtests(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	cmd := subject(t, "subtests")
	cmd.Args = append(cmd.Args, "-test.run=^TestSubtests", "-test.parallel=1", "-test.timeout=1m", "-test.v")
	if out, err := cmd.CombinedOutput(); err != nil || strings.Count(string(out), "--- PASS") != 4 {
		t.Errorf("%v:\n%s", err, out)
	}
}
