package search

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/workload"
)

// A stream does not deliver its tenth event.
type stream struct {
	mu     sync.Mutex
	events []workload.Event
}

func (s *stream) Publish(_ context.Context, key, value string) (uint64, error) {
	time.Sleep(5 * time.Millisecond) // for a short history
	s.mu.Lock()
	defer s.mu.Unlock()
	position := uint64(len(s.events) + 1)
	s.events = append(s.events, workload.Event{Position: position, Key: key, Value: value})
	return position, nil
}

func (s *stream) Watch(ctx context.Context, after uint64, emit func(workload.Event)) error {
	for pace := time.Tick(time.Millisecond); ctx.Err() == nil; <-pace {
		s.mu.Lock()
		events := s.events[min(int(after), len(s.events)):]
		s.mu.Unlock()
		for _, e := range events {
			if after = e.Position; after != 10 {
				emit(e)
			}
		}
	}
	return ctx.Err()
}

// TestStream has saved ../stream.jsonl.gz. It has no fix.
//
//dist:nodes=1
func TestStream(t *testing.T) {
	s := new(stream)
	dial := func(*dist.Node) (workload.StreamClient, error) { return s, nil }
	w := workload.Stream(t, dist.Require(t), workload.NoGaps, dial, workload.Clients(2), workload.Liveness(5*time.Second))
	w.Await(30)(t.Context())
	w.Check()
}

// locks grants every request, even for a lock that is taken.
type locks struct {
	mu    sync.Mutex
	token uint64
}

func (l *locks) Acquire(context.Context, string, string) (uint64, bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.token++
	return l.token, true, nil
}

func (*locks) Renew(context.Context, string, string) (bool, error) { return true, nil }

func (*locks) Release(context.Context, string, string) error { return nil }

// TestLock has saved ../lock.jsonl.gz. It has no fix.
//
//dist:nodes=1
func TestLock(t *testing.T) {
	l := new(locks)
	dial := func(*dist.Node) (workload.LockClient, error) { return l, nil }
	w := workload.Lock(t, dist.Require(t), workload.Leased, 200*time.Millisecond, dial, workload.Clients(4), workload.Liveness(5*time.Second))
	w.Await(60)(t.Context())
	w.Check()
}
