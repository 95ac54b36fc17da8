package simulation

import (
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/requirement"
)

// Package is the import path of the package that sets Install.
const Package = "github.com/distkit/dist/explore"

// Install prepares the simulation of ordinary tests, before any test runs. It is nil unless Package is linked in.
var Install func(Session) error

// A Session is what the simulator needs of a test binary's session.
type Session struct {
	Tests  []requirement.Test // those that are going to run
	Report *leaselog.Writer   // may be nil

	// Where the test binary, and programs, write their coverage. Both are "" if there is no such place.
	CoverDir, ProgramCoverDir string

	// Outdated returns a diagnosis if the directive of a test, which is in a file, differs from the bootstrap.
	Outdated func(test, file string) error
	// RecordHang saves the state of all clusters in the artifacts.
	RecordHang func()
}

// NoteFaults is called at the end of a lease that has had faults. A simulation sets it.
var NoteFaults = func() {}

// BeforeRelease is called before the nodes of a lease are stopped or reset. A simulation sets it.
var BeforeRelease = func() {}

// BeginOperation says that the calling goroutine performs an operation of a history, until it calls end. A simulation sets it, to
// find the messages of that operation.
var BeginOperation = func(client int, call time.Time) (end func()) { return func() {} }

var decided sync.Map

// Decide records that package explore has decided whether a top-level test is simulated, and says so if it is not.
func Decide(top string) { decided.Store(top, true) }

// IsDecided reports whether Decide has been called for a test.
func IsDecided(top string) bool {
	_, ok := decided.Load(top)
	return ok
}
