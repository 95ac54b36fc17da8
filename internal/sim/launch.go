package sim

import (
	"cmp"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/sys/rerun"
	"github.com/distkit/dist/internal/sys/testflag"
	"github.com/distkit/dist/internal/sys/workdir"
	"github.com/distkit/dist/internal/text/transcript"
)

// This file says how the simulated test binary starts.

// A Launch is how go test would start a test binary.
type Launch struct {
	Dir       string
	Args, Env []string // Args lacks the name of the binary
}

// lookup returns the value of one of its variables.
func (l Launch) lookup(name string) (value string, ok bool) {
	for _, v := range l.Env {
		if value, ok := strings.CutPrefix(v, name+"="); ok {
			return value, true
		}
	}
	return "", false
}

// A Selection is the values of -run and -skip.
type Selection struct{ Run, Skip string }

// Selects reports whether a top-level test runs.
func (s Selection) Selects(top string) bool {
	isSkipped := slices.Contains(strings.Split(s.SkipIn(top), "|"), rerun.Pattern(top))
	return (s.Run == "" || session.Narrow(s.Run, top) != "") && !isSkipped
}

// SkipIn returns what -skip says about one top-level test; "" if nothing.
func (s Selection) SkipIn(top string) string { return session.Narrow(s.Skip, top) }

// Only returns the value of -run, and any -test.skip, that run a top-level test alone, with the same subtests.
func (s Selection) Only(top string) (pattern string, flags []string) {
	if skip := s.SkipIn(top); skip != "" {
		flags = append(flags, "-test.skip="+skip)
	}
	return cmp.Or(session.Narrow(s.Run, top), rerun.Pattern(top)), flags
}

// Args returns the first arguments of a test binary that runs one test function.
func (s Selection) Args(top string) []string {
	pattern, flags := s.Only(top)
	return append([]string{transcript.Flag, "-test.run=" + pattern}, flags...)
}

// searchLaunch returns the launch for a call of explore.Run in this process.
func searchLaunch(id scope.ID) Launch {
	test, flags := id.Selector()
	args := slices.Concat([]string{"-test.run=" + rerun.Pattern(test)}, testflag.Given(IsForTrial), flags)
	return Launch{Dir: workdir.Start(), Args: args, Env: rerun.Env()}
}

// IsForTrial accepts -test.short and the package's own flags. The other flags of test frameworks select tests and shape their output,
// and must not change a run of a search.
func IsForTrial(name string) bool { return name == "test.short" || testflag.IsOwn(name) }
