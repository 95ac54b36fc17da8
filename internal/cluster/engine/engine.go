package engine

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/distkit/dist/internal/cluster/disk/volume"
	"github.com/distkit/dist/internal/cluster/engine/launch"
	"github.com/distkit/dist/internal/cluster/network"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/cluster/wire"
	"github.com/distkit/dist/internal/failure/crashlog"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/runtime/diagnostics"
)

// An Engine starts nodes. It is safe for concurrent use: a cluster's nodes are
// started all at once.
type Engine interface {
	// Start starts a node of the test binary and returns when it has answered.
	// Its error is an *Error, unless ctx ended.
	Start(ctx context.Context, s Spec) (Node, error)
	// Run starts a command as a node and returns when its process runs, which is
	// long before it is ready for anything. Its error is an *Error, unless ctx
	// had ended. What comes back has no control channel: its Conn is nil.
	Run(ctx context.Context, c Command) (Node, error)
	// Prepare empties the directory of a node, or makes it, and writes files there. Its error is
	// an *Error, unless ctx had ended.
	Prepare(ctx context.Context, d Directory) error
	// Discard removes the directory of a node, whose process has ended.
	Discard(dir string)
	// Guard returns when it is seen to that what nodes do outside their process
	// groups is undone if this process is killed. Nodes of the test binary are
	// started without, which makes their start shorter: before any code of a user's
	// has done something there, somebody must call it.
	Guard()
	// Root is the directory of this run, where logs and the nodes' directories
	// are. It is there until Close.
	Root() (string, error)
	// Sweep ends what nodes have left behind outside their process groups, if it has
	// not ended with them, and says what it was, one process a line. All of the nodes must have ended.
	Sweep(nodes []Node) []string
	// Close gives back all that the engine holds. All nodes must have ended.
	Close() error
}

// A Spec is what an engine must know to start a node. Who the node is (its
// name, cluster and addresses) it learns over the control channel.
type Spec struct {
	Env     []string     // of the node, as os.Environ gives it
	Log     string       // file its output is appended to; "": the engine makes one
	Handler wire.Handler // answers what the node asks of the test side; may be nil

	Host *namespaces.Host // the network that it is started in; nil: that of this process
	Disk *volume.Volume   // that it has; nil: none of its own
	Away *Away            // where it is started; nil: on this machine

	// Spawned, if not nil, is called when the node has been started and before
	// it has answered. What is asked of it then waits in its control channel.
	Spawned func(Node)

	// Channel, if not nil, gets this side of the node's control channel, and does all that an engine
	// does with it: then Start returns at once, the node has no Conn, and Handler counts for nothing.
	Channel func(net.Conn)

	// Ended, if not nil, is called when the node has ended, just before Done is
	// closed. Its Exit is valid then.
	Ended func(Node)

	// Embedded has the node run in the test's process. Only a simulator, and the engine of package embedded, can do that.
	Embedded bool `cbor:"-"`

	Launch launch.Options `cbor:"-"` // for the process engine; it does not travel to a pod
}

// A Command is what an engine must know to start a program.
type Command struct {
	Path string   // of the executable, absolute
	Args []string // without the program's own name
	Env  []string // as os.Environ gives it
	Dir  string   // the working directory, which must be there
	Log  string   // file its output is appended to; "": the engine makes one
	User *User    // that it runs as, which takes root; nil: the user of this process

	Host *namespaces.Host // the network that it is started in; nil: that of this process
	Disk *volume.Volume   // that it has; nil: none of its own

	Stderr string // file its standard error is appended to; "": Log

	Container *Container // that it runs in; nil: none
	Away      *Away      // where it is started; nil: on this machine

	Launch launch.Options `cbor:"-"` // as in Spec
}

// Away is where a node is that is not on this machine.
type Away struct {
	Pod     int    // by the engine's count
	Cluster string // that the node is in
	Place   int    // among all nodes of the cluster
	Beside  bool   // what is started is no node, but helps one
	InPod   bool   // Command.Path is a file of the pod even if it is absolute, and is not copied there

	// Dial reaches what the node binds.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error) `cbor:"-"`
}

