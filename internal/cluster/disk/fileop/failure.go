package fileop

import (
	"fmt"
	"hash/crc32"
	"strings"
)

// A Way is how a file operation fails. Its values are those of explore.Only.
type Way string

// The ways.
const (
	EIO        Way = "eio"
	Full       Way = "full"        // ENOSPC, for FullFor operations that need space
	ShortWrite Way = "short-write" // half of the data is written, and the next operation that needs space gets ENOSPC
)

// Ways lists them.
var Ways = []Way{EIO, Full, ShortWrite}

// FullFor outlasts a retry or two. The disk then has space again, so that the store can go on.
const FullFor = 3

// Hits reports whether an op can fail in this way.
func (w Way) Hits(op *Op) bool {
	return op.Point != "" && (w == EIO || op.Room && (w == Full || len(op.Data) > 1))
}

// A Failure is an error for the disk to inject. It counts only the operations of one point, since other threads change the order
// of the rest. The zero Failure is none.
type Failure struct {
	Way   Way
	Point uint32 // see HashOf
	Skip  int    // operations at the point
}

// HashOf shortens the name of a point, so that it fits into a Command.
func HashOf(point string) uint32 { return crc32.ChecksumIEEE([]byte(point)) }

const failureFormat = "user.dist.record.fail %s %d %d"

// Command returns the command that arms the failure, for the recording in progress.
func (f Failure) Command() Command {
	return Command(fmt.Sprintf(failureFormat, f.Way, f.Point, f.Skip))
}

// Failure is the inverse of [Failure.Command].
func (c Command) Failure() (f Failure, ok bool) {
	if !strings.HasPrefix(string(c), "user.dist.") { // the kernel asks for other attributes all the time
		return f, false
	}
	_, err := fmt.Sscanf(string(c), failureFormat, &f.Way, &f.Point, &f.Skip)
	return f, err == nil
}
