//go:build !linux

package volume

import (
	"errors"
	"os/exec"
	"runtime"
	"syscall"

	"github.com/distkit/dist/internal/text/platform"
)

var errNone error = &Unsupported{Op: "mount a file system", Err: errors.New("not on " + runtime.GOOS), Remedy: platform.Remedy}

// Try returns an error that says why nodes cannot have their own disks on this system.
func Try() error { return errNone }

// TryMount is like Try, for a binary that has no nodes.
func TryMount() error { return errNone }

// Fallback returns nil: disks are never mounted with fusermount3 on this system.
func Fallback() error { return nil }

// A Volume is the disk of one node. There is none on this system.
type Volume struct{ dir string }

// New returns the disk for a directory.
func New(dir string) *Volume { return &Volume{dir} }

// A Started is a process that is about to exec a node's program.
type Started struct{}

func (*Volume) Prepare(*exec.Cmd) (*Started, error)  { return nil, errNone }
func (*Started) Run() error                          { return errNone }
func (*Started) Cancel()                             {}
func (*Started) Release()                            {}
func (v *Volume) Dir() string                        { return v.dir }
func (*Volume) Sync(thread, fd int) syscall.Errno    { return 0 }
func (*Volume) Abort()                               {}
func (*Volume) Await() error                         { return errNone }
func (*Volume) PowerOff(seed uint64) (Lost, error)   { return Lost{}, errNone }
func (*Volume) SetFaults([]Fault) error              { return errNone }
func (*Volume) Hits(int) (int64, error)              { return 0, errNone }
func (*Volume) Close() error                         { return nil }
func (*Volume) Match(string) (bool, []string, error) { return false, nil, errNone }
func (*Volume) Crashes() []Crash                     { return nil }
func (*Volume) Points() ([]string, error)            { return nil, nil }
func (*Volume) ForgetCrashes()                       {}
