package sweep

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/search/exchange"
)

// recordings is how many recorded runs the script is built from.
const recordings = 5

// record warms the nodes up, and makes the script.
func (s *sweep) record(ctx context.Context) (err error) {
	s.limits = limits{patience: firstPatience}
	var checks []time.Duration
	plain := func(n *dist.Node) (*run, error) {
		r := s.newRun()
		err := r.once(ctx, n)
		checks = append(checks, r.checkTook)
		if err == nil && r.failure != nil {
			err = r.unprovoked(fmt.Sprint("the scenario fails without any fault, in run ", len(checks)))
		}
		return r, err
	}
	for _, n := range []*dist.Node{s.second(), s.first(), s.first()} {
		if _, err := plain(n); err != nil {
			return err
		}
	}

	// A slow check may have waited for background work, which belongs in the recordings. Skip the first check, which ran on
	// cold nodes.
	s.limits.linger = min(minLinger+2*slices.Max(checks[1:]), maxLinger)
	var recorded []*exchange.Recording
	var slowest time.Duration
	for discarded := 0; len(recorded) < recordings; {
		r, err := plain(s.first())
		if err != nil {
			return err
		}
		if r.checkTook > 2*slices.Min(checks)+minLinger/2 && discarded < recordings {
			s.limits.linger = min(s.limits.linger+2*r.checkTook, maxLinger)
			discarded++
			continue
		}
		recorded = append(recorded, r.recording)
		slowest = max(slowest, r.took())
	}

	if s.script, err = exchange.NewScript(recorded); err != nil {
		return err
	}
	s.latest = recorded[0]
	s.limits = limitsFor(slowest+slices.Max(checks[1:]), s.Lease, s.script.Linger)
	if err := s.findUntapped(); err != nil {
		return err
	}
	if !s.script.Dials() {
		return fmt.Errorf("the group dials nothing through the links for this request, so there is nothing to break: "+
			"run its database as a node and its stubs with stub.Serve, have it dial their Addr, and wait in request for any background work%s", s.untappedLine())
	}
	return nil
}

func (s *sweep) findUntapped() (err error) {
	s.elsewhere, err = s.proxy.Untapped()
	return err
}
