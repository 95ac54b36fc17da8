package simulation

import (
	"slices"
	"sync"
	"time"

	"github.com/distkit/dist/internal/cluster/session/recording/leaselog"
	"github.com/distkit/dist/requirement"
)

// Package is the import path of the package that sets Install.
const Package = "github.com/distkit/dist/explore"

// Install prepares the simulation of test functions, before any test runs. It is nil unless Package is linked in.
var Install func(Session) error

// A Plan is what the bootstraps of a test binary say.
type Plan struct {
	Tests     []requirement.Test // all that have a directive, or need a cluster
	ConfigDir string             // where the search for distributed.toml begins
}

// Find returns a top-level test. ok is false if the plan lacks it.
func (p Plan) Find(name string) (_ requirement.Test, ok bool) {
	if i := slices.IndexFunc(p.Tests, func(t requirement.Test) bool { return t.Name == name }); i >= 0 {
		return p.Tests[i], true
	}
	return requirement.Test{}, false
}

// A Session is what the simulator needs of a test binary's session.
type Session struct {
	Plan   Plan
	Report *leaselog.Writer // may be nil

	// Where the test binary, and programs, write their coverage. Both are "" if there is no such place.
	CoverDir, ProgramCoverDir string

	// Outdated returns a diagnosis if the directive of a test, which is in a file, differs from the bootstrap.
	Outdated func(test, file string) error
	// RecordHang saves the state of all clusters in the artifacts.
	RecordHang func()
}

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
