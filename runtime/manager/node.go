package manager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/distkit/dist/internal/cluster/dump"
	"github.com/distkit/dist/internal/cluster/lease"
	"github.com/distkit/dist/runtime/diagnostics"
)

// A Node is one node of a lease, as its test sees it. It keeps its name
// and directory while processes come and go. It is safe for
// concurrent use. After the end of its lease its methods fail.
type Node struct {
	lease *Lease
	place int // among all nodes of the lease
	info  lease.NodeInfo
	moved atomic.Pointer[lease.NodeInfo] // has its addresses; nil if they are those of info
}

// placed returns the description that has the current addresses of the node.
func (n *Node) placed() *lease.NodeInfo { return cmp.Or(n.moved.Load(), &n.info) }

// Name is "node-1", or "worker-1" in a group.
func (n *Node) Name() string { return n.info.Name }

// Index is the node's place in its group, from 0.
func (n *Node) Index() int { return n.info.Index }

// Group is the name of the node's group; "" if the test names none.
func (n *Node) Group() string { return n.info.Group }

// Program is the name of the program, or of the attached cluster, that the node runs; ""
// for the test binary.
func (n *Node) Program() string { return n.info.Program }

// IsEmbedded reports whether the node runs in the test's process.
func (n *Node) IsEmbedded() bool { return n.info.Embedded }

// Addr is the address others dial to reach a named port; "" if there is none.
func (n *Node) Addr(port string) string { return n.placed().Addr[port] }

// URL returns what clients connect to; "" if that is unknown.
func (n *Node) URL() string { return n.placed().URL }

// Ports returns the names of the node's ports.
func (n *Node) Ports() []string { return slices.Sorted(maps.Keys(n.info.Addr)) }

// Log is the file with all that the node has printed; "" if there is none.
func (n *Node) Log() string { return n.info.Log }

// DirName is the name of the directory for the node's data. That of a node of the test binary
// exists only if Dir has been called, here or on the node: most tests never ask for it, and on a
// busy disk it can take longer than all the rest of a lease.
func (n *Node) DirName() string { return n.info.Dir }

// Dir is the directory for the node's data, which is there when Dir returns. It is "" for a
// node that is no process of dist, and an error for one whose data are not on this machine.
func (n *Node) Dir() (string, error) {
	if n.info.In != "" {
		return "", fmt.Errorf("%s is in %s, and so its files are not on this machine: use ReadFile, WriteFile or Exec", n.Name(), n.info.In)
	}
	if n.info.Dir == "" || n.lease.Ended() {
		return n.info.Dir, nil
	}
	return n.info.Dir, os.MkdirAll(n.info.Dir, 0o700)
}

// look returns the state of the node. If its owner does not answer, it returns the state at
// the beginning of the lease.
func (n *Node) look() lease.State {
	if n.info.Program != "" && !n.lease.held.Attached { // the owner may be another process
		if err := InBubble("look at " + n.Name()); err != nil {
			n.lease.cannotLook(err)
			return n.info.State
		}
	}
	if s, err := n.lease.held.Look(n.place); err == nil {
		return s
	}
	return n.info.State
}

// PID is the process id of the node's process, the last one if it has ended;
// 0 for a node that is no process of dist.
func (n *Node) PID() int { return n.look().PID }

// Serves reports whether the node has been given a function that it runs at each start.
func (n *Node) Serves() bool { return n.lease.held.Calls.Serves(n.place) }

// State returns what the node is doing.
func (n *Node) State() lease.State { return n.look() }

// Running reports whether the node's process exists, paused or not.
func (n *Node) Running() bool { return n.look().Up }

// Wait returns how the process that the node has now ended, as soon as it has. The test
// knows of the end from then on.
func (n *Node) Wait(ctx context.Context) (diagnostics.Exit, error) {
	op := "wait for the end of " + n.Name()
	if err := n.lease.usable(op); err != nil {
		return diagnostics.Exit{}, err
	}
	r, err := n.lease.held.Do(ctx, lease.Op{Kind: lease.Wait, Node: n.place})
	if err != nil && n.lease.Ended() {
		err = n.lease.endedError()
	}
	if err != nil {
		return r.Exit.Status, fmt.Errorf("%s: %w", op, err)
	}
	return r.Exit.Status, nil
}

// Call asks a node of the test binary something. Besides the errors of
// wire.Conn.Call it returns a *dist.LostError if the node was gone before it
// answered. op says what is done, for errors: "call startReplica on node-2".
func (n *Node) Call(ctx context.Context, op, method string, body []byte) ([]byte, error) {
	l := n.lease
	if n.info.Program != "" {
		what := "runs program " + n.info.Program
		if l.held.Attached {
			what = "belongs to the attached cluster " + l.ID
		}
		return nil, fmt.Errorf("%s %s: functions run on nodes of the test binary only", n.Name(), what)
	}
	if l.Ended() {
		return nil, l.endedError()
	}
	if err := InBubble(op); err != nil {
		return nil, err
	}
	result, err := l.held.Calls.Call(ctx, n.place, op, method, body)
	if err != nil && l.Ended() && errors.Is(err, lease.ErrOver) {
		return nil, l.endedError()
	}
	l.recordError(n.Name(), err)
	return result, err
}

// HasLeft reports whether the test has let the node go, by Leave.
func (n *Node) HasLeft() bool { return n.lease.held.Calls.HasLeft(n.place) }

// Next returns the next value of a type that the node has emitted; ok is false when there will be
// none.
func (n *Node) Next(ctx context.Context, kind string) (body []byte, ok bool) {
	return n.lease.held.Calls.Next(ctx, n.place, kind)
}

// Dump says what the node is doing. See Lease.Dump.
func (n *Node) Dump(ctx context.Context, quit time.Duration) dump.Dump {
	return n.lease.held.Dump(ctx, n.place, quit)
}
