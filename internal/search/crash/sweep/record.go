// Package sweep implements explore.Crashes: it records the file operations of a workload, verifies
// every state that a crash could leave, and reports the failures by symptom.
package sweep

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
	"github.com/distkit/dist/internal/disk/crash"
	"github.com/distkit/dist/internal/disk/record"
	"github.com/distkit/dist/internal/engine/antithesis"
	"github.com/distkit/dist/internal/failure/stack"
	"github.com/distkit/dist/internal/fault"
	"github.com/distkit/dist/internal/node/functions"
	"github.com/distkit/dist/internal/search/crash/verifier"
	"github.com/distkit/dist/internal/session/scope"
	"github.com/distkit/dist/internal/sys/nodefiles"
	"github.com/distkit/dist/internal/sys/private"
)

// Run does what explore.Crashes describes, until ctx ends. It fails t for the failures of verify, and
// returns any other error.
func Run(ctx context.Context, t testing.TB, n *dist.Node, fill func(context.Context, struct{}) (struct{}, error), verify func(context.Context, []string) (struct{}, error)) error {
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
	seed, err := scope.SeedFromEnv()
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

	// The process counts as crashed, so verify must not find its PID, locks, sockets or children alive. A disk that fusermount3
	// has mounted lasts only while the node runs.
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
