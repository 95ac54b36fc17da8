package gotest

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/capture"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/cluster/session/simulation"
	"github.com/distkit/dist/internal/cluster/session/unused"
	"github.com/distkit/dist/internal/search"
	"github.com/distkit/dist/internal/search/campaign"
	"github.com/distkit/dist/internal/sys/testflag"
)

// This file derives from a test and its settings what its campaign should do.

// A subject is a test that wants a campaign: one call of explore.Run, or an ordinary test.
type subject struct {
	t        testing.TB
	id       scope.ID
	settings settings
	word     simulation.Word
	ordinary bool
}

// useVariables records that the variables of campaigns have a test.
func (s subject) useVariables() {
	unused.NoteTest()
	unused.Explore.Use()
	unused.Shrink.Use()
	unused.Simulate.Use()
	if !s.ordinary || s.settings.search > 0 {
		unused.Parallel.Use()
	}
}

// namesSubtests reports whether -run selects among the subtests of the test.
func (s subject) namesSubtests() bool {
	return strings.Count(session.Narrow(testflag.Value("run"), s.id.Top), "/") > strings.Count(s.id.Name, "/")
}

// repetitions counts the simulated runs of each test, by its name. With -count or -cpu there are several.
var repetitions sync.Map

// firstSeed returns the seed of a campaign's first trial. A plain go test always has the same, so that it does not flake. But real
// processes differ in each repetition of -count, and a simulation needs new seeds for that.
func (s subject) firstSeed(b campaign.Backend) uint64 {
	repetition := 0
	if b.IsSimulated() {
		count, _ := repetitions.LoadOrStore(repetitionKey{s.t.Name(), s.ordinary}, new(atomic.Int64))
		repetition = int(count.(*atomic.Int64).Add(1)) - 1
	}
	if s.settings.seed != 0 && repetition == 1 {
		s.live(s.t, "-count repeats the same simulated run, because "+scope.EnvSeed+" is set: unset it to try new seeds")
	}
	switch {
	case s.settings.seed != 0:
		return s.settings.seed
	case s.settings.search > 0:
		return search.NewSeed(rand.Uint64())
	}
	return search.PlainSeed(repetition)
}

// A repetitionKey tells a search from the ordinary test that it was first taken for.
type repetitionKey struct {
	test     string
	ordinary bool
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
