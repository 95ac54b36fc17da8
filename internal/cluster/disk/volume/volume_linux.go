package volume

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/distkit/dist/internal/sys/launcher"
	"github.com/distkit/dist/internal/sys/nodefiles"
)

var diskServer = launcher.Role{Env: "DIST_DISK_SERVER", Purpose: "to serve a node's disk"}

// Link enables this binary to serve disks. In a process that was started as a disk's server, it does not return: it calls f with
// the socket on which requests arrive.
func Link(f func(requests int)) {
	serve = f
	diskServer.Serve(f)
}

// A Volume is the disk of one node.
type Volume struct {
	dir       string
	at        string // where a process with a mount namespace sees the disk
	viaHelper bool   // fusermount3 mounts it
	unusable  error  // why Dir does not lead to dir

	mounting   sync.Mutex // separate from mu: a request may be waiting for the unmount
	mountedFor *Started   // the start for which fusermount3 has mounted; nil if nothing is mounted

	syncing sync.Mutex // also separate from mu: a node must be able to exit and to sync while a request is waiting
	socket  *os.File   // of the latest mount

	mu      sync.Mutex
	server  server  // nil: there is none
	lost    error   // why it is no longer known what was synced
	faults  []Fault // without the triggers that have fired: another server would arm them again
	crashes []Crash
}

// New returns the disk for a directory. No process is started until a node starts.
func New(dir string) *Volume { return NewAt(dir, dir) }

// NewAt is like New, for a disk that is mounted over another directory. With a [Fallback], it ignores at.
func NewAt(dir, at string) *Volume {
	v := &Volume{dir: dir, at: at, viaHelper: Fallback() != nil}
	if v.viaHelper {
		v.unusable = v.layout().Create()
	}
	return v
}

// A server answers the requests of a Volume.
type server interface {
	Call(request, reply any, descriptors ...int) ([]int, error)
	Stderr() string
	Kill()
	Close()
}

// Served returns a disk whose requests a function answers, as in a simulation. It is never mounted.
func Served(dir string, answer func(Request) Reply) *Volume {
	return &Volume{dir: dir, server: inProcess(answer)}
}

type inProcess func(Request) Reply

func (answer inProcess) Call(request, reply any, _ ...int) ([]int, error) {
	*reply.(*Reply) = answer(*request.(*Request))
	return nil, nil
}

func (inProcess) Stderr() string { return "" }
func (inProcess) Kill()          {}
func (inProcess) Close()         {}

// open starts the server, if there is none.
func (v *Volume) open() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.server != nil {
		return nil
	}
	if serve == nil {
		return unlinked()
	}
	server, err := diskServer.Start("the disk of a node", launcher.Namespaces{})
	if err != nil {
		return err
	}
	v.server, v.lost = server, nil
	if _, err := v.askLocked(Request{Op: OpOpen, Dir: v.dir, Grave: v.grave()}); err != nil {
		v.stop()
		return fmt.Errorf("open the disk %s: %w", v.dir, err)
	}
	if len(v.faults) > 0 {
		_, err = v.askLocked(Request{Op: OpFaults, Faults: v.faults})
	}
	return err
}

// grave returns the directory in which the server keeps removed files. It is next to the disk's directory, so that they do not
// show up there.
func (v *Volume) grave() string { return v.dir + ".removed" }

func (v *Volume) stop() {
	if _, stays := v.server.(inProcess); !stays && v.server != nil { // a failed request has stopped it already
		v.server.Close()
		v.server = nil
	}
}

func (v *Volume) ask(r Request, descriptors ...int) (Reply, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.askLocked(r, descriptors...)
}

func (v *Volume) askLocked(r Request, descriptors ...int) (a Reply, err error) {
	if v.server == nil {
		return a, aborted(v.dir, os.ErrClosed)
	}
	server := v.server
	if _, err = server.Call(&r, &a, descriptors...); err == nil {
		if a.Crashes != nil {
			v.crashes = append(v.crashes, a.Crashes...)
			v.faults = v.unfired(v.faults)
		}
		return a, a.Failed.AsError()
	}
	if errors.Is(err, unix.EAGAIN) {
		err = fmt.Errorf("it did not answer in %v", launcher.ReplyTimeout)
	}
	v.stop()
	if said := server.Stderr(); said != "" && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: %s", err, said)
	} else if said != "" {
		err = errors.New(said)
	}
	v.lost = aborted(v.dir, err)
	return a, fmt.Errorf("%s: %w", r.Op, v.lost)
}

