package diskproto

import (
	"errors"
	"syscall"
)

// A Request is a request to the server of a disk, which handles one at a time.
type Request struct {
	Op      string
	Dir     string  `json:",omitempty"` // OpOpen: the disk's directory
	Grave   string  `json:",omitempty"` // OpOpen: the directory for removed files
	Seed    uint64  `json:",omitempty"` // OpPowerOff
	Faults  []Fault `json:",omitempty"` // OpFaults: the complete new set of faults
	Fault   int     `json:",omitempty"` // OpHits: the fault's ID
	PID     int     `json:",omitempty"` // OpMount: the process that has mounted
	Pattern string  `json:",omitempty"` // OpMatch
}

const (
	OpOpen     = "open"
	OpMount    = "mount" // with descriptors: the mount's own socket (see Volume.Sync), /dev/fuse, and perhaps the router of package fusermount
	OpAwait    = "await" // waits until all mounts have ended
	OpPowerOff = "power off"
	OpFaults   = "faults"
	OpHits     = "hits"
	OpMatch    = "match"
	OpPoints   = "points"
	OpCrashes  = "crashes" // does nothing; only fetches Crashes, which every reply has
	OpClose    = "close"
)

// A Reply is the server's answer.
type Reply struct {
	Lost    Lost
	Hits    int64    `json:",omitempty"`
	Matched bool     `json:",omitempty"` // OpMatch
	Names   []string `json:",omitempty"` // OpMatch, OpPoints
	Crashes []Crash  `json:",omitempty"` // since the last reply
	Failed
}

// Failed is an error in a form that can be sent between processes.
type Failed struct {
	Op    string `json:",omitempty"`
	Errno int    `json:",omitempty"`
	Err   string `json:",omitempty"`
}

// Fail records an error, unless err is nil.
func (f *Failed) Fail(op string, err error) {
	if err == nil {
		return
	}
	f.Op, f.Err = op, err.Error()
	if errno := syscall.Errno(0); errors.As(err, &errno) {
		f.Errno = int(errno)
	}
}

// AsError converts f back to an error; nil if nothing has failed.
func (f Failed) AsError() error {
	switch {
	case f.Err == "":
		return nil
	case f.Errno != 0 && syscall.Errno(f.Errno).Error() == f.Err:
		return syscall.Errno(f.Errno)
	}
	return errors.New(f.Err)
}
