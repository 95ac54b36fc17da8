//go:build !distsim

package gotest

import (
	"context"
	"iter"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/sim"
	"github.com/distkit/dist/internal/sim/suite"
	"github.com/distkit/dist/internal/sys/testflag"
)

// This file runs simulated tests before their turn. Their trials share nothing, and each test still reports in its turn.
//
// A streak is some simulated tests that go test runs one after the other. Nothing runs ahead beyond it, so a test on real Go meets no
// goroutine, process or load of a simulation, and later trials see the files that it has written.

const (
	// testsPerCore bounds the tests that have begun before their turn, for each trial that may run at once.
	testsPerCore = 4
	// longestStreak bounds the memory under a large -count.
	longestStreak = 1000
)

// A streak has the tests whose turn has not come yet.
type streak struct {
	runner *suite.Runner
	ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	tests []*earlyTest
	begun int // how many of those have
}

// An earlyTest is a test of a streak. Its result is set when ended is closed.
type earlyTest struct {
	standIn
	repetition int

	ended  chan struct{}
	result *suite.Test
	err    error
}

// Only the test whose turn it is uses these: a stand-in calls t.Parallel when it has its result.
var (
	current       *streak // nil between two streaks
	hasFallenBack bool    // a stand-in has run its test's own function
)

// simulated returns the result of the test whose turn it is, and the runner that has had it.
func (s subject) simulated(own standIn) (*suite.Test, *suite.Runner, error) {
	if own.isLate { // it may be running in parallel, and not have its turn
		return s.simulatedAlone(own)
	}
	if current == nil || current.tests[0].planned.Name != own.planned.Name {
		endStreak()
		var err error
		if current, err = s.newStreak(own, longestStreak); err != nil {
			return nil, nil, err
		}
	}
	k := current
	defer s.showBuilds()()
	for ; k.begun < min(len(k.tests), testsPerCore*k.runner.Parallel()); k.begun++ {
		k.begin(k.tests[k.begun])
	}
	test := k.tests[0]
	<-test.ended
	if k.tests, k.begun = k.tests[1:], k.begun-1; len(k.tests) == 0 {
		endStreak()
	}
	return test.result, k.runner, test.err
}

// simulatedAlone is simulated for a test that belongs to no streak.
func (s subject) simulatedAlone(own standIn) (*suite.Test, *suite.Runner, error) {
	k, err := s.newStreak(own, 1)
	if err != nil {
		return nil, nil, err
	}
	defer k.end()
	defer s.showBuilds()()
	test := k.tests[0]
	k.begin(test)
	<-test.ended
	return test.result, k.runner, test.err
}

// newStreak returns the streak that begins with a test, and has at most so many.
func (s subject) newStreak(first standIn, most int) (*streak, error) {
	o, err := s.options()
	if err != nil {
		return nil, err
	}
	k := &streak{runner: suite.NewRunner(o, ownPackage(), theSession)}
	k.ctx, k.cancel = s.streakContext()
	if most == 1 || s.settings.For > 0 || s.settings.debug { // the test has all cores, or the terminal, to itself
		k.tests = []*earlyTest{{standIn: first, repetition: repetitions.Of(repetitionKey{test: first.planned.Name})}}
		return k, nil
	}
	earlier := make(map[string]int)
	for name := range turnsFrom(first.planned.Name, o.Selection) {
		next, ok := standIns[name]
		if len(k.tests) == most || k.tests != nil && (!ok || earlier[name] == 0 && !next.mayRunAhead()) {
			break
		}
		k.tests = append(k.tests, &earlyTest{standIn: next, repetition: repetitions.Of(repetitionKey{test: name}) + earlier[name]})
		earlier[name]++
	}
	return k, nil
}

// turnsFrom yields the test whose turn it is, and then those that go test is going to run, also in the repetitions of -count.
func turnsFrom(first string, selection sim.Selection) iter.Seq[string] {
	count, _ := strconv.Atoi(testflag.Value("count"))
	isReal := func(t testing.InternalTest) bool {
		return standIns[t.Name].function == nil && selection.Selects(t.Name)
	}
	if count == 0 || hasFallenBack || slices.ContainsFunc(testTable, isReal) { // a parallel test goes on at the end of its repetition
		count = 1
	}
	return func(yield func(string) bool) {
		rest := testTable[slices.IndexFunc(testTable, func(t testing.InternalTest) bool { return t.Name == first }):]
		for range count - repetitions.Of(repetitionKey{test: first})%count {
			for _, t := range rest {
				if (t.Name == first || selection.Selects(t.Name)) && !yield(t.Name) {
					return
				}
			}
			rest = testTable
		}
	}
}

// begin starts a test. The runner takes the tests in the order of these calls.
func (k *streak) begin(test *earlyTest) {
	test.ended = make(chan struct{})
	c, err := loadConfig(test.planned.Requirement)
	if err != nil {
		test.err = err
		close(test.ended)
		return
	}
	simulate := k.runner.Enqueue(test.planned, c, test.repetition)
	k.wg.Go(func() {
		defer close(test.ended)
		test.result, test.err = simulate(k.ctx)
	})
}

// endStreak drops what has run ahead. Call it before any code of the user runs in this process.
func endStreak() {
	if k := current; k != nil {
		current = nil
		k.end()
	}
}

func (k *streak) end() {
	k.cancel()
	k.wg.Wait()
	k.runner.Close()
}
