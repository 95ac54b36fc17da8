package hang_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// The tests in barrier_test.go run these, each in a process of its own.

// subjectVar is set in those processes.
const subjectVar = "HANG_TEST_SUBJECT"

func skipUnlessSubject(t *testing.T) {
	if os.Getenv(subjectVar) == "" {
		t.Skip("another test runs this one")
	}
}

// late is well over the time in which dist finds a deadlock.
const late = 2 * time.Second

func meet(ctx context.Context) error { return dist.Self(ctx).Barrier(ctx, "all-up") }

// skipOnLast skips a barrier on the last node.
func skipOnLast(ctx context.Context) error {
	self := dist.Self(ctx)
	if self.Index() < self.Size()-1 {
		if err := meet(ctx); err != nil {
			return err
		}
	}
	return self.Barrier(ctx, "done")
}

// failOnLast also has a heartbeat, which rules out a proof of deadlock.
func failOnLast(ctx context.Context) error {
	self := dist.Self(ctx)
	go func() {
		for self.Context().Err() == nil {
			time.Sleep(10 * time.Millisecond)
		}
	}()
	if self.Index() == self.Size()-1 {
		fmt.Println("printed by the node")
		dist.T(ctx).Error("the replica is empty")
	}
	return skipOnLast(ctx)
}

func refuse(context.Context) error { return errors.New("no quorum") }

// serveMeetings arrives at a barrier for each request.
func serveMeetings(ctx context.Context) error {
	ln, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { ln.Close() })
	return http.Serve(ln, http.HandlerFunc(func(http.ResponseWriter, *http.Request) { meet(ctx) }))
}

//dist:nodes=3
func TestWrongBarrier(t *testing.T) {
	skipUnlessSubject(t)
	dist.Require(t).Do(t.Context(), skipOnLast)
}

//dist:nodes=2
func TestWrongAssertion(t *testing.T) {
	skipUnlessSubject(t)
	dist.Require(t).Do(t.Context(), failOnLast)
}

//dist:nodes=2
func TestWrongName(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Do(t.Context(), meet)
	c.Barrier(t.Context(), "allup")
}

//dist:nodes=2
func TestWrongJoin(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Join("all-up")
	c.Do(t.Context(), meet)
}

//dist:nodes=2
func TestWrongSeparateCalls(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	var wg sync.WaitGroup
	wg.Go(func() { c.Node(0).Do(t.Context(), meet) })
	wg.Go(func() { c.Node(1).Do(t.Context(), refuse) })
	wg.Wait()
}

//dist:nodes=2
func TestWrongChannel(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t).Try()
	errs := make(chan error, 2)
	go func() { errs <- c.Node(0).Do(t.Context(), meet) }()
	go func() { errs <- c.Node(1).Do(t.Context(), refuse) }()
	for range 2 {
		select {
		case <-errs:
		case <-t.Context().Done():
		}
	}
}

//dist:group=api nodes=2 ports=http
//dist:group=worker nodes=2
func TestWrongGroup(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Group("api").Serve(t.Context(), serveMeetings)
	c.Group("worker").Do(t.Context(), skipOnLast)
}

//dist:nodes=2 ports=http
func TestWrongServe(t *testing.T) {
	skipUnlessSubject(t)
	dist.Require(t).Serve(t.Context(), skipOnLast)
}

//dist:nodes=3
func TestWrongAfterFaults(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Node(1).Restart(t.Context())
	c.Node(2).Pause()
	c.Node(0).Do(t.Context(), meet)
}

//dist:nodes=2
func TestWrongInParallel(t *testing.T) {
	skipUnlessSubject(t)
	for _, name := range []string{"a", "b", "c"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dist.Require(t).Do(t.Context(), skipOnLast)
		})
	}
}

//dist:nodes=2
func TestWrongTrial(t *testing.T) {
	skipUnlessSubject(t)
	explore.Run(t, func(t *explore.T) { dist.Require(t).Do(t.Context(), skipOnLast) })
}

//dist:nodes=1
func TestRightSleepingTest(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Join("all-up")
	go func() {
		time.Sleep(late)
		c.Barrier(t.Context(), "all-up")
	}()
	c.Do(t.Context(), meet)
}

func later(f func()) { time.AfterFunc(late, f) }

//dist:nodes=1
func TestRightTimer(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Join("all-up")
	later(func() { c.Barrier(t.Context(), "all-up") })
	c.Do(t.Context(), meet)
}

//dist:nodes=1
func TestRightTimerChannel(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Join("all-up")
	done := make(chan error)
	go func() { done <- c.Do(t.Context(), meet) }()
	select {
	case <-done:
	case <-time.After(late):
	}
	c.Barrier(t.Context(), "all-up")
	<-done
}

// meetInBackground returns before it arrives.
func meetInBackground(ctx context.Context) error {
	ctx = dist.Self(ctx).Context()
	go func() {
		time.Sleep(late)
		meet(ctx)
	}()
	return nil
}

//dist:nodes=1
func TestRightBackground(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Do(t.Context(), meetInBackground)
	c.Barrier(t.Context(), "all-up")
}

func giveUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, late)
	defer cancel()
	meet(ctx)
	return nil
}

//dist:nodes=2
func TestRightDeadline(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Node(0).Do(t.Context(), giveUp)
	ctx, cancel := context.WithTimeout(t.Context(), late)
	defer cancel()
	c.Barrier(ctx, "all-up")
}

//dist:nodes=1
func TestRightSubtests(t *testing.T) {
	skipUnlessSubject(t)
	cluster := sync.OnceValue(func() *dist.Cluster { return dist.Require(t) })
	ctx := t.Context()
	var subtests sync.WaitGroup
	subtests.Go(func() { t.Run("waits", func(*testing.T) { cluster().Barrier(ctx, "all-up") }) })
	subtests.Go(func() {
		t.Run("calls", func(*testing.T) {
			time.Sleep(late)
			cluster().Do(ctx, meet)
		})
	})
	subtests.Wait()
}

// The test might go on to anything, so dist can only describe this hang.
//
//dist:nodes=3 ports=peer
func TestHangs(t *testing.T) {
	skipUnlessSubject(t)
	c := dist.Require(t)
	c.Leave(c.Node(0))
	c.Node(0).Kill()
	c.Link(c.Node(1), c.Node(2)).Cut()
	t.Run("sub", func(t *testing.T) {
		t.Log("said by the subtest")
		go dist.Require(t).Node(1).Do(t.Context(), meet)
		go dist.Require(t).Node(2).Do(t.Context(), failOnLast)
		time.Sleep(time.Hour)
	})
}

//dist:nodes=2
func TestHangsOutsideCalls(t *testing.T) {
	skipUnlessSubject(t)
	go dist.Require(t).Barrier(t.Context(), "all-up")
	time.Sleep(time.Hour)
}

//dist:nodes=3
func TestHangsInTrial(t *testing.T) {
	skipUnlessSubject(t)
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		c.Leave(c.Node(2))
		c.Node(2).Kill()
		c.Node(1).Pause()
		go c.Node(0).Try().Do(t.Context(), meet)
		dist.Eventually(t, late, func(t testing.TB) { t.Error("not yet") })
	})
}
