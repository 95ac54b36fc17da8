package states

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

// A bank has the balance of each node, so that a transfer takes no time.
type bank struct {
	mu       sync.Mutex
	balances [3]int
}

func (b *bank) transfer(from, to int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.balances[from]--
	b.balances[to]++
}

func (b *bank) balance(_ context.Context, n *dist.Node) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.balances[n.Index()], nil
}

//dist:nodes=3 embedded simulate
func TestRoundIsOneInstant(t *testing.T) {
	c, b := dist.Require(t), new(bank)
	dist.Observe(c, "balance", b.balance).Always("the sum is 0", func(seen map[*dist.Node]int) error {
		sum := 0
		for _, n := range c.Nodes() {
			sum += seen[n]
		}
		if len(seen) == c.Size() && sum != 0 {
			return fmt.Errorf("it is %d", sum)
		}
		return nil
	})
	for i := range 200 {
		b.transfer(i%3, (i+1)%3)
		time.Sleep(5 * time.Millisecond)
	}
}

// observeValue has each node answer with the same variable.
func observeValue(c *dist.Cluster, value *atomic.Int64) *dist.Observation[int64] {
	return dist.Observe(c, "value", func(context.Context, *dist.Node) (int64, error) { return value.Load(), nil })
}

func isZero(seen map[*dist.Node]int64) error {
	for _, value := range seen {
		if value != 0 {
			return fmt.Errorf("it is %d at 127.0.2.0:80", value)
		}
	}
	return nil
}

//dist:nodes=3
func TestNodeThatIsDownIsNotAsked(t *testing.T) {
	c := dist.Require(t)
	var isDead, hasTwo atomic.Bool
	dist.Observe(c, "life", func(_ context.Context, n *dist.Node) (bool, error) {
		return n == c.Node(0) && isDead.Load(), nil
	}).Always("no ghost", func(seen map[*dist.Node]bool) error {
		if seen[c.Node(0)] {
			return errors.New("a dead node has answered")
		}
		hasTwo.Store(len(seen) == 2)
		return nil
	})
	c.Node(0).Kill()
	isDead.Store(true)
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if !hasTwo.Load() {
			t.Error("no round has had the other two nodes")
		}
	})
}

// TestFlawed fails in the way that FLAW names.
//
//dist:nodes=3
func TestFlawed(t *testing.T) {
	flaw := os.Getenv("FLAW")
	if flaw == "" {
		t.Skip("FLAW is not set")
	}
	c, value := dist.Require(t), new(atomic.Int64)
	answering := func(answers func(*dist.Node) bool) *dist.Observation[int64] {
		return dist.Observe(c, "value", func(_ context.Context, n *dist.Node) (int64, error) {
			if !answers(n) {
				return 0, errors.New("not now")
			}
			return 0, nil
		})
	}
	untilFailed := func() {
		dist.Eventually(t, time.Minute, func(attempt testing.TB) {
			if !t.Failed() {
				attempt.Error("the check has not failed")
			}
		})
	}
	switch flaw {
	case "at-the-end":
		observeValue(c, value).Always("zero", isZero)
		value.Store(7)
	case "only-before-a-fault":
		observeValue(c, value).Always("zero", isZero)
		value.Store(7)
		c.Node(0).Kill()
		value.Store(0)
	case "falls-apart":
		var hasHeld atomic.Bool
		observeValue(c, value).Converges("zero", 50*time.Millisecond, func(seen map[*dist.Node]int64) error {
			if hasHeld.Swap(true) {
				value.Store(7)
			}
			return isZero(seen)
		})
		untilFailed()
	case "silent":
		answering(func(n *dist.Node) bool { return n != c.Node(1) }).Converges("zero", 50*time.Millisecond, isZero)
		untilFailed()
	case "one-answers":
		answering(func(n *dist.Node) bool { return n == c.Node(1) }).Always("zero", isZero)
	case "one-is-silent":
		answering(func(n *dist.Node) bool { return n != c.Node(1) }).Always("zero", isZero)
	case "silent-after-a-fault":
		answering(func(*dist.Node) bool { return value.Load() == 0 }).Always("zero", isZero)
		time.Sleep(time.Second)
		value.Store(1)
		c.Node(0).Kill()
	case "too-short-after-a-fault":
		observeValue(c, value).Converges("zero", 3*time.Second, isZero)
		time.Sleep(4 * time.Second)
		c.Node(0).Kill()
	case "resumed":
		answering(func(*dist.Node) bool {
			time.Sleep(time.Duration(value.Load()) * time.Hour)
			return true
		})
		c.Node(1).Pause()
		value.Store(1)
		c.Node(1).Resume()
		t.Error("something else")
	case "too-short":
		observeValue(c, value).Converges("zero", time.Hour, isZero)
	case "panic":
		answering(func(*dist.Node) bool { panic("no server") }).Always("zero", isZero)
	case "other-failure":
		state := &struct{ Terms map[string]*int }{map[string]*int{"vote": new(4)}}
		dist.Observe(c, "raft", func(context.Context, *dist.Node) (any, error) { return state, nil })
		c.Node(2).Kill()
		t.Error("something else")
	case "busy":
		type status struct{ Term, Commit int64 }
		dist.Observe(c, "raft", func(context.Context, *dist.Node) (status, error) {
			n := value.Add(1)
			return status{n / 9000, n}, nil
		}).Always("it is young", func(seen map[*dist.Node]status) error {
			if seen[c.Node(0)].Commit > 30_000 {
				return errors.New("it has changed 10,000 times")
			}
			return nil
		})
		for i := 0; i < 1000 && !t.Failed(); i++ {
			time.Sleep(time.Minute)
		}
	}
}

