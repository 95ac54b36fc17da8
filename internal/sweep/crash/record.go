// Package crash implements explore.Crashes and explore.DiskErrors: it records the file operations of a workload, verifies
// the states that a crash could leave, and reports the failures by symptom.
package crash

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/disk/fileop"
	"github.com/distkit/dist/internal/cluster/engine/antithesis"
	"github.com/distkit/dist/internal/cluster/node/functions"
	"github.com/distkit/dist/internal/cluster/session/scope"
	"github.com/distkit/dist/internal/failure/excuse"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/sweep/crash/crashstate"
	"github.com/distkit/dist/internal/sweep/crash/verifier"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/sys/private"
)

// A Store has the arguments of both sweeps.
type Store struct {
	Node   *dist.Node
	Fill   func(context.Context, struct{}) (struct{}, error)
	Verify func(context.Context, []string) (struct{}, error)
}

// run records fill on the node, and then calls explore, which must not use t. It fails t for the failures of verify, and returns
// any other error.
func run(ctx context.Context, t testing.TB, store Store, explore func(*sweep, context.Context) error) error {
	t.Helper()
	switch {
	case store.Node == nil:
		return errors.New("the node is nil")
	case store.Fill == nil || store.Verify == nil:
		return errors.New("fill or verify is nil")
	}
	n := store.Node.Try() // errors are reported once, by the caller
	fill, unknownFill := functions.Lookup(store.Fill)
	verify, unknownVerify := functions.Lookup(store.Verify)
	seed, err := scope.SeedFromEnv()
	if err := cmp.Or(unknownVerify, unknownFill, err); err != nil {
		return err
	}
	s := &sweep{
		t: t, fill: fill.Name, verify: verify.Name, seed: cmp.Or(seed, 1), began: time.Now(), call: sweeps.Next(t),
		all: os.Getenv(envCrash) == everything, timeout: firstTimeout, seen: make(map[identity]bool),
	}
	s.excused = make(map[*excuse.Excuse]*groups)
	if err := private.Get(n).Check(ctx, fault.Op{Kind: fault.PowerOff, Nodes: []string{n.Name()}}); err != nil {
		return fmt.Errorf("record the disk of %s: %w", n.Name(), cmp.Or(errors.Unwrap(err), err))
	}
	if s.node, err = dist.Call(ctx, n, describeNode, struct{}{}); err != nil {
		return fmt.Errorf("start recording on %s, which must be running: %w", n.Name(), err)
	}
	isolate(&s.node)
	// Where fusermount3 has mounted the disk, the path of the node's directory leads each process elsewhere.
	parent, err := filepath.EvalSymlinks(filepath.Dir(n.Dir()))
	if err != nil {
		return err
	}
	if s.scratch, err = os.MkdirTemp(parent, "crashes-"); err != nil {
		return err
	}
	defer nodefiles.RemoveAll(s.scratch)
	file, keys := s.newPath(), s.newPath()
	if err := s.recordFill(ctx, n, store, keys, file); err != nil {
		return err
	}
	s.assertions = antithesis.NewCollector(func() (string, error) { return s.scratch, nil }, antithesis.Linked())
	defer s.assertions.Close()
	defer s.releaseAll()
	if s.filled, err = s.load(file, keys, nil); err != nil {
		return err
	}
	if replayed, err := s.replay(ctx); replayed || err != nil {
		return err
	}
	switch {
	case !s.filled.Active:
		return fmt.Errorf("fill made no file operation in the directory of %s, so there are no crash points: put the store in dist.Self(ctx).Dir()", n.Name())
	case s.filled.Acks == 0:
		return errors.New("fill acknowledged nothing, so verify has nothing to check: call explore.Ack(ctx, key) after each durable write")
	}
	return s.watch(ctx, explore)
}

// recordFill runs fill on the node, and leaves its keys and its record in two files.
func (s *sweep) recordFill(ctx context.Context, n *dist.Node, store Store, keys, file string) (err error) {
	s.t.Helper()
	if _, err := dist.Call(ctx, n, startRecording, setup{Keys: keys}); err != nil {
		return fmt.Errorf("start recording on %s: %w", n.Name(), err)
	}
	began := time.Now()
	defer os.Remove(fileop.Path(n.Dir()))
	if _, err := dist.Call(ctx, n, store.Fill, struct{}{}); err != nil {
		stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second) // the node may be stuck
		defer cancel()
		dist.Call(stop, n, stopRecording, struct{}{})
		return cmp.Or(context.Cause(ctx), fmt.Errorf("fill failed without any crash: %w", err))
	}
	s.fillTook = time.Since(began)
	if s.concurrent, err = dist.Call(ctx, n, stopRecording, struct{}{}); err != nil {
		return err
	}

	// The process counts as crashed, so verify must not find its PID, locks, sockets or children alive. A disk that fusermount3
	// has mounted lasts only while the node runs.
	if err := n.Kill(); err != nil {
		return fmt.Errorf("kill the process that ran fill: %w", err)
	}
	if err := n.Restart(ctx); err != nil {
		return fmt.Errorf("restart the node after fill: %w", err)
	}
	return os.Rename(fileop.Path(n.Dir()), file)
}

// A take is one recorded run of fill, or of verify.
type take struct {
	*crashstate.Timeline
	keys    []string
	after   *probe        // the state that verify has recovered from; nil for fill
	took    time.Duration // of verify
	release func()        // after which the timeline must not be used
}

// A badRecord is the error for a record that cannot be used, such as one that is too long. The machine has done its part.
type badRecord struct{ error }

// load reads a record, and the keys in another file. It removes both. cache is that of crashstate.Load.
func (s *sweep) load(file, keys string, cache crashstate.Cache) (*take, error) {
	defer os.Remove(file)
	defer os.Remove(keys)
	timeline, release, err := crashstate.Load(file, cache)
	if err != nil {
		return nil, badRecord{err}
	}
	t := &take{Timeline: timeline, release: sync.OnceFunc(release)}
	s.locked(func() { s.releases = append(s.releases, t.release) })
	t.keys, err = readKeys(keys, t.Acks)
	return t, err
}

func (s *sweep) releaseAll() {
	for _, release := range s.releases {
		release()
	}
}

// record makes a call in a new process, on a disk that holds a tree, and returns the file with its record.
func (s *sweep) record(ctx context.Context, tree crashstate.Tree, how setup, call verifier.Call, timeout time.Duration) (file string, r verifier.Result, err error) {
	start, err := functions.Lookup(startRecording)
	if err != nil {
		return "", r, err
	}
	job := verifier.Job{Calls: []verifier.Call{{Function: start.Name, Argument: how}, call}, Record: s.newPath(), Timeout: timeout}
	r, err = s.runInTurn(ctx, tree, job)
	return job.Record, r, err
}

// isolate keeps verifiers from using the ports of the node and of each other. The node's own address is removed, or verify could
// pass by asking a server that fill has left running.
func isolate(n *verifier.Node) {
	id := &n.Identity
	id.Debug, id.Baseline = false, false
	for port := range id.Listen {
		id.Listen[port], id.Addrs[port][id.Index] = "127.0.0.1:0", ""
	}
}

func (s *sweep) name() string { return stack.ShortName(s.verify) }