// Abort kills the server at once, which also ends any wait of a process on the disk. Afterwards it is no longer known what a
// power failure would lose.
func (v *Volume) Abort() {
	v.mu.Lock()
	server := v.server
	v.mu.Unlock()
	if server != nil {
		server.Kill()
	}
}

// Await returns when no process uses the disk any more, and their writes to mapped memory have reached it; or after a timeout.
func (v *Volume) Await() error {
	_, err := v.ask(Request{Op: OpAwait})
	return err
}

// PowerOff undoes what a power failure would have undone. All processes that used the disk must have exited. Where a disk has
// several possible outcomes, the seed chooses one.
func (v *Volume) PowerOff(seed uint64) (Lost, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.lost != nil {
		return Lost{}, v.lost
	}
	nodefiles.FreePostgresMemory(v.dir) // the rollback may undo the file that names it
	a, err := v.askLocked(Request{Op: OpPowerOff, Seed: seed})
	return a.Lost, err
}

// SetFaults replaces the disk's faults.
func (v *Volume) SetFaults(faults []Fault) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.faults = v.unfired(faults)
	if v.server == nil {
		return nil // the server gets the faults when it starts
	}
	_, err := v.askLocked(Request{Op: OpFaults, Faults: v.faults})
	return err
}

func (v *Volume) unfired(faults []Fault) []Fault {
	return slices.DeleteFunc(slices.Clone(faults), func(f Fault) bool {
		return slices.ContainsFunc(v.crashes, func(c Crash) bool { return c.Fault == f.ID })
	})
}

// Crashes returns what the triggers among the faults have done, in order. After a crash it waits for the node's processes to
// exit, and for the rollback.
func (v *Volume) Crashes() []Crash {
	v.mu.Lock()
	defer v.mu.Unlock()
	if slices.ContainsFunc(v.faults, func(f Fault) bool { return f.At != 0 }) {
		v.askLocked(Request{Op: OpCrashes}) // without a server nothing has fired
	}
	return slices.Clone(v.crashes)
}

// ForgetCrashes frees the IDs of the triggers that have fired, for the faults of another test.
func (v *Volume) ForgetCrashes() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.crashes = nil
}

// Hits returns how many file operations a fault has failed or delayed, by its ID. The count outlasts the fault, until another
// fault has that ID. It is lost if the server has died.
func (v *Volume) Hits(id int) (int64, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.server == nil {
		return 0, v.lost
	}
	a, err := v.askLocked(Request{Op: OpHits, Fault: id})
	return a.Hits, err
}

// Points returns the crash points that the node has passed since the last call.
func (v *Volume) Points() ([]string, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.server == nil {
		return nil, v.lost
	}
	a, err := v.askLocked(Request{Op: OpPoints})
	return a.Names, err
}

// Match reports whether a pattern as in [Fault.Files] selects a file that is on the disk or has been since the server started. If
// not, it returns some of the names that the disk has had, for a message. It fails if the server has died.
func (v *Volume) Match(pattern string) (ok bool, names []string, err error) {
	v.mu.Lock()
	started, lost := v.server != nil, v.lost
	v.mu.Unlock()
	if !started {
		if _, err := os.Stat(v.dir); err != nil || lost != nil {
			return false, nil, lost
		}
		if err := v.open(); err != nil {
			return false, nil, err
		}
	}
	a, err := v.ask(Request{Op: OpMatch, Pattern: pattern})
	return a.Matched, a.Names, err
}

// Close stops the server. The directory stays as it is, and a later server gets the faults.
func (v *Volume) Close() error {
	v.mounting.Lock()
	unmounted := v.unmount()
	v.mounting.Unlock()
	v.mu.Lock()
	defer v.mu.Unlock()
	v.lost = nil
	var err error
	if v.server != nil {
		if _, err = v.askLocked(Request{Op: OpClose}); v.server != nil {
			v.stop()
		} else {
			err = nil // the server had already exited, so there is nothing left to release
		}
		v.lost = nil
	}
	return errors.Join(unmounted, err, nodefiles.RemoveAll(v.grave()))
}
