package findings

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
	"github.com/distkit/dist/history"
	"github.com/distkit/dist/internal/sys/load"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// This file is what a user might have written. The long form of TestMarkHidesOnlyItsBug edits a copy of it.

// A bug selects one of the two bugs that each way has.
type bug string

const (
	marked bug = "marked"
	other  bug = "other"
)

// err returns an error that differs between the bugs only in its last word, and between runs in much else.
func (b bug) err() error {
	return fmt.Errorf("pid %d at %s: key %q in %s is %s", os.Getpid(), time.Now().Format(time.UnixDate), string(rune('a'+rand.N(26))), os.TempDir(), b)
}

// A way is a way in which a trial can fail.
type way struct {
	strike func(t *explore.T, n *dist.Node, b bug)
	alone  bool // one trial cannot have both bugs
	long   bool // it is slow, or needs -race or FUSE
}

// timeout is the limit of waits that are meant to time out.
const timeout = 300 * time.Millisecond

var ways = map[string]way{
	"message": {strike: func(t *explore.T, n *dist.Node, b bug) { t.Errorf("%s: %v", n.Name(), b.err()) }},
	"condition": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		if b == marked {
			t.Fatal("wrong")
		}
		if b == other {
			t.Fatal("wrong")
		}
	}},
	"helper": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		expect(t, b != marked)
		expect(t, b != other)
	}},
	"flood": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		for range 1001 {
			t.Error(b.err())
		}
	}, long: true},
	"testify": {strike: func(t *explore.T, _ *dist.Node, b bug) { noError(t, b.err()) }},
	"panic":   {strike: func(t *explore.T, _ *dist.Node, b bug) { dereference(t.Context(), b) }, alone: true},
	"Eventually": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		dist.Eventually(t, timeout, func(t testing.TB) {
			expect(t, b != marked)
			expect(t, b != other)
		})
	}},

	"second check in Eventually": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		dist.Eventually(t, timeout, func(t testing.TB) {
			expect(t, false)
			expect(t, b == marked)
		})
	}, alone: true},
	"EventuallyWithT": {strike: func(t *explore.T, _ *dist.Node, b bug) { eventuallyWithT(t, b != marked, b != other) }, long: true},
	"joined errors": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		t.Error(fmt.Errorf("verify: %w", errors.Join(errors.Join(marked.err(), b.err()), marked.err())))
	}},
	"named invariant": {strike: func(t *explore.T, _ *dist.Node, b bug) { t.Errorf("invariant %s is broken", string(b)) }},

	"call error":            {strike: func(t *explore.T, n *dist.Node, b bug) { dist.Do(t.Context(), n, returnError, b) }},
	"call panic":            {strike: func(t *explore.T, n *dist.Node, b bug) { dist.Do(t.Context(), n, dereference, b) }},
	"check on a node":       {strike: func(t *explore.T, n *dist.Node, b bug) { dist.Do(t.Context(), n, checkOnNode, b) }},
	"panic in cleanup":      {strike: func(t *explore.T, n *dist.Node, b bug) { dist.Do(t.Context(), n, panicInCleanup, b) }},
	"call checked twice":    {strike: func(t *explore.T, n *dist.Node, b bug) { noError(t, dist.Do(t.Context(), n, returnError, b)) }},
	"call panic in testify": {strike: func(t *explore.T, n *dist.Node, b bug) { noError(t, dist.Do(t.Context(), n.Try(), dereference, b)) }},

	"crash":            {strike: func(t *explore.T, n *dist.Node, b bug) { dist.Do(t.Context(), n, crash, b) }},
	"crash in helper":  {strike: func(t *explore.T, n *dist.Node, b bug) { dist.Do(t.Context(), n, crashInHelper, b) }},
	"crash with dump":  {strike: func(t *explore.T, n *dist.Node, b bug) { dist.Do(t.Context(), n, crashWithDump, b) }},
	"log.Fatal":        {strike: func(t *explore.T, n *dist.Node, b bug) { dist.Do(t.Context(), n, logFatal, b) }},
	"broken assertion": {strike: func(t *explore.T, n *dist.Node, b bug) { dist.Do(t.Context(), n, breakAssertion, b) }},
	"data race": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		dist.Do(t.Context(), dist.Require(t).Node(0), race, b) // both in one log
	}, long: true},
	"crash and its consequences": {strike: func(t *explore.T, n *dist.Node, b bug) {
		err := dist.Do(t.Context(), n.Try(), crash, b)
		t.Errorf("get: %v", io.EOF)
		dist.Eventually(t, timeout, func(t testing.TB) { noError(t, err) })
	}},
	"crash and a long wait": {strike: func(t *explore.T, n *dist.Node, b bug) {
		dist.Do(t.Context(), n.Try(), logFatal, b)
		dist.Eventually(t, time.Hour, testing.TB.Fail)
	}, long: true},

	"checker": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		orders, payments := register(t, b == marked), register(t, b == other)
		history.Linearizable(orders, strconv.Itoa, readZero)
		history.Linearizable(payments, strconv.Itoa, readZero)
	}},
	"liveness": {strike: func(t *explore.T, n *dist.Node, b bug) {
		n.Pause() // without any fault, a refusal is a mistake in the test
		n.Resume()
		serveThen(t, b.err)
	}},
	"adapter panic": {strike: func(t *explore.T, n *dist.Node, b bug) {
		serveThen(t, func() error { return dereference(t.Context(), b) })
	}},
	"restart": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		t.Faults(dist.Require(t), explore.Only("kill"), explore.Started(func(context.Context, *dist.Node) error { return b.err() }))
	}, alone: true},
	"undo": {strike: func(t *explore.T, _ *dist.Node, b bug) {
		idle := func(context.Context, *dist.Node) error { return nil }
		t.Faults(dist.Require(t), explore.Only("pause"), explore.Started(idle), explore.Action("drain", func(ctx context.Context, _ *dist.Node) error {
			explore.Undo(ctx, func(context.Context) error { return b.err() })
			return nil
		}))
	}, alone: true, long: true},
	"crash state": {strike: func(t *explore.T, n *dist.Node, _ bug) { explore.Crashes(t, n, writeFile, verifyFile) }, alone: true, long: true},
}

