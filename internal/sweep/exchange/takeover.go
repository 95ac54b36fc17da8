package exchange

import (
	"cmp"
	"context"
	"slices"

	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// This file deals with the broken runs that may have passed only because another worker has done the job. Several nodes are the
// test's own choice, and may cover for each other. But copies are dist's doing, so those runs are repeated with one copy.

// A takeover names the target of such a run in any script.
type takeover struct {
	label string
	way   tap.Way
}

// noteTakeover examines a broken run that has passed. If its first call has failed, the retry may have done the job.
func (s *sweep) noteTakeover(r *run) {
	if s.Opener == nil || !s.knowsSenders() || len(r.calls) > 1 {
		return
	}
	isOfWorker := func(e *tap.Exchange) bool { return e.IsWork() && e.MayHaveID() && e.Link.From != s.first() }
	if s.unseen.CheckHasWorker || slices.ContainsFunc(slices.Concat(r.recording.Exchanges, s.latest.Exchanges), isOfWorker) {
		s.takeovers = append(s.takeovers, takeover{r.turn.Label(), r.way})
	}
}

// repeatWithOne begins the sweep's results anew, and reports those of the takeovers with one copy.
func (s *sweep) repeatWithOne(ctx context.Context, chosen selection) error {
	s.t.Helper()
	takeovers := s.takeovers
	if err := s.Opener.KeepOne(ctx); err != nil {
		return err
	}
	s.Subject, s.results, s.isRepeat = single{s.Subject}, results{}, true
	s.progress.Store(new("recording the request with one copy"))
	if err := s.record(ctx); err != nil {
		return err
	}
	s.limits.waitTimeout *= soloRounds
	targets, err := s.targets(chosen)
	if err != nil {
		return err
	}
	targets = slices.DeleteFunc(targets, func(t target) bool {
		return !chosen.isReplay() && !slices.Contains(takeovers, takeover{t.turn.Label(), t.way})
	})
	err = s.breakAll(ctx, targets, chosen)
	s.report(len(targets))
	return cmp.Or(err, s.lackOfEvidence())
}
