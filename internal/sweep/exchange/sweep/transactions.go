package sweep

import (
	"context"
	"net/url"
	"slices"

	"github.com/distkit/dist/internal/session/capture"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/session/tenant"
	"github.com/distkit/dist/internal/text/plural"
	"github.com/distkit/dist/runtime/manager"
)

// This file decides when the reaper runs: from the end of one fault to the beginning of the next.

// installReaper finds the cluster's MongoDB servers. remove logs what the reaper has done, since production has no such help.
func (s *sweep) installReaper() (remove func()) {
	if leased := tenant.Current.Get(scope.Named(s.faults.Test())); leased != nil {
		for _, n := range leased.Lease.Nodes {
			if u, err := url.Parse(n.URL()); err == nil && u.Scheme == "mongodb" && isAddrOf(n, u.Host) {
				s.reaper.Servers = append(s.reaper.Servers, u.Host)
			}
		}
	}
	return func() {
		s.t.Helper()
		s.reaper.Stop()
		aborted, err := s.reaper.Result()
		if aborted > 0 {
			capture.Notef(s.t, "explore: aborted %s on MongoDB; in production, each keeps its locks for transactionLifetimeLimitSeconds",
				plural.Of(aborted, "abandoned transaction"))
		}
		if err != nil {
			capture.Notef(s.t, "explore: %v; if retries wait for their locks, lower the server's transactionLifetimeLimitSeconds, and pass it as Lease", err)
		}
	}
}

// isAddrOf keeps the reaper away from a server that a node's URL merely points to.
func isAddrOf(n *manager.Node, addr string) bool {
	return slices.ContainsFunc(n.Ports(), func(port string) bool { return n.Addr(port) == addr })
}

// pauseReaper is for the time of a fault, which may keep a live client from its transaction.
func (s *sweep) pauseReaper(ctx context.Context) (resume func()) {
	s.reaper.Stop()
	// This is several times as long as the whole request takes, and leaves most of their time to the retries.
	grace := s.limits.patience / 3
	return func() { s.reaper.Start(ctx, grace) }
}