// PlaceVariables say where things are on a machine.
var PlaceVariables = []string{"HOME", "TMPDIR", "PATH", "HOSTNAME", "PWD", "GOCOVERDIR"}

// Elsewhere returns an environment of this machine without PlaceVariables, of which a node that is not on
// it has those of its place.
func Elsewhere(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return slices.Contains(PlaceVariables, name)
	})
}

// A Container is what a command runs in where its node has an image.
type Container struct {
	Image  string     // its id
	Addr   netip.Addr // that it has in the network of the run; the zero Addr: none
	User   string     // a name or UID:GID there; "": as the image says
	Beside bool       // the command is not what the node is, but helps it: it sees the same files
	Probe  bool       // the command is the image's HEALTHCHECK, and runs in the image's working directory instead of Dir
	Memory int64      // limit in bytes; 0: none
	CPUs   float64    // limit in processors; 0: none
}

// A Directory is that of one node.
type Directory struct {
	Path  string            // on this machine, or where the node is
	Files map[string]string // contents by name, relative to Path; of a node with an image also absolute
	User  *User             // whom it is for; nil: the user of this process
	Image string            // the id of the node's; "": it has none
	Away  *Away             // where it is; nil: on this machine
	Keep  bool              // the directory is not emptied, and only what is missing of Copy and Files is written

	// Copy is what is copied as it is: from a name as in Files to the absolute path of a file or
	// directory on the machine of the tests. Where both have a name, Files wins.
	Copy map[string]string
	// Owner is the user of a container, whom its files belong to: a name or UID:GID there; "": as the image says.
	Owner string
}

// A FileEngine is an Engine that reads and writes the files of nodes, running or not. A relative
// name is in d.Path, and only a node with an image has absolute ones. Files, Copy and Keep of d
// are ignored.
type FileEngine interface {
	// ReadFile returns the contents of a file. If there is none, the error is fs.ErrNotExist.
	ReadFile(ctx context.Context, d Directory, name string) ([]byte, error)
	// WriteFile creates or replaces a file, with exactly the permissions perm, and creates missing
	// parent directories. What it creates belongs to the node's user.
	WriteFile(ctx context.Context, d Directory, name string, data []byte, perm fs.FileMode) error
}

// A User is one of the system.
type User struct{ UID, GID int }

// A Node is one running node.
type Node interface {
	PID() int
	Conn() *wire.Conn       // nil if it runs a command
	LogFile() string        // where its output goes
	LogFrom() int64         // where in that it begins, in bytes: others may have had the file before it
	Done() <-chan struct{}  // closed when the process is gone and so are its descendants
	Exit() diagnostics.Exit // how it ended; valid after Done
	Kill() error            // SIGKILL to all of it; returns when it is gone
	Pause() error           // SIGSTOP to all of it; returns when it has stopped
	Resume() error          // SIGCONT

	// Interrupt sends a signal by its name, "SIGTERM", to the node's first
	// process alone, which knows how to end what it has started. It does not wait.
	// A node that has ended is os.ErrProcessDone; one that is paused gets the
	// signal when it is resumed. "" is what the image of a container says.
	Interrupt(signal string) error
}

// An Error is a Failure as an error: what an engine knows when it could not do
// its work.
type Error struct{ diagnostics.Failure }

func (e *Error) Error() string {
	text := e.Op
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	return text
}

func (e *Error) Unwrap() error { return e.Err }

// EmptyPrefix begins the names of links in an engine's Root. They lead to directories that go
// with the run if they are empty.
const EmptyPrefix = "empty-"

// Unaddressed gives an *Error for want of addresses in a range the code that says
// why: all are taken, or it never has as many. It returns err.
func Unaddressed(err error, addresses string) error {
	e, ok := errors.AsType[*Error](err)
	switch {
	case !ok:
	case errors.Is(err, network.ErrExhausted):
		e.Code, e.Source = diagnostics.AddrExhausted, addresses
	case errors.Is(err, network.ErrTooSmall):
		e.Phase, e.Code = diagnostics.PhaseConfig, diagnostics.ConfigInvalid
	}
	return err
}

