package job

import (
	"encoding/binary"
	"time"
)

// This file has what passes to a server: a process that is saved, and is restored after each trial.
//
// Its standard input is a socket. For each job it leaves in its standard output, which is a file, what a new process would have
// written, and then sends a Receipt. If anything goes wrong it exits, and a new process can tell why.

// These are variables of the real environment.
const (
	// ModeVariable has a Mode.
	ModeVariable = "DIST_MODE"
	// AloneVariable is set if the test cannot start nodes. Then the runtime does not swap its variables.
	AloneVariable = "DIST_ALONE"
)

// A Mode says whether and when the process of a trial is saved. All have one length, so that the heap is the same in each.
type Mode string

// The modes.
const (
	NotSaved        Mode = "N"
	SavedAtStart    Mode = "S"
	SavedAfterSetUp Mode = "T" // its first job is a set-up, for which it sends no Receipt: see Job.IsSetUp
)

// FrameHeader is the size in bytes of the length that precedes each job.
const FrameHeader = 4

// Frame returns a job as the standard input has it. An empty one has a server go on with a new worker, which has touched no memory.
func Frame(job []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(make([]byte, 0, FrameHeader+len(job)), uint32(len(job))), job...)
}

// FrameLength returns the length of the job that follows a header.
func FrameLength(header [FrameHeader]byte) int { return int(binary.LittleEndian.Uint32(header[:])) }

// A Receipt says that a trial has ended.
type Receipt struct {
	CPU      time.Duration // without that of a shared set-up
	Memory   int64         // resident bytes
	IsCostly bool          // it has written so much memory that a new process would have been quicker
}

// ReceiptSize is that of an encoded Receipt, in bytes.
const ReceiptSize = 17

// Encode is the inverse of [DecodeReceipt].
func (r Receipt) Encode() (b [ReceiptSize]byte) {
	binary.LittleEndian.PutUint64(b[0:], uint64(r.CPU))
	binary.LittleEndian.PutUint64(b[8:], uint64(r.Memory))
	if r.IsCostly {
		b[16] = 1
	}
	return b
}

// DecodeReceipt returns the Receipt that a server has sent.
func DecodeReceipt(b [ReceiptSize]byte) Receipt {
	return Receipt{time.Duration(binary.LittleEndian.Uint64(b[0:])), int64(binary.LittleEndian.Uint64(b[8:])), b[16] != 0}
}
