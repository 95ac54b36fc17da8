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

// Link has this binary be able to serve disks, which it cannot here.
func Link(func(requests int)) {}

// Try says why nodes cannot have disks of their own.
func Try() error { return errNone }

// TryMount is Try for a binary that has no nodes.
func TryMount() error { return errNone }

// Fallback returns why disks are mounted with fusermount3, which they never are here.
func Fallback() error { return nil }

// A Volume is the disk of one node. There is none on this system.
type Volume struct{ dir string }

// New returns the disk that a directory is.
func New(dir string) *Volume { return &Volume{dir} }

// A Started is a process that is on its way to become a node's program.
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
