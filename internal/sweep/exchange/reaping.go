package exchange

import (
	"context"

	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/text/plural"
)

// This file decides when the reaper runs: from the end of one fault to the beginning of the next.

// installReaper finds the cluster's MongoDB servers. remove logs what the reaper has done, since production has no such help.
func (s *sweep) installReaper() (remove func()) {
	s.reaper.Servers = s.MongoDB()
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

// pauseReaper is for the time of a fault, which may keep a live client from its transaction.
func (s *sweep) pauseReaper(ctx context.Context) (resume func()) {
	s.reaper.Stop()
	// This is several times as long as the whole request takes, and leaves most of their time to the retries.
	grace := s.limits.waitTimeout / 3
	return func() { s.reaper.Start(ctx, grace) }
}
