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
// calls [Ack] after each write that the store has promised to keep. From the record, Crashes builds
// the directories that a crash would leave before each file operation, after each Ack, and at the
// end:
//
//   - kill: the process is killed, and all that it wrote survives.
//   - power: a power failure that loses everything unsynced, by the rules of [dist.Node.PowerOff].
//   - names: one that keeps all names and no unsynced data.
//   - torn: one that keeps everything but the last sectors (512 bytes) of the last write.
//   - reorder: a few between, by seed: a prefix of the changes of names, a prefix of each file's
//     appends, and any of its overwritten blocks (4 KiB). The seed is fixed unless DIST_SEED is set.
//
// When fill has returned, the node is killed and restarted: nothing that its process held, such as its
// id, a lock or a port, is left for verify to find.
//
// verify runs on each of these, in a new process, at the same path, with the keys that had
// been acknowledged by then, in order. It opens the store and returns an error if something is
// wrong. A write that was under way may or may not be there. A panic, an exit, a failure of
// [dist.T] and a hang count as errors. Twice GOMAXPROCS of them run at once, or one at
// a time once one has found a port or a lock taken.
//
// Crashes goes on after a failure. It calls t.Errorf once for each symptom, with the operations
// before the crash, what was lost, and the command that verifies that state again. It also fails the
// test if fill fails, acknowledges nothing or changes no file, and if -timeout is too near to finish.
//
// A write that is torn while a store is created in an empty directory, before the first sync and
// the first Ack, puts no data at stake: a failure there is only logged. So is a store that passes
// only because the sync of an unrelated file or directory has persisted its changes of names.
//
// fill and verify are node functions, as for [dist.Call]. What the directory holds before the call is
// durable; afterwards it is as fill left it. Crashes needs what [dist.Node.PowerOff] needs. The method
// is that of ALICE (Pillai et al., OSDI 2014).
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

var errNoTime = errors.New("-timeout is too near: raise it, or shorten fill")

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
		return fmt.Errorf("start recording on %s, which has to be running: %w", n.Name(), err)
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
		return fmt.Errorf("end the process that ran fill: %w", err)
	}
	if err := n.Restart(ctx); err != nil {
		return fmt.Errorf("replace the process that ran fill: %w", err)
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
		return fmt.Errorf("fill made no file operation in the directory of %s, so there is nothing to crash: put the store into dist.Self(ctx).Dir()", n.Name())
	case timeline.Acks == 0:
		return errors.New("fill acknowledged nothing, so verify has nothing to look for: call explore.Ack(ctx, key) after each durable write")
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
