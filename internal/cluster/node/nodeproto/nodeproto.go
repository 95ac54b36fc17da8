// Package nodeproto defines the messages between a test and the nodes that run its binary. Both
// ends are the same executable, so the messages have no version.
package nodeproto

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/blame"
)

// Requests from the test to a node, with their argument and result.
const (
	MethodAssign  = "dist.assign"  // Identity; it is not answered, and begins a lease
	MethodChdir   = "dist.chdir"   // workdir.Move → nothing
	MethodPing    = "dist.ping"    // nothing, or an Identity to decode and discard → nothing
	MethodReset   = "dist.reset"   // nothing → EndReport; the lease ends, and the process stays
	MethodEndTurn = "dist.endturn" // nothing → EndReport; the test of a shared node ends, and its services go on
	MethodStop    = "dist.stop"    // nothing, or the grace period of services → EndReport; the lease ends, and the process exits
	MethodExit    = "dist.exit"    // nothing; the process writes its coverage and exits with ExitKilled
	MethodStacks  = "dist.stacks"  // nothing → the stacks of all goroutines, as text
	MethodProfile = "dist.profile" // ProfileRequest → the profile, as package runtime/pprof writes it
	MethodFunc    = "fn:"          // prefix of the name of a registered function
	MethodServe   = "serve:"       // the same, to start the function as a service; its argument → nothing, at once
	MethodReady   = "dist.ready"   // nothing → nothing, once the services listen
	MethodRetire  = "dist.retire"  // nothing → nothing; from now on the errors of services are ignored
	MethodStatus  = "dist.status"  // nothing → Status
)

// The functions of an embedded node. Their argument is the number of a closure.
const (
	FunctionEmbed = "Embed" // a service that is ready when it has returned
	FunctionRun   = "Run"
)

// Requests from a node to the test.
const (
	MethodBarrier      = "dist.barrier"       // BarrierRequest → BarrierAnswer, when the wait is over
	MethodBarrierLeave = "dist.barrier.leave" // BarrierRequest → nothing; it withdraws an arrival
	MethodSay          = "dist.say"           // Words → nothing, once they are in the test's log
	MethodEmit         = "dist.emit"          // Emission → nothing, once the test has buffered it
	MethodTestName     = "dist.testname"      // nothing → the name of the test whose turn it is on a shared node
)

// ErrMisuse matches the error of a function that has asked its node for something that the test has not declared.
var ErrMisuse = errors.New("dist was used wrongly on a node")

func init() { wire.Carry(ErrMisuse) }

// A Status says whether a node listens on its ports.
type Status struct {
	Serves    bool // it has been given a service
	Restarted bool
	Starting  bool              // FunctionEmbed has not returned
	Listen    map[string]string // as in its Identity
	Unbound   []string          // the names of the ports that nothing listens on
	Bound     []string          // the addresses that it does listen on
	Stacks    string            // of the services that have not returned, if a port is unbound
}

// StepMark separates a function's name from the number that the calls of one CallAll share.
const StepMark = "\x00"

// ExitKilled is the exit status of a node that is killed, but has to write its coverage first. It
// is what a shell reports for SIGKILL.
const ExitKilled = 137

// ExitRace is the exit status of a process in which the race detector has found a race.
const ExitRace = 66

// NodeName returns the name of the node with a zero-based index in a group: "node-1" if the group
// has no name.
func NodeName(group string, index int) string {
	return fmt.Sprintf("%s-%d", cmp.Or(group, "node"), index+1)
}

// Words are an entry for the test's log.
type Words struct {
	Text   string // begins with the position in the code
	Fails  bool   // it fails the test
	Urgent bool   // it cannot wait for the end of the test, even without -v

	Checks *[]blame.Check // that have failed, for dist's own use; a pointer keeps Words comparable
}

// An Emission is a value that a node sends to the test.
type Emission struct {
	Type string // the name of the value's type
	Body []byte
}

// An Identity tells a process which node it is during a lease.
type Identity struct {
	Cluster     string
	Name        string
	Index       int // in its group
	Dir         string
	Test        string            // that holds the lease
	Incarnation int               // how many processes the node has had before in this lease
	Listen      map[string]string // the address to bind, by port name

	GroupIdentity                 // its own group
	Groups        []GroupIdentity // all groups; nil if the test names none

	Debug bool // a debugger is going to attach

	// Baseline makes the node list its goroutines, sockets and child processes now, so that it
	// can report leaks at the end.
	Baseline bool
	Shared   bool // its services outlive the tests that call it
}

// A GroupIdentity is what a node knows about a group.
type GroupIdentity struct {
	Group string // "" if the test names none
	Size  int
	Addrs map[string][]string // the addresses to dial, by port name and node
	URL   string              // of its first node; "" if it has none
}

// Names returns the names of the group's nodes, by index.
func (id *GroupIdentity) Names() []string {
	names := make([]string, id.Size)
	for i := range names {
		names[i] = NodeName(id.Group, i)
	}
	return names
}

// A ProfileRequest asks a node for a profile.
type ProfileRequest struct {
	Name string        // "cpu", "trace", or a profile of package runtime/pprof
	For  time.Duration // how long to record; 0 takes a snapshot
}

// An EndReport lists what a node has leaked during a lease, and what failed when the lease ended.
type EndReport struct {
	Errors      []string // cleanups that panicked
	Goroutines  []string // each with the place that created it
	Listeners   []string
	Connections []string // all other sockets
	Children    []string
	Calls       int // that have not returned
}

// Clean reports whether the node is as it was before the lease.
func (r *EndReport) Clean() bool {
	return len(r.Errors)+len(r.Goroutines)+len(r.Listeners)+len(r.Connections)+len(r.Children)+r.Calls == 0
}

// AskForPort is what to do about a port of the test binary's nodes.
const AskForPort = "add it to ports= in the directive, or to dist.Ports"

// TypeName returns a name that identifies a type in both the test and the node, which run the same binary.
func TypeName(t reflect.Type) string { return t.PkgPath() + " " + t.String() }
