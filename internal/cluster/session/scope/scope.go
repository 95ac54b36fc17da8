// Package scope holds the state of one test or trial: its seed, its time, its log, and values that other packages
// attach to it, such as its lease and its recording.
//
// A scope is looked up by the name of its testing.TB, so the lookup also works for a wrapped TB. Only this package
// distinguishes a trial of explore.Run from a scripted test: [Begin] lists the differences, and callers ask the
// scope for what they need.
package scope

import (
	"context"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist/internal/failure/source"
	"github.com/distkit/dist/requirement"
)

// A Scope is one test, subtest or trial. It is safe for concurrent use.
type Scope struct {
	Name string // "TestX/trial-3"
	Terms

	Pace  *Pace // throttles its clients; nil if they run freely
	Tally Tally // what it has covered

	trial    *Trial // nil for a scripted test
	tree     tree   // nil until it is needed; guarded by the registry
	clock    clock
	waits    [ForAnswers + 1]atomic.Int32 // the number of waits in progress, by Wait
	futility futility
	waited   atomic.Bool // see Afford
	values   map[any]any // by *Key; guarded by the registry
}

// Terms are the rules that a scope runs under. A scripted test has the zero Terms.
type Terms struct {
	// Isolated says that the scope shares nothing with the enclosing test: it has its own seed, a new cluster, and a recording
	// that is kept or removed as a whole.
	Isolated bool
	// MayMiss says that a fault which hits nothing is only logged.
	MayMiss bool
	// Quiet keeps the scope's progress off the terminal.
	Quiet bool
	// Discard says that the scope keeps no artifacts, even if it fails.
	Discard bool
	// Lean says that its clients do little, so that many faults are cheap.
	Lean bool
}

// registry has the scopes of running trials, and the scopes of tests for as long as they hold a value. Other scopes of tests are
// made on demand.
var registry = struct {
	sync.Mutex
	byName map[string]*Scope
}{byName: make(map[string]*Scope)}

// Of returns the scope of t.
func Of(t testing.TB) *Scope { return Named(t.Name()).locate(t) }

// locate tells s where t is in the tree of tests, and returns s.
func (s *Scope) locate(t testing.TB) *Scope {
	if s.trial != nil || strings.Count(s.Name, "/") < 2 { // the name leaves no doubt
		return s
	}
	registry.Lock()
	defer registry.Unlock()
	if s.tree == nil {
		s.tree = treeOf(t)
	}
	return s
}

// Named returns the scope of the test or running trial with this name. To inherit a value, use [Of] or [Identify]: unless the test
// holds a value itself, the result of Named has to guess its parents from the name.
func Named(name string) *Scope {
	registry.Lock()
	defer registry.Unlock()
	if s := registry.byName[name]; s != nil {
		return s
	}
	return &Scope{Name: name}
}

// A Trial describes one run of the function that explore.Run was given.
type Trial struct {
	Name    string
	Seed    uint64
	Limit   time.Duration    // how long it may run
	Brief   bool             // Afford allows nothing
	Discard bool             // see Terms
	Lean    bool             // see Terms
	Aborted context.Context  // canceled when the trial has to stop, including its cleanups
	Log     func() []Message // returns its messages so far
}

// A Message is one call of a trial's Log or Error.
type Message struct {
	Time  time.Time
	At    string // "file:line"; "" if it has none
	Text  string
	Fails bool
	// Decisive marks the one failure that the trial's verdict rests on, as things stand.
	Decisive bool
}

// Begin returns the scope of a trial, which is registered under its name until End. If the name is taken, a number is appended.
func Begin(t Trial) *Scope {
	s := &Scope{
		Name: t.Name, Pace: new(Pace), trial: &t, clock: clock{deadline: time.Now().Add(t.Limit)},
		// MayMiss, because a search itself counts the faults that never hit. Quiet, because its trials
		// routinely wait for each other.
		Terms: Terms{Isolated: true, MayMiss: true, Quiet: true, Discard: t.Discard, Lean: t.Lean},
	}
	registry.Lock()
	defer registry.Unlock()
	for n := 2; registry.byName[s.Name] != nil; n++ {
		s.Name = t.Name + "#" + strconv.Itoa(n)
	}
	registry.byName[s.Name] = s
	return s
}

// End frees the name of a trial.
func (s *Scope) End() {
	registry.Lock()
	defer registry.Unlock()
	if registry.byName[s.Name] == s {
		delete(registry.byName, s.Name)
	}
}

// Top returns the scope of the top-level test that s belongs to.
func (s *Scope) Top() *Scope {
	top, _, _ := strings.Cut(s.Name, "/")
	return Named(top)
}

// Root returns the scope that runs and is repeated as a unit: the trial, or else the top-level test.
func (s *Scope) Root() *Scope {
	if s.Isolated {
		return s
	}
	return s.Top()
}

// Subtest returns the name of s below its root; "" for the root itself.
func (s *Scope) Subtest() string {
	return strings.TrimPrefix(strings.TrimPrefix(s.Name, s.Root().Name), "/")
}

// Log returns the messages so far. ok is false for a scripted test, whose messages only package testing has.
func (s *Scope) Log() (log []Message, ok bool) {
	if s.trial == nil {
		return nil, false
	}
	return s.trial.Log(), true
}

// FailVerbatim fails t with a message that names its own file and line.
func FailVerbatim(t testing.TB, message error) {
	t.Helper()
	if Of(t).trial != nil { // a trial needs the error value to judge the failure
		t.Error(message)
		return
	}
	t.Output().Write([]byte(message.Error() + "\n")) // Error would prefix a file and line in dist
	t.Fail()
}

// Skipped reports to the summary of distkit test that a test is skipped because the machine lacks something.
var Skipped = func(test, reason string) {}

// NotCovered reports the gaps of a test to the recording, and to the summary of distkit test.
var NotCovered = func(test string, lines []string) {}

// AfterTests is called when all tests have run, and reports whether the run fails.
var AfterTests = func() (fails bool) { return false }

// ConfigDir is where the search for distributed.toml begins. The session sets it before any test.
var ConfigDir = source.WorkDir

// TempRoot returns the directory for the files of trials. The session sets it, before any test, to the run's directory, which is
// removed even if the test binary is killed.
var TempRoot = func() (string, error) { return os.TempDir(), nil }

// Planned returns what the bootstrap says of a top-level test. The session sets it.
var Planned = func(top string) requirement.Requirement { return requirement.Requirement{} }
