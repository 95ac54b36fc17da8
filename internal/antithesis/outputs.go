package antithesis

import (
	"os"
	"sync"
)

// Outputs are the files of a cluster's processes. Each process has its own, because older SDKs truncate the
// file when they start. They are held open, so they can be read after the cluster's directory is gone. The
// zero value is ready, and safe for concurrent use.
type Outputs struct {
	mu     sync.Mutex
	files  []output
	closed bool
}

type output struct {
	*os.File
	node string
}

// Close removes the files.
func (o *Outputs) Close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, f := range o.files {
		f.Close()
		os.Remove(f.Name())
	}
	o.files, o.closed = nil, true
}
