package explore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/antithesis"
	"github.com/distkit/dist/internal/crash"
	"github.com/distkit/dist/internal/crash/record"
	"github.com/distkit/dist/internal/crash/verifier"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/gotest/capture"
	"github.com/distkit/dist/internal/node/functions"
	"github.com/distkit/dist/internal/private"
	"github.com/distkit/dist/internal/scope"
	"github.com/distkit/dist/internal/stack"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/runtime/network"
)

// Crashes checks that a store survives a crash at every point of a workload.
//
// It calls fill once on the node, and records its file operations in dist.Self(ctx).Dir(). fill
// calls [Ack] after each write that the store has acknowledged as durable. From the recording, Crashes
// builds the directories that a crash would leave before each file operation, after each Ack, and at
// the end, under these models:
//
//   - kill: the process is killed, and everything it wrote survives.
//   - power: a power failure that loses everything unsynced, as [dist.Node.PowerOff] does.
//   - names: a power failure that keeps all directory entries, but no unsynced data.
//   - torn: a power failure that loses only the last sectors (512 bytes) of the last write.
//   - reorder: a few random states in between: a prefix of the directory changes, a prefix of each
//     file's appends, and any of its overwritten blocks (4 KiB). The seed is fixed unless DIST_SEED is set.
//
// After fill returns, the node is killed and restarted, so verify cannot find the old process's PID,
// locks or ports still in use.
//
// verify runs on each of these states, in a new process, at the same path. It receives the keys
// acknowledged before the crash, in order. It opens the store and returns an error if something is
// wrong. A write that was in progress may or may not be present. A panic, an exit, a failure of
// [dist.T] and a hang count as errors. Up to 2*GOMAXPROCS calls run at once. If one finds a port or
// a lock in use, the rest run one at a time.
//
// Crashes continues after a failure. It calls t.Errorf once for each symptom, with the operations
// before the crash, what was lost, and the command that verifies that state again. It also fails the
// test if fill fails, acknowledges nothing or changes no file, and if -timeout leaves too little time.
//
// Two cases are only logged. One is a failure after a torn write while the store is being created in an
// empty directory, before the first sync and the first Ack: no data is at risk yet. The other is a store
// that passes only because the sync of an unrelated file or directory persisted its directory changes.
//
// fill and verify are node functions, as for [dist.Call]. Whatever is in the directory before the call
// counts as durable; afterwards the directory is as fill left it. Crashes has the same requirements as
// [dist.Node.PowerOff]. The method is that of ALICE (Pillai et al., OSDI 2014).
func Crashes(t testing.TB, n *dist.Node, fill func(context.Context, struct{}) (struct{}, error), verify func(ctx context.Context, acked []string) (struct{}, error)) {
	t.Helper()
	ctx, cancel := beforeTimeout(t)
	defer cancel()
	if err := crashes(ctx, t, n, fill, verify); err != nil {
		if context.Cause(ctx) == errNoTime && !errors.Is(err, errNoTime) {
			err = fmt.Errorf("%w: %w", err, errNoTime)
		}
		capture.Errorf(t, "explore.Crashes: %v", err)
	}
}

var errNoTime = errors.New("-timeout is about to expire: raise it, or shorten fill")

// crashes reports the failures of verify itself, and returns all others.
func crashes(ctx context.Context, t testing.TB, n *dist.Node, fill func(context.Context, struct{}) (struct{}, error), verify func(context.Context, []string) (struct{}, error)) error {
	t.Helper()
	switch {
	case n == nil:
		return errors.New("the node is nil")
	case fill == nil || verify == nil:
		return errors.New("fill or verify is nil")
	}
	n = n.Try() // errors are reported once, by Crashes
	f, err := functions.Lookup(verify)
	if err != nil {
		return err
	}
	seed, err := network.Seed()
	if err != nil {
		return err
	}
	s := &sweep{t: t, verify: f.Name, seed: cmp.Or(seed, 1), began: time.Now(), call: sweeps.Next(t)}
	if err := private.Get(n).Check(ctx, fault.Op{Kind: fault.PowerOff, Nodes: []string{n.Name()}}); err != nil {
		return fmt.Errorf("record the disk of %s: %w", n.Name(), cmp.Or(errors.Unwrap(err), err))
	}
	if s.node, err = dist.Call(ctx, n, startRecording, struct{}{}); err != nil {
		return fmt.Errorf("start recording on %s, which must be running: %w", n.Name(), err)
	}
	isolate(&s.node)
	dir := s.node.Identity.Dir
	defer os.Remove(record.Path(dir))
	if _, err := dist.Call(ctx, n, fill, struct{}{}); err != nil {
		stop, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second) // the node may be stuck
		defer cancel()
		dist.Call(stop, n, stopRecording, struct{}{})
		return fmt.Errorf("fill failed without any crash: %w", err)
	}
	if s.keys, err = dist.Call(ctx, n, stopRecording, struct{}{}); err != nil {
		return err
	}

	// The process has crashed, so verify must not find its id, locks, sockets or children alive. A disk
	// that fusermount3 has mounted lasts only while the node runs.
	if err := n.Kill(); err != nil {
		return fmt.Errorf("kill the process that ran fill: %w", err)
	}
	if err := n.Restart(ctx); err != nil {
		return fmt.Errorf("restart the node after fill: %w", err)
	}

	if s.scratch, err = os.MkdirTemp(filepath.Dir(dir), "crashes-"); err != nil {
		return err
	}
	defer nodefiles.RemoveAll(s.scratch)
	s.assertions = antithesis.NewCollector(func() (string, error) { return s.scratch, nil }, antithesis.Linked())
	defer s.assertions.Close()
	if replayed, err := s.replay(ctx); replayed || err != nil {
		return err
	}
	timeline, release, err := crash.Load(record.Path(dir))
	if err != nil {
		return err
	}
	defer release()
	switch s.timeline = timeline; {
	case !timeline.Active:
		return fmt.Errorf("fill made no file operation in the directory of %s, so there are no crash points: put the store in dist.Self(ctx).Dir()", n.Name())
	case timeline.Acks == 0:
		return errors.New("fill acknowledged nothing, so verify has nothing to check: call explore.Ack(ctx, key) after each durable write")
	}
	return s.run(ctx)
}

// beforeTimeout returns a context that leaves time to report, before dist begins to dump the nodes
// of a test that -timeout is about to end.
func beforeTimeout(t testing.TB) (context.Context, context.CancelFunc) {
	deadline, ok := scope.Deadline(t)
	if !ok {
		return context.WithCancel(t.Context())
	}
	margin := min(time.Until(deadline)/4, 10*time.Second)
	return context.WithDeadlineCause(t.Context(), deadline.Add(-margin), errNoTime)
}

// isolate keeps verifiers from the ports of the node and of each other. The node's own address is
// removed, or verify could pass by asking a server that fill has left running.
func isolate(n *verifier.Node) {
	id := &n.Identity
	id.Debug, id.Baseline = false, false
	for port := range id.Listen {
		id.Listen[port], id.Addrs[port][id.Index] = "127.0.0.1:0", ""
	}
}

func (s *sweep) name() string { return stack.ShortName(s.verify) }
