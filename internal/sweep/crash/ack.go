package crash

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/cluster/node"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/sweep/crash/verifier"
)

// This file has the code that runs in a recorded process.

func init() {
	dist.Register(describeNode)
	dist.Register(startRecording)
	dist.Register(stopRecording)
}

// recorded is the recording of this process's disk.
var recorded struct {
	sync.Mutex
	dir  string   // "": no recording is in progress
	keys *os.File // a line for each key, since the process may exit at any time
	err  error    // the first error of Ack

	caller     string // the goroutine of the last Ack
	concurrent bool   // an earlier one had another
}

// Ack records an acknowledgement, if this process is being recorded.
func Ack(key string) {
	r := &recorded
	r.Lock()
	defer r.Unlock()
	if r.dir == "" {
		return
	}
	caller := stack.ID()
	r.caller, r.concurrent = caller, r.concurrent || r.caller != "" && r.caller != caller
	_, err := r.keys.WriteString(strconv.Quote(key) + "\n")
	// The first flush records what was stored to mapped files before the Ack. The second shows whether another goroutine has
	// stored more meanwhile.
	r.err = cmp.Or(r.err, err, fileop.Flush(r.dir), fileop.Acknowledge.Send(r.dir), fileop.Flush(r.dir))
}

// readKeys reads the first n keys that Ack has written.
func readKeys(file string, n int) (keys []string, err error) {
	text, err := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		if key, err := strconv.Unquote(strings.TrimSpace(line)); err == nil && len(keys) < n {
			keys = append(keys, key)
		}
	}
	if err == nil && len(keys) < n {
		err = fmt.Errorf("%s lacks some acknowledged keys: is the disk full?", file)
	}
	return keys, err
}

func describeNode(ctx context.Context, _ struct{}) (n verifier.Node, err error) {
	n.Identity, n.Env = *node.Self(ctx).Identity(), os.Environ()
	n.WorkDir, err = os.Getwd()
	return n, err
}

// A setup says how to record.
type setup struct {
	Keys    string // the file for Ack
	Failure fileop.Failure
}

func startRecording(ctx context.Context, s setup) (none struct{}, err error) {
	r, dir := &recorded, dist.Self(ctx).Dir()
	r.Lock()
	defer r.Unlock()
	if r.dir != "" {
		return none, errors.New("another sweep is recording this node: give each its own node")
	}
	if r.keys, err = os.Create(s.Keys); err != nil {
		return none, err
	}
	if err := fileop.Flush(dir); err != nil {
		return none, err
	}
	if err := fileop.Start.Send(dir); err != nil {
		return none, err
	}
	r.caller, r.concurrent = "", false
	if r.dir, r.err = dir, nil; s.Failure.Way != "" {
		err = s.Failure.Command().Send(dir)
	}
	return none, err
}

// stopRecording reports whether several goroutines have called Ack.
func stopRecording(context.Context, struct{}) (concurrent bool, err error) {
	r := &recorded
	r.Lock()
	defer r.Unlock()
	if r.dir == "" {
		return false, errors.New("the node was restarted during fill")
	}
	err = cmp.Or(r.err, fileop.Flush(r.dir), fileop.Stop.Send(r.dir), r.keys.Close())
	r.dir = ""
	return r.concurrent, err
}
