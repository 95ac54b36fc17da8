package sweep

import (
	"cmp"
	"context"
	"errors"
	"os"
	"sync"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/disk/record"
	"github.com/distkit/dist/internal/node"
	"github.com/distkit/dist/internal/search/crash/verifier"
)

// This file has the code that runs on the node.

func init() {
	dist.Register(startRecording)
	dist.Register(stopRecording)
}

// recorded is the recording of this process's disk.
var recorded struct {
	sync.Mutex
	dir  string // "": no recording is in progress
	keys []string
	err  error // the first error of Ack
}

// Ack records an acknowledgement, if this process is being recorded.
func Ack(key string) {
	r := &recorded
	r.Lock()
	defer r.Unlock()
	if r.dir == "" {
		return
	}
	r.keys = append(r.keys, key)
	// The first flush records what was stored to mapped files before the Ack. The second shows whether another goroutine has
	// stored more meanwhile.
	r.err = cmp.Or(r.err, record.Flush(r.dir), record.Acknowledge.Send(r.dir), record.Flush(r.dir))
}

func startRecording(ctx context.Context, _ struct{}) (n verifier.Node, err error) {
	r, dir := &recorded, dist.Self(ctx).Dir()
	r.Lock()
	defer r.Unlock()
	if r.dir != "" {
		return n, errors.New("another call of Crashes is recording this node: give each call its own node")
	}
	if n.WorkDir, err = os.Getwd(); err != nil {
		return n, err
	}
	if err := record.Flush(dir); err != nil {
		return n, err
	}
	if err := record.Start.Send(dir); err != nil {
		return n, err
	}
	r.dir, r.keys, r.err = dir, nil, nil
	n.Identity, n.Env = *node.Self(ctx).Identity(), os.Environ()
	return n, nil
}

// stopRecording returns the keys of all acknowledgements.
func stopRecording(context.Context, struct{}) ([]string, error) {
	r := &recorded
	r.Lock()
	defer r.Unlock()
	if r.dir == "" {
		return nil, errors.New("the node was restarted during fill")
	}
	err := cmp.Or(r.err, record.Flush(r.dir), record.Stop.Send(r.dir))
	r.dir = ""
	return r.keys, err
}
