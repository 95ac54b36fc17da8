package job

import (
	"time"

	"github.com/distkit/dist/internal/failure/stack"
)

// This file has what passes for plain tests: those without nodes, which distkit simulate runs. One trial may have several, and each
// of them and of their subtests has its own verdict. So the machine says which test each thing belongs to.

// Plain is the part of a job that only plain tests have.
type Plain struct {
	// Linger is the virtual time for which the process stays after its last test, before TestMain goes on.
	Linger time.Duration
	// Timing is nil unless the trial is to show how the tests depend on the speed of the machine.
	Timing *Timing
	// HasTurnover says that Job.Epoch fits the Report.TurnoverAt of an earlier run.
	HasTurnover bool
}

// Timing has a trial report its [Span]s, and makes the tests more patient.
type Timing struct {
	Places []string      // those of some waits, or Clock; may be empty
	Slack  time.Duration // by which a wait there gets longer or shorter, and by which the clock of the tests lags at most
}

// Clock stands for all readings of the clock by the tests. With it, their clock stands still while a goroutine is paused.
const Clock = "clock"

// A Span is a wait of the tests, or a look at the clock, that a pause of some goroutine may have spoiled.
type Span struct {
	Place   string        // "kv_test.go:12"
	IsClock bool          // it is a reading of the clock, and spans the time since the one before
	Paused  time.Duration // for how much of it some goroutine was paused
	End     time.Duration // of virtual time
}

// Observed is what the machine has seen of plain tests. A test is named as by testing.T.Name, and "" stands for none.
type Observed struct {
	Failures []Failure
	Limits   []Limit
	Spans    []Span // in the order of their ends; only with Timing
	Inputs   *Inputs

	EndedBy      string        // the test whose goroutine has crashed, exited with an error, or met the Problem
	TestsEndAt   time.Duration // of virtual time; 0 if they have not ended
	CrashedAfter time.Duration // see Epilogue
}

// A Failure is a call of Fail, which Error and Fatal make too.
type Failure struct {
	Test    string
	Printed int           // the length of the output at that moment, in bytes
	At      time.Duration // of virtual time
	Callers []stack.Frame // the innermost first
}

// A Limit is a thing that the model has denied to a test, or has faked.
type Limit struct {
	Test    string
	Request string // a facts.Request
	IsFaked bool   // the test has asked for it itself, so that even a pass is no evidence

	IsAfterFailure bool // the test had failed already
}

// Inputs are all that a trial has learned of the real machine, apart from its binary and its job.
type Inputs struct {
	Files       []File
	Variables   []string // the names that were looked up
	Environment bool     // all variables were read
}

// A File is a use of one of the machine's files. It has the fields of memfs.RealFile.
type File struct {
	Name           string
	Exists, IsRead bool
}
