package volume

import (
	"fmt"
	"path"
	"strings"
	"syscall"
	"time"

	"github.com/distkit/dist/internal/text/plural"
)

// An Op is what a disk is asked for.
type Op uint8

const (
	Read  Op = 1 << iota
	Write    // everything that changes something: data, names, modes
	Sync
)

// A Fault is what a disk does wrong.
type Fault struct {
	// Files is a pattern as in [path.Match] for paths below the node's directory. It selects
	// what is in a directory of that name, too. A pattern without a slash is for names in
	// any directory. A trailing slash is ignored, and "./" anchors a name at the top. "" is all files.
	Files string        `json:",omitempty"`
	Ops   Op            `json:",omitempty"` // 0: all
	Errno syscall.Errno `json:",omitempty"` // with which they fail; 0: they do not
	Full  bool          `json:",omitempty"` // there is no room for more: ENOSPC for whatever needs some
	Delay time.Duration `json:",omitempty"` // by which they take longer
	ID    int           `json:",omitempty"` // under which its hits are counted

	// At makes the fault a trigger: the node is killed just before the At-th operation that it selects.
	// Its hits are the operations so far.
	At       int64  `json:",omitempty"`
	PowerOff bool   `json:",omitempty"` // the trigger takes the power, too,
	Seed     uint64 `json:",omitempty"` // with this seed

	Reorder bool `json:",omitempty"` // a power failure keeps some of what was not synced

	Point string `json:",omitempty"` // the crash points that a trigger selects, separated by " | "; "": all
}

// A Crash is the end of a node by a trigger.
type Crash struct {
	Fault    int // the trigger's ID
	PID      int // of the node's main process
	Time     time.Time
	Before   string // the operation that did not happen: "sync wal/1"
	PowerOff bool
	Lost     Lost
	Err      string `json:",omitempty"` // why the rollback has failed
	Point    string `json:",omitempty"` // that operation as a crash point; "" if it is none
}

// Reason says why the node is gone.
func (c Crash) Reason() string {
	if c.PowerOff {
		return fmt.Sprintf("powered off before %q", c.Before)
	}
	return fmt.Sprintf("killed before %q", c.Before)
}

// String is Reason, and what a power failure has undone.
func (c Crash) String() string {
	if c.PowerOff {
		return c.Reason() + ": " + c.Lost.String()
	}
	return c.Reason()
}

// Matches reports whether the fault is one of a file, by its path below the node's directory.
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
	Names []string   `json:",omitempty"` // changes of names, in the order in which they had been made: "create a", "rename a to b"; then "size of a", if a has lost only that

	// Kept is what the node had not synced and has survived, because the test changed the same files
	// from outside, which counts as a sync: "data of a", "create a".
	Kept []string `json:",omitempty"`

	// Survived is what the node had not synced and a disk that reorders has kept: changes of names in
	// their order, then "512 bytes of a" or "size of a".
	Survived []string `json:",omitempty"`
}

// A LostFile is one that was written and not synced.
type LostFile struct {
	Name  string // below the node's directory
	Bytes int64  // that were appended or changed, in whole blocks where they were changed
}

// mostTold is how many files and names are told in a line.
const mostTold = 8

// String says it in a line: "lost 4096 bytes of wal/1; undone: create wal/2".
func (l Lost) String() string {
	var parts []string
	if len(l.Files)+len(l.Names) == 0 {
		parts = append(parts, "nothing was lost")
	}
	if len(l.Files) > 0 {
		var files []string
		for _, f := range l.Files {
			files = append(files, plural.Of(int(f.Bytes), "byte")+" of "+f.Name)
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
