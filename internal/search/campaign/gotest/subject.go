//go:build !distsim

package gotest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/cluster/session/unused"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/testflag"
)

// This file derives from a test and its settings how it should be searched or simulated.

// A subject is one call of explore.Run, or a test function that is simulated as a whole.
type subject struct {
	t        testing.TB
	id       scope.ID
	settings settings
	word     simulation.Word
	isSearch bool
}

// useVariables records that the variables of campaigns have a test.
func (s subject) useVariables() {
	unused.NoteTest()
	unused.Explore.Use()
	unused.Shrink.Use()
	unused.Simulate.Use()
	unused.Parallel.Use()
	unused.With.Use()
	unused.Without.Use()
	if !s.isSearch {
		unused.Known.Use()
	}
}

// namesSubtests reports whether -run selects among the subtests of the test.
func (s subject) namesSubtests() bool {
	return strings.Count(session.Narrow(testflag.Value("run"), s.id.Top), "/") > strings.Count(s.id.Name, "/")
}

// repetitions counts the simulated runs of each test. With -count or -cpu there are several.
var repetitions repetitionCounter

// A repetitionCounter is safe for concurrent use.
type repetitionCounter struct{ counts sync.Map }

// Of returns how many runs a test has had.
func (c *repetitionCounter) Of(key repetitionKey) int {
	n, _ := c.counts.LoadOrStore(key, 0)
	return n.(int)
}

// Add counts a run. Those of one test do not overlap.
func (c *repetitionCounter) Add(key repetitionKey) { c.counts.Store(key, c.Of(key)+1) }

// noteRepetition warns if the test is about to repeat its run.
func (s subject) noteRepetition() {
	if s.settings.Seed != 0 && repetitions.Of(repetitionKey{s.t.Name(), s.isSearch}) == 1 {
		s.live(s.t, "-count repeats the same simulated run, because "+scope.EnvSeed+" is set: unset it to try new seeds")
	}
}

// withMode returns a command that simulates the same tests as this run.
func (s subject) withMode(c rerun.Command) rerun.Command {
	if mode := s.settings.simulate; mode != "" {
		return c.With(simulation.Env, string(mode))
	}
	return c
}

// firstSeed returns the seed of a campaign's first trial. A plain go test always has the same, so that it does not flake. But real
// processes differ in each repetition of -count, and a simulation needs new seeds for that.
func (s subject) firstSeed(b campaign.Backend) uint64 {
	repetition := 0
	if key := (repetitionKey{s.t.Name(), true}); b.IsSimulated() {
		s.noteRepetition()
		repetition = repetitions.Of(key)
		repetitions.Add(key)
	}
	switch {
	case s.settings.Seed != 0:
		return s.settings.Seed
	case s.settings.For > 0:
		return search.NewSeed(rand.Uint64())
	}
	return search.UsualSeed(repetition)
}

// A repetitionKey tells a search from the test function that it was first taken for.
type repetitionKey struct {
	test     string
	isSearch bool
}

// wantsDetails reports whether the details of results are printed.
func (s subject) wantsDetails() bool {
	if t, ok := s.t.(placeless); ok {
		return capture.WantsDetails(t.T)
	}
	return capture.WantsDetails(s.t)
}

// live prints at once. Without -v, a test's log appears only at the end, and only if the test fails.
func (s subject) live(t testing.TB, text string) {
	text = "explore: " + s.t.Name() + ": " + strings.ReplaceAll(text, "\n", "\n    ")
	if testing.Verbose() {
		fmt.Fprintln(t.Output(), text)
	} else {
		fmt.Fprintln(os.Stderr, text)
	}
}
