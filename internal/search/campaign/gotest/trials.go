package gotest

import (
	"errors"
	"testing"

	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/search/harness"
)

// This file describes the trials of explore.Run, alike inside and outside a simulation.

// searches counts the calls of Search in each test.
var searches scope.Counter

// Trials returns the harness.Test that runs trials of body on behalf of t.
func Trials(t testing.TB, body func(*harness.Trial)) harness.Test {
	deadline, _ := scope.Deadline(t)
	return harness.Test{Name: scope.Identify(t).Path, Deadline: deadline, Body: body}
}

// searchTrials is Trials for a call of Search. c is nil if the configuration cannot be read.
func searchTrials(t testing.TB, body func(*harness.Trial), c *config.Config) (harness.Test, error) {
	if searches.Next(t) > 1 {
		return harness.Test{}, errors.New("called twice in one test, so both calls would share a directory of plans: give each call its own subtest")
	}
	mode, _ := simulation.ReadMode() // the search reports an error
	trials := Trials(t, body)
	trials.Simulable = mode.SelectsSearches() || simulation.WordOf(scope.Planned(scope.Identify(t).Top)) != simulation.NoWord
	if c != nil {
		trials.Instrumented = len(c.Instrument) > 0
		for _, p := range c.Programs {
			trials.Instrumented = trials.Instrumented || len(p.Instrument) > 0
		}
	}
	return trials, nil
}
