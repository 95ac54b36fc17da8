//go:build linux && (amd64 || arm64)

package machine

import (
	"bytes"

	"github.com/distkit/dist/internal/sim/job"
)

// This file moves what the tests print from their log to a job.Abridger.

var (
	output job.Abridger
	moved  int64 // how much of the log that has had
)

// abridgeOutput follows each write. Beyond the limit it lets the log grow, so that an endless loop soon meets that of the memory.
func abridgeOutput() {
	size, _ := testLog.Usage()
	if size-moved < 3*job.OutputWindow || size > job.MaxOutput || Job.KeepsOutput || Job.IsSearch() {
		return
	}
	aside(func() {
		if moved == 0 {
			output.Keep(nextLines())
		}
		for size-moved > 2*job.OutputWindow {
			output.Skip(nextLines())
		}
	})
}

// nextLines takes a window from the log, and ends it with a line if it can.
func nextLines() []byte {
	text := testLog.Part(moved, moved+job.OutputWindow)
	if i := bytes.LastIndexByte(text, '\n'); i >= 0 {
		text = text[:i+1]
	}
	testLog.Free(moved, moved+int64(len(text)))
	moved += int64(len(text))
	return text
}

// keepOutput takes the rest of the log as it is, and returns the output so far.
func keepOutput() []byte {
	size, _ := testLog.Usage()
	from := min(moved, size) // a test may truncate its standard output
	moved = size
	return output.Keep(testLog.Part(from, size))
}
