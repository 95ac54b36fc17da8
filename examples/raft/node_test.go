package raft

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/election"
)

// store is the server of this node, between calls. Clients may call a node
// that has restarted before it has one.
var store atomic.Pointer[Store]

// heartbeat is long enough for nodes that share a busy machine, and short
// enough for an impatient reader.
const heartbeat = 100 * time.Millisecond

// start starts the node's server, with what an earlier one has left in the
// node's directory.
func start(ctx context.Context, _ struct{}) (struct{}, error) {
	// Few trailing logs, so that a node that was away for long is sent a snapshot.
	return startWith(ctx, settings{Heartbeat: heartbeat, TrailingLogs: 8})
}

// settings are the part of a Config that tests vary.
type settings struct {
	Heartbeat    time.Duration
	TrailingLogs uint64
}

func startWith(ctx context.Context, with settings) (struct{}, error) {
	self := dist.Self(ctx)
	var peers []raft.Server
	for i, addr := range self.Addrs("raft") {
		peers = append(peers, raft.Server{ID: raft.ServerID(fmt.Sprintf("node-%d", i+1)), Address: raft.ServerAddress(addr)})
	}
	s, err := Open(Config{
		ID:        self.Name(),
		Dir:       self.Dir(),
		Listen:    self.ListenAddr("raft"),
		Advertise: self.Addr("raft"),
		Peers:     peers,
		Heartbeat: with.Heartbeat,
		Log:       os.Stderr, // shown with a test that fails

		TrailingLogs: with.TrailingLogs,
	})
	if err != nil {
		return struct{}{}, err
	}
	self.Cleanup(func() {
		if err := s.Close(); err != nil {
			panic(err) // fails the test
		}
	})
	store.Store(s)
	return struct{}{}, nil
}

// put returns the index of the log entry.
func put(ctx context.Context, e entry) (uint64, error) {
	if s := store.Load(); s != nil {
		return s.Put(e.Key, e.Value)
	}
	return 0, raft.ErrNotLeader
}

func get(ctx context.Context, key string) (string, error) {
	if s := store.Load(); s != nil {
		return s.Get(key)
	}
	return "", raft.ErrNotLeader
}

func status(context.Context, struct{}) (election.Status, error) {
	if s := store.Load(); s != nil {
		return election.Status{Term: s.raft.CurrentTerm(), Leads: s.raft.State() == raft.Leader}, nil
	}
	return election.Status{}, raft.ErrNotLeader
}

type replica struct {
	Applied uint64
	Hash    string
}

// inspect returns how far the node is, and a hash of what it has.
func inspect(context.Context, struct{}) (replica, error) {
	snapshot, err := store.Load().fsm.Snapshot()
	s := snapshot.(*state)
	return replica{s.Index, fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, s.Values)))}, err
}

// values returns what the node has, once it has applied the log up to an index.
func values(ctx context.Context, index uint64) (map[string]string, error) {
	if err := store.Load().WaitApplied(ctx, index); err != nil {
		return nil, err
	}
	return store.Load().Values(), nil
}

// lead returns when the node leads.
func lead(ctx context.Context, _ struct{}) (struct{}, error) {
	return struct{}{}, store.Load().WaitLeading(ctx)
}

// follow returns whom the node follows, when it does.
func follow(ctx context.Context, _ struct{}) (leader string, err error) {
	return store.Load().WaitFollowing(ctx)
}

// compact returns the first index that the log still has afterwards.
func compact(ctx context.Context, _ struct{}) (uint64, error) {
	if err := store.Load().Compact(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return 0, err
	}
	return store.Load().FirstIndex()
}
