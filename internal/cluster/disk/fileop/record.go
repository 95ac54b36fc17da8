// Package fileop is the log of a node's file operations, from which package crashstate builds the
// directories that a crash can leave. The disk's server writes it, and the test process reads it.
//
// The node controls the recording through its own file system, by asking for extended attributes
// of its directory ([Command]). That orders the commands with the file operations, and changes
// nothing on any other file system.
package fileop

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/distkit/dist/internal/cluster/wire"
)

// Path returns the file with the record of a node's directory. The file is next to the directory, and is removed with the
// cluster.
func Path(dir string) string { return dir + ".record" }

// A Command is the name of an extended attribute. Its value is empty, or the text of an error.
type Command string

// The commands.
const (
	Start       Command = "user.dist.record.start" // makes the directory durable, and snapshots it
	Acknowledge Command = "user.dist.record.ack"
	BeginFlush  Command = "user.dist.record.flush" // until EndFlush, the thread's syncs make nothing durable
	EndFlush    Command = "user.dist.record.flushed"
	Stop        Command = "user.dist.record.stop" // snapshots the directory again
)

// A Kind is what an [Op] does.
type Kind uint8

// The kinds. The kinds before Ack are file operations.
const (
	Other    Kind = iota // an operation that failed, or only set the times of File
	Create               // Name in Dir, for the new File of any type; without a Name, O_TMPFILE
	Link                 // Name in Dir, for File
	Remove               // Name in Dir
	Rename               // Name in Dir, to NewName in NewDir
	Exchange             // Name in Dir, with NewName in NewDir
	SetMeta              // of File
	Write                // Data to File at Off
	Truncate             // File to Size
	Allocate             // so that File has at least Size, with the Len bytes from Off zeroed
	Sync                 // File, or only the Len bytes from Off
	SyncAll              // the whole disk

	Ack      // the node has acknowledged a write
	Flushing // the node begins to write back its mapped pages
	Flushed  // all pages that were dirty at Flushing are in the record
	Root     // begins a snapshot: File is the directory itself
	End      // ends a snapshot
)

// An Op is a file operation or a marker. Files and directories are inode numbers.
type Op struct {
	Kind              Kind
	File, Dir, NewDir uint64
	Name, NewName     string
	Off, Len, Size    int64
	Meta              Meta   // after Root, Create and SetMeta
	Target            string // of a symbolic link
	Time              int64  // of File's last modification, in nanoseconds since 1970

	// The disk decides which changes of names are durable. After the op, Journal is the number of the newest change that is not
	// durable, if there is any, and all changes up to Committed are durable.
	Journal, Committed int64

	Presized bool // Truncate, Allocate: the first size of a new file, which becomes durable as names do
	Mapped   bool // Write: the kernel wrote back a mapped page, some time after the store
	Joined   bool // not a separate operation: Mapped, or a further part of one system call

	Point    string // names the operation as package point does; "" if it cannot be made to fail
	Room     bool   // it needs space
	Injected string // says how a Failure has hit it; "" if none has. An Other with a File is then a failed sync.

	Data []byte `cbor:"-"`
}

// IsOperation reports whether op is a separate file operation.
func (op *Op) IsOperation() bool { return op.Kind < Ack && !op.Joined }

// Meta is the metadata that a journal keeps for an inode, apart from its names.
type Meta struct {
	Mode     uint32 // with the type, as in stat(2)
	UID, GID uint32
	Attrs    []Attr // sorted by name
}

// The types of files in [Meta.Mode].
const (
	TypeMask    = 0o170000
	TypeDir     = 0o040000
	TypeRegular = 0o100000
	TypeSymlink = 0o120000
)

// An Attr is an extended attribute in the user namespace.
type Attr struct{ Name, Value string }

// A Record holds the ops between two snapshots. A snapshot is a list of ops that builds a directory, beginning with its Root.
type Record struct {
	Before, Ops, After []Op
}

// A Writer encodes ops. Flush returns the first error.
type Writer struct {
	w   *bufio.Writer
	err error
}

// NewWriter returns a Writer that buffers.
func NewWriter(w io.Writer) *Writer { return &Writer{w: bufio.NewWriterSize(w, 64<<10)} }

// headerSize is the size of an op's header, which has two lengths: of the encoded op, and of its data.
const headerSize = 8

// Add appends an op.
func (w *Writer) Add(op Op) {
	body, err := wire.Marshal(op)
	if err != nil {
		w.Fail(err)
	}
	w.w.Write(binary.NativeEndian.AppendUint32(binary.NativeEndian.AppendUint32(nil, uint32(len(body))), uint32(len(op.Data))))
	w.w.Write(body)
	w.w.Write(op.Data)
}

// Fail notes that the record is incomplete, unless err is nil.
func (w *Writer) Fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// Flush writes what is buffered.
func (w *Writer) Flush() error {
	w.Fail(w.w.Flush())
	return w.err
}

var errIncomplete = errors.New("the record of file operations is incomplete")

// MaxOperations is the maximum number of file operations between the snapshots. A sweep of more would take hours.
const MaxOperations = 100_000

// Parse decodes a record, and fails as soon as the record exceeds MaxOperations. The Data of its ops are slices of b.
func Parse(b []byte) (r Record, err error) {
	part, ends, operations := &r.Before, 0, 0
	for len(b) >= headerSize {
		body := headerSize + int(binary.NativeEndian.Uint32(b))
		end := body + int(binary.NativeEndian.Uint32(b[4:]))
		if end > len(b) {
			return r, errIncomplete
		}
		op, err := wire.Unmarshal[Op](b[headerSize:body])
		if err != nil {
			return r, fmt.Errorf("decode the record of file operations: %w", err)
		}
		op.Data, b = b[body:end:end], b[end:]
		switch {
		case op.Kind == End:
			part, ends = &r.Ops, ends+1
			continue
		case op.Kind == Root && ends > 0:
			part = &r.After
		case part == &r.Ops && op.IsOperation():
			if operations++; operations > MaxOperations {
				return r, fmt.Errorf("the workload has more than %d file operations, which is the limit: shorten it", MaxOperations)
			}
		}
		*part = append(*part, op)
	}
	if ends != 2 || len(b) > 0 {
		return r, errIncomplete
	}
	return r, nil
}
