package diskproto

import (
	"fmt"
	"path"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/text/plural"
)

// An Op is a set of kinds of file operation.
type Op uint8

const (
	Read  Op = 1 << iota
	Write    // everything that changes something: data, names, modes
	Sync
)

// A Fault is a way in which a disk misbehaves.
type Fault struct {
	// Files is a pattern as in [path.Match] for paths below the node's directory. It also selects the contents of a directory
	// that matches. A pattern without a slash matches names in any directory. A trailing slash is ignored, and "./" anchors a
	// name at the top. "" is all files.
	Files string        `json:",omitempty"`
	Ops   Op            `json:",omitempty"` // 0: all
	Errno syscall.Errno `json:",omitempty"` // the error with which the operations fail; 0: they do not fail
	Full  bool          `json:",omitempty"` // the disk is full: operations that need space fail with ENOSPC
	Delay time.Duration `json:",omitempty"` // added to each operation
	ID    int           `json:",omitempty"` // the ID under which the fault's hits are counted

	// At makes the fault a trigger: the node is killed just before the At-th operation that it selects.
	// Its hits are the operations so far.
	At       int64  `json:",omitempty"`
	PowerOff bool   `json:",omitempty"` // the trigger also cuts the power
	Seed     uint64 `json:",omitempty"` // the seed of that power failure

	Reorder bool `json:",omitempty"` // a power failure keeps some of what was not synced

	Point string `json:",omitempty"` // the crash points that a trigger selects, separated by " | "; "": all
}

// A Crash describes how a trigger has terminated a node.
type Crash struct {
	Fault    int // the trigger's ID
	PID      int // of the node's main process
	Time     time.Time
	Before   string // the operation that did not happen: "sync wal/1"
	PowerOff bool
	Lost     Lost
	Err      string `json:",omitempty"` // why the rollback has failed
	Point    string `json:",omitempty"` // that operation as a crash point; "" if it is not a crash point
}

// Reason says why the node is gone.
func (c Crash) Reason() string {
	if c.PowerOff {
		return fmt.Sprintf("powered off before %q", c.Before)
	}
	return fmt.Sprintf("killed before %q", c.Before)
}

// String returns Reason, followed by what a power failure has undone.
func (c Crash) String() string {
	if c.PowerOff {
		return c.Reason() + ": " + c.Lost.String()
	}
	return c.Reason()
}

// Matches reports whether the fault applies to a file, given its path below the node's directory.
func (f *Fault) Matches(name string) bool {
	if f.Files == "" {
		return true
	}
	pattern, anchored := path.Clean(f.Files), strings.Contains(strings.TrimRight(f.Files, "/"), "/")
	for name != "." && name != "" && name != "/" {
		part := name
		if !anchored {
			part = path.Base(name)
		}
		if ok, _ := path.Match(pattern, part); ok {
			return true
		}
		name = path.Dir(name)
	}
	return false
}

// Lost is what a power failure has undone.
type Lost struct {
	Files []LostFile `json:",omitempty"` // by name
	Names []string   `json:",omitempty"` // changes of names, in the order in which they had been made: "create a", "rename a to b"; then "size of a", if a has lost only its size

	// Kept lists the unsynced changes that have survived because the test changed the same files from outside, which counts as a
	// sync: "data of a", "create a".
	Kept []string `json:",omitempty"`

	// Survived lists the unsynced changes that a reordering disk has kept: changes of names in their order, then "512 bytes of a"
	// or "size of a".
	Survived []string `json:",omitempty"`
}

// A LostFile is a file that was written and not synced.
type LostFile struct {
	Name  string // below the node's directory
	Bytes int64  // the bytes that were appended or changed; changes count in whole blocks
	Torn  int64  `json:",omitempty"` // if the last write was torn, how many of its first bytes have survived
}

// mostTold is the maximum number of files or names that a line lists.
const mostTold = 8

// String describes the loss in one line: "lost 4096 bytes of wal/1; undone: create wal/2".
func (l Lost) String() string {
	var parts []string
	if len(l.Files)+len(l.Names) == 0 {
		parts = append(parts, "nothing was lost")
	}
	if len(l.Files) > 0 {
		var files []string
		for _, f := range l.Files {
			text := plural.Of(int(f.Bytes), "byte") + " of " + f.Name
			if f.Torn > 0 {
				text += " (a torn write: only its first " + plural.Of(int(f.Torn), "byte") + " survived)"
			}
			files = append(files, text)
		}
		parts = append(parts, "lost "+some(files))
	}
	if len(l.Names) > 0 {
		parts = append(parts, "undone: "+some(l.Names))
	}
	if len(l.Survived) > 0 {
		parts = append(parts, "kept without a sync: "+some(l.Survived))
	}
	if len(l.Kept) > 0 {
		parts = append(parts, "made durable by changes from outside the node: "+some(l.Kept))
	}
	return strings.Join(parts, "; ")
}

func some(all []string) string {
	if more := len(all) - mostTold; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:mostTold], ", "), more)
	}
	return strings.Join(all, ", ")
}
