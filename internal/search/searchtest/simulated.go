// Package searchtest stands in for real processes in the tests of strategies and of the shrinker. It is meant
// for the fake time of package synctest.
package searchtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/failure/finding"
	"github.com/distkit/dist/internal/search/trial"
	"github.com/distkit/dist/internal/sys/load"
)

// TrialTime is how long a trial takes, give or take a second. That is typical of a Raft store.
const TrialTime = 4 * time.Second

// A Behavior gives a trial's result. load is how many trials were running when it began.
type Behavior func(s trial.Spec, r *rand.Rand, load int) trial.Result

// Always returns a Behavior that always gives r.
func Always(r trial.Result) Behavior {
	return func(trial.Spec, *rand.Rand, int) trial.Result { return r }
}

// Failure returns the result of a trial that has one failure.
func Failure(f finding.Finding, text string) trial.Result {
	return trial.Result{Failures: []trial.Failure{trial.NewFailure(f, text)}}
}

// Typical results.
var (
	LostWrite = Failure(finding.New(finding.Violation, "lost write"), "a write is lost")
	Timeout   = Failure(finding.Finding{Kind: finding.Timeout, Load: load.Unmeasured, Identity: finding.Identity{Signature: "liveness"}}, "no progress")
)

// A System is a simulated system under test. Read Most and Specs only while no trial runs.
type System struct {
	Behave Behavior
	Most   int // the maximum number of trials that ran at once
	Specs  []trial.Spec

	mu      sync.Mutex
	running atomic.Int64
}

// Running returns the number of running trials.
func (m *System) Running() int { return int(m.running.Load()) }

// Runner returns a trial.Runner whose random choices depend only on the seed, and on the number in each trial's name.
func (m *System) Runner(seed uint64) trial.Runner {
	return func(ctx context.Context, s trial.Spec, _ func(trial.Phase)) trial.Result {
		var n uint64
		fmt.Sscanf(s.Name, "trial-%d", &n)
		r := rand.New(rand.NewPCG(seed, n))
		m.running.Add(1)
		defer m.running.Add(-1)
		time.Sleep(time.Millisecond + time.Duration(n)) // orders the trials that start together
		m.mu.Lock()
		m.Most, m.Specs = max(m.Most, m.Running()), append(m.Specs, s)
		result := m.Behave(s, r, m.Running())
		m.mu.Unlock()
		if result.Plan.Steps == nil { // otherwise the behavior has drawn its own steps
			result.Plan = s.Plan
		}
		select {
		case <-time.After(TrialTime - time.Second + time.Duration(r.Int64N(int64(2*time.Second)))):
		case <-ctx.Done():
			result.Failures, result.Aborted = nil, true
		}
		return result
	}
}
