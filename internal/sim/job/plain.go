package job

import (
	"time"

	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sim/kernel/dice"
)

// This file has what passes for plain tests: those without nodes, which distkit simulate runs. One trial may have several, and each
// of them and of their subtests has its own verdict. So the machine says which test each thing belongs to.

// Plain is the part of a job that only plain tests have.
type Plain struct {
	// Linger is the virtual time for which the process stays after its last test, before TestMain goes on.
	Linger time.Duration
	// Omit has the tests and subtests that do not run, although they are selected.
	Omit []string
	// TempDirs are empty at the start, and exist only in the simulation.
	TempDirs []string
	// HasTurnover says that Job.Epoch fits the Report.TurnoverAt of an earlier run.
	HasTurnover bool

	// IsSetUp says that the job ends before the first test. The next job goes on from there, and its Args, Env and Dir do not count.
	IsSetUp bool
	// Such a next job begins after Delay of virtual time, with UserSeed as the value of DIST_SEED.
	Delay    time.Duration
	UserSeed uint64

	// HasDice gives each line its own random numbers.
	HasDice bool
	// Reroll gives some dice other numbers than the seed does.
	Reroll dice.Reroll
	// ListsDice fills in Observed.Dice.
	ListsDice bool
}

// An Effort is a measure of what a part of a trial has cost. Unlike CPU time, it is the same on each machine, however busy, to
// within some kilobytes.
type Effort struct {
	Work      time.Duration // about the CPU time that a quick machine needs, apart from computations that allocate nothing
	Allocated int64         // bytes
}

// Plus returns the sum of two efforts.
func (e Effort) Plus(other Effort) Effort {
	return Effort{e.Work + other.Work, e.Allocated + other.Allocated}
}

// Efforts are those of the two parts of a trial.
type Efforts struct {
	SetUp, Tests Effort // all is set-up if no test has begun
	SetUpVaries  bool   // another seed could have changed that
}

// Observed is what the machine has seen of plain tests. A test is named as by testing.T.Name, and "" stands for none.
type Observed struct {
	Failures []Failure
	Limits   []Limit
	Inputs   *Inputs
	Dice     []dice.Die
	Efforts  Efforts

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

// MaxRepeats is how many failures of a test are kept that have the same callers. A loop can have any number.
const MaxRepeats = 100

// A Limit is a thing that the model has denied to a test, or has faked.
type Limit struct {
	Test    string
	Request string // a facts.Request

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
