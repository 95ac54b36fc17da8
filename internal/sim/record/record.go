// Package record has the events of a simulated trial that has been run again to explain its failure. The machine writes a [Record],
// and package cause reads it. It is no stored format.
package record

import (
	"time"

	"github.com/distkit/dist/internal/failure/stack"
)

// A record has the events around each yield and each failure, and the last ones. These numbers bound it.
const (
	Margin    = 10_000  // how many events are kept on each side of those places
	MaxEvents = 100_000 // in all; the later yields and failures may lack theirs
	MaxFrames = 4       // of a stack: the innermost ones, and the outermost
)

// A Record is what the user's code has done in one trial, and while that ran on afterwards.
type Record struct {
	Events     []Event // in their order
	Dropped    int     // how many others there were
	Stacks     [][]stack.Frame
	Goroutines []Goroutine

	MeasuresTime bool // a test itself has read the clock
}

// An Op is a kind of event.
type Op string

// The kinds.
const (
	Lock    Op = "lock"
	RLock   Op = "rlock"
	TryLock Op = "trylock" // that has failed
	Unlock  Op = "unlock"
	RUnlock Op = "runlock"

	Send    Op = "send"
	Receive Op = "receive"
	Timeout Op = "timeout" // a receive from a timer
	Close   Op = "close"
	Select  Op = "select"  // only as a wait
	Default Op = "default" // no case of a select was ready

	Add      Op = "add" // to a WaitGroup
	Done     Op = "done"
	Wait     Op = "wait"
	CondWait Op = "cond"
	Signal   Op = "signal"
	Map      Op = "map" // a call of sync.Map
	Load     Op = "load"
	Store    Op = "store" // any atomic operation that may write

	Read     Op = "read" // of a connection
	Write    Op = "write"
	Shutdown Op = "shutdown" // also by closing it

	Go    Op = "go"
	Sleep Op = "sleep"
	Timer Op = "timer" // one is set
	Yield Op = "yield"
	Fail  Op = "fail"
	Crash Op = "crash" // a panic or a fatal error that ends the process
)

// OfContext is the note of a Close that cancels a context.
const OfContext = "context"

// An Event is an operation of the user's code.
type Event struct {
	Op        Op
	Waits     bool          `json:",omitempty"` // the goroutine blocks here; another event follows once it goes on
	Goroutine int           // an index into Goroutines; not set in those of a Goroutine
	Stack     int           // an index into Stacks, which has the user's frames, the innermost first
	At        time.Duration // of virtual time

	// In a bubble of testing/synctest, BubbleAt is the time that has passed on its clock.
	InBubble bool          `json:",omitempty"`
	BubbleAt time.Duration `json:",omitempty"`

	// Objects are equal for the same lock, channel, variable or connection. Only a select has several.
	Objects []uint64      `json:",omitempty"`
	Length  time.Duration `json:",omitempty"` // of a sleep, a timer, or the pause of a yield
	Note    string        `json:",omitempty"` // the error of a system call; the test that fails; what a Default has tried
	Holds   []int         `json:",omitempty"` // of a yield: the stacks at which the goroutine has taken the locks that it holds

	// These describe a yield too.
	IsAfter bool `json:",omitempty"` // it follows its operation
	Offer   int  `json:",omitempty"` // see vary.Single
}

// A Goroutine is one that has an event.
type Goroutine struct {
	Node    string      // "" for the test's process
	Test    string      // that it runs; "" unless it is the goroutine of a test or a subtest
	IsMain  bool        // of its process
	Root    stack.Frame // the outermost of the user's code
	Started stack.Frame // the go statement, or the call of a library that has made it; zero if that is not known

	// These describe it when the record ends.
	Holds    []Event // with which it has taken the locks that it still has
	Blocked  *Event  // in which it waits; nil if it does not, or only in a library
	State    string  // as in a stack dump; "" if it is not blocked
	Place    stack.Frame
	IsLeaked bool // nothing can ever wake it
	HasEnded bool
}