// TestBugs has the bugs that FINDINGS_BUGS lists, in each way. It runs only as a child of other tests.
//
//dist:nodes=2
func TestBugs(t *testing.T) {
	bugs := strings.Fields(os.Getenv("FINDINGS_BUGS"))
	if len(bugs) == 0 {
		t.Skip("other tests run this one")
	}
	load.Assumed = load.Calm // a timeout is to count, however busy other tests keep the machine
	first, _ := strconv.Atoi(os.Getenv("FINDINGS_NODE"))
	for name, w := range ways {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			explore.Run(t, func(t *explore.T) {
				c := dist.Require(t)
				if len(bugs) > 1 { // even if the first ends with Fatal or a panic
					defer w.strike(t, c.Node(1-first), bug(bugs[1]))
				}
				w.strike(t, c.Node(first), bug(bugs[0]))
			})
		})
	}
}

func expect(t testing.TB, ok bool) {
	if !ok {
		t.Error("unexpected")
	}
}

func returnError(_ context.Context, b bug) error { return b.err() }

func checkOnNode(ctx context.Context, b bug) error {
	noError(dist.T(ctx), b.err())
	return nil
}

// dereference has two nil pointers in one function.
func dereference(_ context.Context, b bug) error {
	counts := map[bug]*int{marked: new(int), other: new(int)}
	delete(counts, b)
	*counts[marked]++
	*counts[other]++
	return nil
}

func panicInCleanup(ctx context.Context, b bug) error {
	dist.Self(ctx).Cleanup(func() { dereference(ctx, b) })
	return nil
}

func crash(ctx context.Context, b bug) error {
	go dereference(ctx, b)
	select {}
}

func assert(ok bool) {
	if !ok {
		panic("assertion failed")
	}
}

func crashInHelper(_ context.Context, b bug) error {
	go func() {
		assert(b != marked)
		assert(b != other)
	}()
	select {}
}

func crashWithDump(ctx context.Context, b bug) error {
	debug.SetTraceback("all")
	for range 300 {
		go func() { <-ctx.Done() }()
	}
	return crash(ctx, b)
}

func logFatal(_ context.Context, b bug) error {
	log.Fatal(b.err())
	return nil
}

// breakAssertion writes what Antithesis' SDK would.
func breakAssertion(_ context.Context, b bug) error {
	line := fmt.Appendf(nil, `{"antithesis_assert":{"assert_type":"always","hit":true,"message":%q,"location":{"file":"a.go"}}}`, b)
	return os.WriteFile(os.Getenv("ANTITHESIS_SDK_LOCAL_OUTPUT"), line, 0o600)
}

var term, vote int

func race(_ context.Context, b bug) error {
	var wg sync.WaitGroup
	for i := range 2 {
		wg.Go(func() {
			if b == marked {
				term = i
			} else {
				vote = i
			}
		})
	}
	wg.Wait()
	log.Print(term, vote)
	return nil
}

// register returns a history with reads of more keys than a failure shows.
func register(t testing.TB, wrong bool) *history.History[int, bool] {
	h := history.New[int, bool](t)
	for key := range 30 {
		h.Write(key, func() (bool, error) { return false, nil })
		h.Read(key, func() (bool, error) { return wrong, nil })
	}
	return h
}

func readZero(state, _ int) (int, bool) { return state, false }

// A failing is a store that works for a while.
type failing struct {
	values sync.Map
	puts   atomic.Int64
	then   func() error
}

func (s *failing) Get(_ context.Context, key string) (string, error) {
	v, _ := s.values.LoadOrStore(key, "")
	return v.(string), nil
}

func (s *failing) Put(_ context.Context, key, value string) error {
	if s.puts.Add(1) > 3 {
		return fmt.Errorf("%w: %w", history.ErrNotDone, s.then())
	}
	s.values.Store(key, value)
	return nil
}

func serveThen(t *explore.T, then func() error) {
	s, liveness := &failing{then: then}, timeout
	if testenv.Extended() { // the nodes must also be ready in that time, and e2e/torture/flakes.sh freezes them for up to 2 s
		liveness = 5 * time.Second
	}
	w := workload.Register(t, dist.Require(t), func(*dist.Node) (workload.RegisterClient, error) { return s, nil },
		workload.Clients(1), workload.Timeout(timeout), workload.Liveness(liveness))
	dist.Eventually(t, time.Minute, func(t testing.TB) { expect(t, s.puts.Load() > 3) })
	w.Check()
}

func writeFile(ctx context.Context, _ struct{}) (struct{}, error) {
	defer explore.Ack(ctx, "file")
	return struct{}{}, os.WriteFile(filepath.Join(dist.Self(ctx).Dir(), "file"), []byte("data"), 0o600)
}

func verifyFile(ctx context.Context, acked []string) (struct{}, error) {
	if _, err := os.Stat(filepath.Join(dist.Self(ctx).Dir(), "file")); err != nil && len(acked) > 0 {
		return struct{}{}, bug(os.Getenv("FINDINGS_BUGS")).err()
	}
	return struct{}{}, nil
}
