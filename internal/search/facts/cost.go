package facts

import "time"

// This file says what a trial of test functions has cost, and which kind of process has run it.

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

// A Service says what a server has made of a job.
type Service int

// The services.
const (
	NotServed Service = iota // no server has had it
	Served
	ServedCostly // a new process would have been quicker
	Unservable   // the server has failed, so a new process has run it

	// NumServices is their number.
	NumServices
)

// IsRestored reports whether the result is that of a restored process.
func (s Service) IsRestored() bool { return s == Served || s == ServedCostly }
