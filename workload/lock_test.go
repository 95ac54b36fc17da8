package workload_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

const (
	ttl     = 50 * time.Millisecond
	longTTL = 10 * ttl // even on a busy machine, others ask for a released lock before it expires
)

// A lockServer is an in-memory lock service.
type lockServer struct {
	quirk   string
	mu      sync.Mutex
	leases  map[string]lease
	token   uint64
	stolen  map[string]lease // leases that a client other than their owner has released, until the owner releases them
	strikes atomic.Int64     // calls in which the bug was visible to the clients
}

type lease struct {
	owner  string
	expiry time.Time
}

// A locker is an adapter. It remembers its last hold.
type locker struct {
	*lockServer
	name, owner string
}

// holder returns the owner of a lock, if any, with the mutex held.
func (s *lockServer) holder(name string) string {
	roundTrip()
	s.mu.Lock()
	if l := s.leases[name]; time.Now().Before(l.expiry) || s.quirk == "never expires" {
		return l.owner
	}
	return ""
}

func (s *lockServer) extend(name, owner string) {
	length := ttl
	switch s.quirk {
	case "expires early":
		length /= 3
	case "releases nothing":
		length = longTTL
	}
	s.leases[name] = lease{owner, time.Now().Add(length)}
}

func (l *locker) Acquire(_ context.Context, name, owner string) (uint64, bool, error) {
	taken := l.holder(name) != ""
	defer l.mu.Unlock()
	switch {
	case taken && l.quirk == "refuses by an error":
		return 0, false, errors.New("taken")
	case taken && l.quirk != "grants all":
		return 0, false, nil
	case l.quirk == "forgets its tokens":
		l.token %= 10
	}
	if time.Until(l.stolen[name].expiry) > ttl/2 { // the margin is for replies that a busy machine delays
		l.strikes.Add(1)
	}
	l.name, l.owner = name, owner
	l.extend(name, owner)
	l.token++
	return l.token, true, nil
}

func (l *locker) Renew(_ context.Context, name, owner string) (bool, error) {
	holder := l.holder(name)
	held := holder == owner || l.quirk == "grants all" || l.quirk == "renews free locks" && holder == ""
	defer l.mu.Unlock()
	if held && l.leases[name].owner != owner { // a client can detect this only if another client has held the lock since
		l.strikes.Add(1)
	}
	if owner != l.owner {
		panic("another adapter has acquired the lock")
	}
	switch {
	case l.quirk == "stops renewing" && l.token > 10:
		return false, errors.New("no such script")
	case held && l.quirk == "renews for ever":
		l.leases[name] = lease{owner, time.Now().Add(time.Hour)}
	case held && l.quirk != "does not extend":
		l.extend(name, owner)
	}
	return held, nil
}

func (l *locker) Release(_ context.Context, name, owner string) error {
	holder := l.holder(name)
	held := holder == owner || l.quirk == "releases for anyone"
	if held && holder != owner && holder != "" {
		l.stolen[name] = l.leases[name]
	} else if l.stolen[name].owner == owner {
		delete(l.stolen, name)
	}
	defer l.mu.Unlock()
	if l.quirk == "cannot release" {
		return errors.ErrUnsupported
	}
	if held && l.quirk != "releases nothing" {
		delete(l.leases, name)
	}
	return nil
}

func (l *locker) Close() error {
	if l.quirk == "sessions" {
		return l.Release(context.Background(), l.name, l.owner)
	}
	return nil
}

func TestLock(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	for _, test := range []struct {
		quirk  string
		tenure workload.Tenure
		ttl    time.Duration
		ops    int
		want   []string
	}{
		{"none", workload.Leased, ttl, 600, nil},
		{"sessions", workload.Leased, ttl, 600, nil},
		{"expires early", workload.Revocable, ttl, 600, nil},
		{"expires early", workload.Leased, ttl, 1000, []string{"): overlapping leases", "-workload lock -model leased"}},
		{"does not extend", workload.Leased, ttl, 1000, []string{"overlapping leases", "lost lease"}},
		{"grants all", workload.Revocable, ttl, 1, []string{"): two holders"}},
		{"forgets its tokens", workload.Revocable, ttl, 600, []string{"reused token", "token regression"}},
		{"never expires", workload.Leased, ttl, 1, []string{"): stuck lock"}},
		{"renews for ever", workload.Leased, ttl, 1, []string{"): stuck lock"}},
		{"stops renewing", workload.Leased, ttl, 1, []string{"the final read made no progress", "no such script"}},
		{"refuses by an error", workload.Leased, ttl, 1, []string{"not checked: Acquire never returned false"}},
		{"releases nothing", workload.Leased, longTTL, 600, []string{"Release never freed a lock"}},
		{"cannot release", workload.Leased, ttl, 1000, []string{"calls of Release returned an error"}},
		{"none", workload.Leased, 5, 1, []string{"the TTL is 5ns"}},
	} {
		t.Run(test.quirk, func(t *testing.T) {
			t.Parallel()
			c, j, s := dist.Require(t, dist.Nodes(1)), &judge{TB: t}, &lockServer{quirk: test.quirk, leases: make(map[string]lease)}
			dial := func(*dist.Node) (workload.LockClient, error) { return &locker{lockServer: s}, nil }
			w := workload.Lock(j, c, test.tenure, test.ttl, dial, waitTimeout(test.want))
			_ = w.Await(test.ops)(t.Context()) // Check reports a mistake
			w.Check()
			j.want(test.want...)
		})
	}
}

// These bugs show only if a holder wakes up too late, which depends on chance.
func TestLateHolders(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	const strikes = 3 // the clients cannot prove one whose calls overlap, as they do on a busy machine
	for _, quirk := range []string{"releases for anyone", "renews free locks"} {
		t.Run(quirk, func(t *testing.T) {
			t.Parallel()
			c, j, s := dist.Require(t, dist.Nodes(1)), &judge{TB: t}, &lockServer{quirk: quirk, leases: make(map[string]lease), stolen: make(map[string]lease)}
			w := workload.Lock(j, c, workload.Leased, ttl, func(*dist.Node) (workload.LockClient, error) { return &locker{lockServer: s}, nil })
			dist.Eventually(t, 3*time.Minute, func(t testing.TB) {
				if n := s.strikes.Load(); n < strikes {
					t.Errorf("the bug has struck only %d times", n)
				}
			})
			w.Check()
			j.want("invalid (lock, leased)") // which anomaly it is depends on the timing
		})
	}
}
