package lease

import (
	"errors"
	"io/fs"
	"time"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine/program"
	"github.com/distkit/dist/internal/cluster/supervisor"
	"github.com/distkit/dist/internal/config"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/fault/clock"
	"github.com/distkit/dist/internal/fault/preempt"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Kind selects an operation. Followed by the name of a node, it names the operation in errors.
// The values also cross the wire, so changing one makes a new version of the owner's protocol.
type Kind string

// Operations that change a node, and that a shared lease refuses. Each replies with the node's State.
const (
	Inject        Kind = "inject a fault into"   // Op.Fault, a fault of its processes → Node, Inputs, Lost or Parked
	Quiesce       Kind = "damage"                // fails unless the node is down, and waits for its last writes
	MarkDamaged   Kind = "mark as damaged"       // excuses later exits, until it is replaced; the cluster is not reused
	SetDiskFaults Kind = "make the disk fail of" // replaces its disk's faults with Op.DiskFaults
	Clock         Kind = "change the clock of"   // Op.Clock → Clock
)

// Operations that any lease may do.
const (
	Look           Kind = "look at"                  // → State, Exit; it also works inside a synctest bubble
	Wait           Kind = "wait for the end of"      // its current process → Exit
	Probe          Kind = "check the health of"      // once; the error says what is wrong
	Explain        Kind = "explain the exit of"      // waits for other operations; the error says why it is down
	Exec           Kind = "run a command on"         // Op.Argv → Output
	ReadFile       Kind = "read a file of"           // Op.Name → Data
	WriteFile      Kind = "write a file of"          // Op.Name, Op.Data, Op.Perm
	FailpointHits  Kind = "count a failpoint of"     // Op.Name → Hits; a lower bound if it has ended the process
	FailpointNames Kind = "list the failpoints of"   // → Names; none if it cannot be asked now
	Check          Kind = "check the needs of"       // fails unless it has the disk, the sites or the addresses for Op.Fault
	DiskHits       Kind = "count a disk fault of"    // Op.ID → Hits
	DiskMatch      Kind = "match the files of"       // the pattern Op.Name → Found, or else some Names
	DiskPoints     Kind = "list the crash points of" // those passed since the last time → Names
	DiskCrash      Kind = "look for a crash of"      // by the trigger Op.ID → Found, Crash
	AwaitDebugger  Kind = "debug"                    // returns when it has continued under a debugger
)

// The two steps of [Lease.Release]. They concern no node.
const (
	End      Kind = "end the lease of" // Op.Keep → Report; the nodes' files stay
	GiveBack Kind = "release"          // Op.Keep → Report, with what has happened since End
)

// An Op is an operation on a lease. It is plain data, the same in memory and on the wire.
type Op struct {
	Kind Kind
	Node int // its index over all groups

	// Unattended is true if the test does not see the result. Otherwise an exit that the result reveals counts as noticed, or
	// as awaited for Wait.
	Unattended bool

	Fault      fault.Op
	As         As // the program that Fault names, from the test's configuration
	Name       string
	ID         int            // of one of DiskFaults
	DiskFaults []volume.Fault `cbor:"-"` // only a cluster in the same process has disks
	Clock      clock.Request
	Argv       []string
	Data       []byte
	Perm       fs.FileMode
	Keep       bool // the cluster, or its clean processes, may serve other tests
}

// Title names the operation in errors: "kill node-1".
func (op *Op) Title(node string) string {
	switch {
	case op.Kind != Inject:
		return string(op.Kind) + " " + node
	case op.Fault.Args.Start != nil:
		return "start " + node
	case op.Fault.Kind == fault.Failpoint:
		return "set failpoint " + op.Fault.Args.Name + " of " + node
	case op.As.Program != nil:
		return "restart " + node + " as " + op.As.Program.Name
	}
	return op.Fault.Kind + " " + node
}

// A Reply is the result of an Op. An operation that fails may still have filled in a part of it.
type Reply struct {
	State  State
	Node   NodeInfo
	Exit   Exit
	Inputs []string // the files that a program is built from
	Lost   volume.Lost
	Crash  volume.Crash
	Clock  clock.Status
	Output program.Output
	Data   []byte
	Hits   int64 // UnknownHits if they cannot be counted
	Found  bool
	Names  []string
	Parked []preempt.Parked
	Report Report
}

// An Exit describes how the current process of a node has exited. It is zero while the process runs.
type Exit struct {
	Status    diagnostics.Exit
	Verdict   supervisor.Verdict
	Requested bool // dist was stopping the process at the time
	Fails     bool // unless something changes, the exit will fail the test at the end of the lease
}

// UnknownHits stands for a count that is not available.
const UnknownHits = -1

// An As is a program that a node is restarted as.
type As struct {
	Program *config.Program
	Dir     string        // of distributed.toml
	Ready   time.Duration // as in Group
	Grace   time.Duration
}

var (
	// ErrOver is the error of an operation on a lease that has ended.
	ErrOver = errors.New("does not have the cluster any more")
	// ErrNoDisks is the error of a disk operation on a cluster that did not request disks.
	ErrNoDisks = errors.New("the nodes were started without disks of their own")
	// ErrNoBarriers is the error of a barrier among nodes that run a program.
	ErrNoBarriers = errors.New("the nodes run no functions, so they cannot reach a barrier: barriers need nodes of the test binary")
)
