package clients_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/testenv"
	"github.com/distkit/dist/workload"
)

// This file runs workload.Lock here because only fake time makes realistic TTLs affordable.

type lockServer struct {
	quirk  string
	ttl    time.Duration
	mu     sync.Mutex
	leases map[string]lease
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

// enter locks the mutex, and returns the owner of a lock, if any.
func (s *lockServer) enter(name string) (owner string) {
	time.Sleep(10 * latency)
	s.mu.Lock()
	if l := s.leases[name]; time.Now().Before(l.expiry) || s.quirk == "never expires" || s.quirk == "sessions" {
		return l.owner
	}
	return ""
}

func (s *lockServer) extend(method, name, owner string) {
	length := s.ttl
	switch s.quirk {
	case method + " grants half":
		length /= 2
	case method + " grants a day":
		length = 24 * time.Hour
	case "expires late", "expires late, and extends nothing":
		length += length / 2
	}
	s.leases[name] = lease{owner, time.Now().Add(length)}
}

func (l *locker) Acquire(_ context.Context, name, owner string) (uint64, bool, error) {
	free := l.enter(name) == ""
	defer l.mu.Unlock()
	if free {
		l.name, l.owner = name, owner
		l.extend("Acquire", name, owner)
	}
	return 0, free, nil
}

func (l *locker) Renew(_ context.Context, name, owner string) (bool, error) {
	holder := l.enter(name)
	defer l.mu.Unlock()
	held := holder == owner || l.quirk == "renews a free lock" && holder == "" || l.quirk == "renews for anyone" && holder != ""
	if held && !strings.HasSuffix(l.quirk, "extends nothing") {
		l.extend("Renew", name, owner)
	}
	return held, nil
}

func (l *locker) Release(_ context.Context, name, owner string) error {
	held := l.enter(name) == owner
	defer l.mu.Unlock()
	switch {
	case l.quirk == "releases nothing":
	case held, l.quirk == "releases for anyone":
		delete(l.leases, name)
	case l.quirk == "rejects a late release":
		return errors.New("already expired")
	}
	return nil
}

func (l *locker) Close() error {
	if l.quirk == "sessions" {
		return l.Release(context.Background(), l.name, l.owner)
	}
	return nil
}

// checkLock runs the shortest possible test of a lock, and returns its duration.
func (s *system) checkLock(quirk string, ttl time.Duration, opts ...workload.Option) time.Duration {
	began, server := time.Now(), &lockServer{quirk: quirk, ttl: ttl, leases: make(map[string]lease)}
	dial := func(*dist.Node) (workload.LockClient, error) { return &locker{lockServer: server}, nil }
	workload.Lock(s.tb, s.cluster, workload.Leased, ttl, dial, append(opts, workload.Seed(1))...).Check()
	return time.Since(began)
}

// wantUnmet checks the names and causes of the items that the trial has not met.
func (s *system) wantUnmet(want ...string) {
	s.t.Helper()
	var got []string
	for _, item := range s.tb.scope.Tally.Counts().EvidenceItems.Unmet() {
		got = append(got, item.Name()+" "+string(item.Cause))
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("got the unmet items %q, want %q", got, want)
	}
}

//dist:nodes=3 reuse
func TestLongTTL(t *testing.T) {
	testenv.NeedExtended(t)
	const ttl = 8 * time.Second
	c := dist.Require(t)
	for quirk, ttls := range map[string]float64{"none": 1.3, "rejects a late release": 1.3, "sessions": 1.3, "expires late": 1.8} {
		simulate(t, c, quirk, func(t *testing.T, s *system) {
			took := s.checkLock(quirk, ttl)
			s.tb.want(passes, "")
			s.wantUnmet()
			if took.Seconds() > ttls*ttl.Seconds()+5 || !s.tb.scope.Waited() {
				t.Errorf("it took %v; waited: %t", took, s.tb.scope.Waited())
			}
		})
	}
	for _, test := range []struct {
		quirk   string
		ttl     time.Duration
		anomaly string
	}{
		{"extends nothing", ttl, "overlapping leases"},
		{"expires late, and extends nothing", ttl, "overlapping leases"},
		{"releases for anyone", 30 * time.Second, "overlapping leases"},
		{"Acquire grants half", ttl, "overlapping leases"},
		{"Renew grants half", ttl, "overlapping leases"},
		{"never expires", 30 * time.Second, "stuck lock"},
		{"Acquire grants a day", ttl, "stuck lock"},
		{"Renew grants a day", ttl, "stuck lock"},
		{"renews a free lock", ttl, "two holders"},
		{"renews for anyone", ttl, "overlapping leases"},
	} {
		simulate(t, c, test.quirk, func(t *testing.T, s *system) {
			s.checkLock(test.quirk, test.ttl, workload.Liveness(liveness))
			s.tb.want(finding.Violation, test.anomaly)
		})
	}
	simulate(t, c, "one client", func(t *testing.T, s *system) {
		s.checkLock("none", 30*time.Second, workload.Clients(1))
		s.tb.want(passes, "")
		s.wantUnmet()
	})
	simulate(t, c, "releases nothing", func(t *testing.T, s *system) {
		s.checkLock("releases nothing", ttl)
		s.tb.want(finding.Unknown, "Release never freed a lock")
	})
}

//dist:nodes=3 reuse
func TestNoTimeForLeases(t *testing.T) {
	c := dist.Require(t)
	for name, test := range map[string]struct {
		ttl   time.Duration
		trial scope.Trial
		cause string
	}{
		"a brief trial":     {30 * time.Second, scope.Trial{Limit: time.Hour, Brief: true}, "chance"},
		"the trial's limit": {30 * time.Second, scope.Trial{Limit: time.Minute}, "chance"},
		"a TTL of minutes":  {2 * time.Minute, scope.Trial{Limit: time.Hour}, "always"},
	} {
		simulate(t, c, name, func(t *testing.T, s *system) {
			test.trial.Name, test.trial.Aborted = t.Name()+"/limited", t.Context()
			s.tb.scope = scope.Begin(test.trial)
			t.Cleanup(s.tb.scope.End)
			if took := s.checkLock("none", test.ttl); took > 5*time.Second || s.tb.scope.Waited() {
				t.Errorf("it took %v; waited: %t", took, s.tb.scope.Waited())
			}
			s.tb.want(passes, "")
			s.wantUnmet("lease:expiry "+test.cause, "lease:late-release "+test.cause, "lease:renewal "+test.cause)
		})
	}
	simulate(t, c, "a TTL of minutes, and as much Liveness", func(t *testing.T, s *system) {
		s.checkLock("none", 61*time.Second, workload.Liveness(61*time.Second), workload.Clients(1))
		s.tb.want(passes, "")
		s.wantUnmet()
	})
}