// TestFailureEndsTheSteps fails as soon as a node is down.
//
//dist:nodes=3 embedded
func TestFailureEndsTheSteps(t *testing.T) {
	if os.Getenv("FLAW") != "any-kill" {
		t.Skip("FLAW is not any-kill")
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		embed(t, c).Always("all are up", func(seen map[*dist.Node]View) error {
			if len(seen) < c.Size() {
				return errors.New("one is missing")
			}
			return nil
		})
		t.Faults(c, explore.Only("kill"))
	})
}

//dist:nodes=3 embedded simulate
func TestRoundMayBeSlow(t *testing.T) {
	dist.Observe(dist.Require(t), "value", func(ctx context.Context, _ *dist.Node) (int64, error) {
		select {
		case <-time.After(3 * time.Second):
			return 0, nil
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}).Converges("zero", 20*time.Second, isZero)
	time.Sleep(time.Minute)
}

// TestFlawedSearch adds its check too late.
//
//dist:nodes=3 embedded
func TestFlawedSearch(t *testing.T) {
	if os.Getenv("FLAW") != "late-check" {
		t.Skip("FLAW is not late-check")
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		views := embed(t, c)
		t.Faults(c, explore.Only("kill"))
		views.Converges("anything", time.Minute, func(map[*dist.Node]View) error { return nil })
	})
}

// crashes has the ways in which a client can end the test's process.
var crashes = map[string]func(){
	"panic":       func() { panic("a peer is gone") },
	"fatal-error": func() { new(sync.Mutex).Unlock() },
	"exit":        func() { log.Fatal("a peer is gone") },
}

// TestClientCrashes has a client that crashes, in the way that FLAW names, when it finds a node down. With IN=observation, the
// function of an observation crashes instead, once a node has been down.
//
//dist:nodes=3 embedded
func TestClientCrashes(t *testing.T) {
	crash := crashes[os.Getenv("FLAW")]
	if crash == nil {
		t.Skip("FLAW names no crash")
	}
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		embed(t, c)
		var wasDown atomic.Bool
		react := crash
		if os.Getenv("IN") == "observation" {
			react = func() { wasDown.Store(true) }
		}
		dist.Observe(c, "nothing", func(context.Context, *dist.Node) (int, error) {
			if wasDown.Load() {
				crash()
			}
			return 0, nil
		}).Always("anything", func(map[*dist.Node]int) error { return nil })
		go func() {
			for t.Context().Err() == nil {
				if conn, err := net.Dial("tcp", "node-1:7000"); err != nil {
					react()
				} else {
					conn.Close()
				}
				time.Sleep(50 * time.Millisecond)
			}
		}()
		t.Faults(c, explore.Only("kill"))
	})
}
