package runtime

import (
	"github.com/distkit/dist/internal/cluster/session"
	"github.com/distkit/dist/internal/cluster/session/recording/summary"
)

// EnvReport names the directory in which test binaries leave a Report each, for
// whoever runs them (dist test). It is read before the tests run, where Go's
// test cache takes no note of it.
const EnvReport = summary.EnvReport

// EventsFile is the file in that directory to which test binaries append an
// Event a line while they run, if it is there.
const EventsFile = summary.EventsFile

// EnvCoverDir names the directory in which programs leave their coverage, for
// whoever runs the tests (dist test). What go test makes of its own directory is
// of the test binary alone.
const EnvCoverDir = session.EnvCoverDir

// An Event is a step on the way to a Report, as it happens, for dist test to show
// meanwhile: also where nothing is recorded (package events), or not yet.
type Event = summary.Event

// A Report is what one test binary did with clusters.
type Report = summary.Report

// A LostCoverage is what a process has not written.
type LostCoverage = summary.LostCoverage

// A TestFailure is what went wrong first in a test. At is empty if dist found the problem at the
// test's end, and both are if nobody knows: with -v in a release of Go that dist cannot listen to.
type TestFailure = summary.TestFailure

// A TestReport is one requirement of one test, and what became of it.
type TestReport = summary.TestReport
