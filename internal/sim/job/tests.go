package job

import (
	"encoding/json"
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/search/facts"
)

// This file has what a trial reports of test functions. One trial may have several, and each of them and of their subtests has its
// own verdict. So the machine says which test each thing belongs to.

// Tests is what the machine has seen of them. A test is named as by testing.T.Name, and "" stands for none.
type Tests struct {
	Output   []byte // see package transcript
	Exit     string // "exit status 2"; "" for the status 0
	Hang     *Hang  // where they are, if their process has not exited
	IsSearch bool   // a test has called explore.Run, and was stopped there
	IsCutOff bool   // see Job.CutOff

	Failures []Failure
	Limits   []facts.Limit
	Efforts  facts.Efforts

	EndedBy      string        // the test whose goroutine has crashed, exited with an error, or met the Problem
	TestsEndAt   time.Duration // of virtual time; 0 if they have not ended
	CrashedAfter time.Duration // see Epilogue

	// Only a binary with dist has these.
	Plan      json.RawMessage `json:",omitempty"` // a simulation.Plan, if the job only lists the tests
	Summary   []byte          // a leaselog.Report, as JSON
	Artifacts string          // the directory of Report.Files
}

// A Failure is a call of Fail, which Error and Fatal make too.
type Failure struct {
	Test    string
	Printed int           // the length of the output at that moment, in bytes
	At      time.Duration // of virtual time
	Callers []stack.Frame // the innermost first
	Finding string        // the signature that dist has stated, if it has raised the failure itself
}

// MaxRepeats is how many failures of a test are kept that have the same callers. A loop can have any number.
const MaxRepeats = 100

// Inputs are all that a trial has learned of the real machine, apart from its binary and its job.
type Inputs struct {
	Files       []File
	Variables   []string // the names that were looked up
	Environment bool     // all variables were read
	SawChange   bool     // see facts.Simulation

	// Settings has the variables that it has set itself, as NAME=VALUE. They may be secrets from a file.
	Settings []string
}

// A File is a use of one of the machine's files. It has the fields of memfs.RealFile.
type File struct {
	Name           string
	Exists, IsRead bool
}