// BlameChannel makes f a failure of the node's control channel, if something on the node has written
// into that channel. dist then closes it, and the node kills itself, so the exit would be a misleading
// cause. The stray data can arrive at any step of a start, or later.
func BlameChannel(n Node, f *diagnostics.Failure) {
	if conn := n.Conn(); conn != nil && errors.Is(conn.Err(), wire.ErrProtocol) {
		f.Code, f.Err = diagnostics.NodeChannel, conn.Err()
	}
}

// LogLines is how many lines of a log are looked at to find out what went wrong: a
// panic begins with what matters, and ends with all other goroutines.
const LogLines = 1000

// LogTail returns the last LogLines of what a node has printed.
func LogTail(n Node) []string { return TailFrom(n.LogFile(), n.LogFrom(), LogLines) }

// LogSize is how long a log is, in bytes; 0 if it cannot be read.
func LogSize(file string) int64 {
	info, err := os.Stat(file)
	if err != nil {
		return 0
	}
	return info.Size()
}

// Tail returns the last lines of a log, at most n, long ones cut, and without what
// would control a terminal; nil if it cannot be read. The middle of a long stack dump is left out.
func Tail(file string, n int) []string { return TailFrom(file, 0, n) }

// TailFrom is Tail of what comes after the first bytes of a log: those of an
// earlier process.
func TailFrom(file string, from int64, n int) []string { return TailBetween(file, from, 0, n) }

// TailBetween is TailFrom of a log as it was when it had to bytes; 0: as it is.
func TailBetween(file string, from, to int64, n int) []string {
	f, err := os.Open(file)
	if err != nil {
		return nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil
	}
	if to <= 0 || to > info.Size() {
		to = info.Size()
	}
	if to <= from {
		return nil
	}
	// A dump may be any length, so look ever further back until enough is left of it.
	for size := int64(64 << 10); ; size *= 8 {
		start := max(from, to-size)
		lines := crashlog.Tail(io.NewSectionReader(f, start, to-start), n+1) // the first may be a fragment
		if len(lines) <= n && start > from {
			continue
		}
		lines = lines[max(len(lines)-n, 0):]
		for i, line := range lines {
			lines[i] = diagnostics.Printable(line)
		}
		return lines
	}
}

// LastPanic is the last line with which the Go runtime has begun to tell why it ends a process;
// "" if there is none. The goroutines that it prints afterwards may be long.
func LastPanic(n Node) (last string) {
	f, err := os.Open(n.LogFile())
	if err != nil {
		return ""
	}
	defer f.Close()
	r := bufio.NewReader(io.NewSectionReader(f, n.LogFrom(), math.MaxInt64-n.LogFrom()))
	for begins := true; ; {
		line, more, err := r.ReadLine()
		if err != nil {
			return last
		}
		if begins && stack.IsPanic(string(line)) {
			last = string(line)
		}
		begins = !more
	}
}

// Alive reports whether a node's process exists, paused or not.
func Alive(n Node) bool {
	select {
	case <-n.Done():
		return false
	default:
		return true
	}
}

// IsFit reports whether a node that has answered can be expected to do so again. One that was killed is Alive
// for a while if it has much memory.
func IsFit(n Node) bool {
	if !Alive(n) {
		return false
	}
	p, ok := n.(interface{ IsFit() bool })
	return !ok || p.IsFit()
}

// RaceReport is the first data race that a log tells of from an offset in bytes
// on, by lines; nil if it tells of none, or cannot be read. Of the log no more is
// in memory at a time than a report may have: a program may have printed
// gigabytes.
func RaceReport(file string, from int64) []string {
	reports := crashlog.RaceReports(file, from, 1)
	if reports == nil {
		return nil
	}
	return strings.Split(diagnostics.Printable(strings.Join(reports[0], "\n")), "\n")
}
