package suite

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distkit/dist/internal/failure/ddmin"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file finds the fewest tests that a failure needs, and moves it to a trial of those. Each error is an infrastructure error, or
// context.Canceled.

// These are of CPU time.
const (
	// narrowingCost is for the trials in which a part has to fail by itself, for its replay to run only that.
	narrowingCost = 2 * time.Second
	// companyCost is for finding the other tests that it needs. Costly trials get the time for twenty, up to maxCompanyCost.
	companyCost, maxCompanyCost = 5 * time.Second, time.Minute
)

// narrow returns a line about the other tests that a failure needs, if there are any.
func (s *search) narrow(ctx context.Context, f *Failure) (company []string, _ error) {
	if s.alone == nil {
		return nil, s.dropSiblings(ctx, f)
	}
	// A rare flake may well show first among other tests. But one that depends on its predecessors fails alone for that reason.
	top := transcript.Top(f.Test)
	if top != "" && !slices.ContainsFunc(s.failuresAlone(f.Test), func(own Failure) bool { return !own.Evidence.HasPassed }) {
		if isFound, err := s.seek(ctx, f, s.only(f.trial.trialConfig, top), replaySeeds, narrowingCost); isFound || err != nil {
			return nil, err
		}
	}
	others, err := s.fewestOthers(ctx, f)
	if len(others) == 0 || err != nil {
		return nil, err
	}
	if earlier := f.failedBefore(); earlier != "" {
		return []string{"it fails after " + earlier + " has failed in the same trial, which may have left something behind: fix that test first"}, nil
	}
	probe := *f
	isLikely, err := s.seek(ctx, &probe, f.trial.withSeed(f.trial.seed+1), 20, narrowingCost)
	if !isLikely {
		return []string{"it has failed together with " + listOf(others) + ", but so rarely that the failure may not depend on them"}, err
	}
	return []string{"it fails only when run together with " + listOf(others)}, err
}

// failedBefore returns another top-level test that has failed earlier in the failure's trial, or "".
func (f *Failure) failedBefore() string {
	for _, other := range f.trial.failuresBefore(f) {
		if top := transcript.Top(other.Test); top != "" && top != transcript.Top(f.Test) {
			return top
		}
	}
	return ""
}

// seek tries the seed of a configuration and those after it, up to some number and cost, until one has a failure. It moves the failure there.
func (s *search) seek(ctx context.Context, f *Failure, c trialConfig, tries int, cost time.Duration) (isFound bool, _ error) {
	next := seedsFrom(c.seed)
	var tried []*attempt
	defer func() { s.meetAll(tried) }()
	for try := 0; try < 2 || try < tries && cost > 0; try++ {
		t, err := s.try(ctx, c.withSeed(next()))
		if err != nil {
			return false, err
		}
		if t.Failures != nil || !slices.ContainsFunc(tried, func(old *attempt) bool { return old.Failures == nil }) {
			tried = append(tried, t)
		}
		if f.occursIn(t) {
			f.moveTo(t)
			return true, nil
		}
		if cost -= t.CPU; t.Simulation.Unvaried || s.rules.IsReplay { // the user wants to see this seed
			break
		}
	}
	return false, nil
}

// meetAll is meet for trials of the same tests.
func (s *search) meetAll(trials []*attempt) {
	isSound := func(part string) bool {
		return s.hasPassed(part) && slices.ContainsFunc(trials, func(t *attempt) bool {
			return t.logOf(part) != nil && t.logOf(part).Verdict == transcript.Pass
		})
	}
	for _, t := range trials {
		s.meet(t, isSound)
	}
}

// dropSiblings moves the failure of a subtest to a trial without its siblings, if it fails so, and does not simply lack what they set up.
func (s *search) dropSiblings(ctx context.Context, f *Failure) error {
	narrow := s.only(f.trial.trialConfig, f.Test)
	if f.Test == f.trial.top || narrow.Run == f.trial.Run || strings.Count(s.Selection.Run, "/") > strings.Count(f.Test, "/") {
		return nil
	}
	moved := *f
	if isFound, err := s.seek(ctx, &moved, narrow, steadySeeds, narrowingCost); !isFound {
		return err
	}
	// Unless it always fails, it has to pass without them too.
	next, cost, tried := seedsFrom(narrow.seed+1), narrowingCost, []*attempt{moved.trial}
	defer func() { s.meetAll(tried) }()
	for try, hasPassed := 0, f.Evidence.IsSteady(); try <= steadySeeds && cost > 0; try++ {
		if hasPassed {
			f.moveTo(moved.trial)
			return nil
		}
		t, err := s.try(ctx, narrow.withSeed(next()))
		if err != nil {
			return err
		}
		hasPassed, cost = t.logOf(f.Test) != nil && t.Failures == nil, cost-t.CPU
		tried = append(tried, t)
	}
	return nil
}

// fewestOthers returns as few other tests as a failure of a shared trial needs. It is delta debugging, so a failure that needs one of n
// tests costs about as much as a few trials of all.
func (s *search) fewestOthers(ctx context.Context, f *Failure) (others []string, err error) {
	victim := transcript.Top(f.Test)
	for _, a := range slices.Backward(f.trial.Transcript.Acts) { // those that have begun last are the least likely to matter
		if a.Subtest != nil && a.Subtest.Name != victim {
			others = append(others, a.Subtest.Name)
		}
	}
	shared, budget := f.trial.trialConfig, min(max(companyCost, 20*f.trial.CPU), maxCompanyCost)
	reducing, stop := context.WithCancel(ctx)
	defer stop()
	before := s.spent.Load()
	others, _ = ddmin.Minimize(reducing, others, func(some []string) (isFound bool) {
		if len(some) == 0 { // it has been tried alone
			return false
		}
		tests := slices.DeleteFunc(append(slices.Clone(some), victim), func(name string) bool { return name == "" })
		slices.Sort(tests)
		// A race needs luck, which is cheap with few tests.
		isFound, err = s.seek(ctx, f, s.only(shared.withSeed(f.trial.seed), slices.Compact(tests)...), 10, companyCost/25)
		if err != nil || time.Duration(s.spent.Load()-before) > budget {
			stop()
		}
		return isFound
	})
	slices.Reverse(others)
	return slices.Compact(others), err
}

// listOf names the first few of some tests.
func listOf(tests []string) string {
	text := strings.Join(tests[:min(len(tests), maxNames)], ", ")
	if n := len(tests) - maxNames; n > 0 {
		text += fmt.Sprintf(", and %d more", n)
	}
	return text
}
