// Package simulation is what every test binary knows of simulation: which tests ask for it, and where package explore plugs in
// the simulator. A binary without that package does not link the simulator.
package simulation

import (
	"fmt"
	"os"

	"github.com/distkit/dist/internal/directive/needs"
	"github.com/distkit/dist/requirement"
)

// Env names the environment variable that holds a Mode.
const Env = "DIST_SIMULATE"

// A Mode is a value of Env. With the zero Mode, the directives decide.
type Mode string

// The modes.
const (
	Off      Mode = "off"
	On       Mode = "on"
	Twice    Mode = "twice"
	All      Mode = "all"
	AllTwice Mode = "all,twice"
)

// ReadMode reads Env. During a test, Go's test cache notes that.
func ReadMode() (Mode, error) {
	switch m := Mode(os.Getenv(Env)); m {
	case "", Off, On, Twice, All, AllTwice:
		return m, nil
	default:
		return "", fmt.Errorf("%s=%s is not valid: write on, off, twice, all or all,twice", Env, m)
	}
}

// IsAll reports whether the mode selects every distributed test.
func (m Mode) IsAll() bool { return m == All || m == AllTwice }

// IsTwice reports whether each trial runs twice.
func (m Mode) IsTwice() bool { return m == Twice || m == AllTwice }

// SelectsSearches reports whether the mode selects even the searches that lack the word.
func (m Mode) SelectsSearches() bool { return m != "" && m != Off }

// A Word is what a test's directive says about simulation.
type Word int

// The words.
const (
	NoWord Word = iota
	Simulate
	Only
	Embedded // like Simulate, but on real Go no fault can be injected
)

// WordOf returns the word of a requirement.
func WordOf(r requirement.Requirement) Word {
	switch {
	case r.SimulateOnly:
		return Only
	case needs.Embeds(r):
		return Embedded
	case r.Simulate:
		return Simulate
	}
	return NoWord
}

// A Fallback is what becomes of a selected test that cannot be simulated.
type Fallback int

// The fallbacks.
const (
	Fail Fallback = iota
	Run           // on real processes
	Skip
)

// Fallback returns the fallback of a test that has a word.
func (m Mode) Fallback(w Word) Fallback {
	switch {
	case m == On, m == Twice:
		return Fail
	case w == Only:
		return Skip
	}
	return Run
}

// Listing returns the line for a test whose fallback is Run.
func Listing(test, reason string) string {
	return "dist: " + test + " is not simulated, and runs on real processes: " + reason
}

// Attribute is the key of an attribute of tests with nodes, for distkit simulate. Its value is Simulated or Deferred.
const Attribute = "dist.simulated"

// The values of Attribute.
const (
	Simulated = "true"  // its test binary has simulated the test
	Deferred  = "later" // it has skipped the test, and left the simulation to distkit simulate
)

// EnvCommand names a variable with which distkit simulate asks the test binaries of its go test to defer their simulations. Its value
// is the path of that command's executable.
const EnvCommand = "DISTKIT_SIMULATE_COMMAND"
