package exchange

import (
	"context"

	"github.com/distkit/dist/internal/failure/exit"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/exchange/tap"
)

// A Subject is the service that a sweep tests. Package nodes has one whose members are processes, and package copies one whose
// members are values in the test's process. Members and servers are numbered as the ends of a [fault.Target] are.
type Subject interface {
	// Attach passes the service's connections to a tap, until detach is called.
	Attach(ctx context.Context, tap *tap.Tap) (detach func(), err error)
	// Members returns the running instances of the service, once it is attached. There is at least one.
	Members() []int
	// FindSharing finds out whether the members share clients, which may change Members. It is called once, after warmUp, and may
	// call that again. warmUp sends each member a request, one at a time.
	FindSharing(ctx context.Context, warmUp func() error) (Sharing, error)
	// Node returns the name and the group of a member or a server.
	Node(end int) fault.Node

	// Unseen describes what the members have used without the tap seeing it. It fails if that rules out a verdict.
	Unseen() (Unseen, error)
	// Conceal returns a text without the service's passwords.
	Conceal(text string) string

	// Kill ends a member at once.
	Kill(ctx context.Context, member int) error
	// Restart replaces a member that has ended.
	Restart(ctx context.Context, member int) error
	// Serves reports whether a restarted member serves without further help.
	Serves() bool

	// Panics returns the runtime errors that the service has survived since the last call.
	Panics() []error
	// Exited returns nil unless a member has ended by itself. outage says when it last lost a connection.
	Exited(ctx context.Context, member int, outage exit.Outage) *Exit
	// CheckEvidence returns an error if Panics and Exited may have missed something.
	CheckEvidence() error

	// MongoDB returns the addresses of the servers on which the sweep may abort transactions; see package reaper.
	MongoDB() []string
}

// Sharing says which clients the members of a subject have in common. Its exchanges through those have no known sender.
type Sharing struct {
	Servers    []string // that such clients lead to; nil if there are none
	CannotKill bool     // the clients would outlive a member, or could not be replaced
}

// An Exit is the end of a member that the sweep has not killed.
type Exit struct {
	Err     error
	Excused bool
}

// Unseen is what a subject's members use out of a sweep's sight.
type Unseen struct {
	// Servers has those that they reach by TCP. It maps each address to a clause that says so, and is not nil.
	Servers map[string]string
	// OfRequests says that the requests are known to use those, and not just the members.
	OfRequests bool
	// Others describes each socket of another kind, each file that they share, and each server that only the test may be using.
	Others []string
	// Advice says how to bring a request's exchanges into sight.
	Advice string
	// CheckHasWorker says that the check runs on an instance of the service that takes jobs too.
	CheckHasWorker bool
	// Cause may explain why a run without a fault has failed; "" if nothing does.
	Cause string
}

// A Symptomatic error of Subject.Panics has a key that distinguishes two bugs with the same message.
type Symptomatic interface {
	error
	Symptom() string
}
