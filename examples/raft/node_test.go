package raft

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/distkit/dist"
	"github.com/distkit/dist/examples/internal/election"
)

// store returns the server of this node. It listens before Open returns, so calls may have to wait for it.
var (
	opened = make(chan *Store, 1)
	store  = sync.OnceValue(func() *Store { return <-opened })
)

// heartbeat is long enough for nodes that share a busy machine, and short
// enough for an impatient reader.
const heartbeat = 100 * time.Millisecond

// settings are the part of a Config that tests vary.
type settings struct {
	Heartbeat       time.Duration
	TrailingLogs    uint64
	QueueHeartbeats bool
	Pipeline        int
}

// start starts the node's server, with what an earlier one has left in the node's directory.
func start(ctx context.Context, with settings) error {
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

		TrailingLogs:    with.TrailingLogs,
		QueueHeartbeats: with.QueueHeartbeats,
		Pipeline:        with.Pipeline,
	})
	if err != nil {
		return err
	}
	self.Cleanup(func() {
		if err := s.Close(); err != nil {
			panic(err) // fails the test
		}
	})
	opened <- s
	return nil
}

// put returns the index of the log entry.
func put(_ context.Context, e entry) (uint64, error) { return store().Put(e.Key, e.Value) }

func get(_ context.Context, key string) (string, error) { return store().Get(key) }

func status(context.Context, struct{}) (election.Status, error) {
	r := store().raft
	for {
		s := election.Status{Term: r.CurrentTerm(), Leads: r.State() == raft.Leader}
		if r.CurrentTerm() == s.Term { // or the two may be of different terms
			return s, nil
		}
	}
}

type replica struct {
	Applied uint64
	Hash    string
}

// inspect returns how far the node is, and a hash of what it has.
func inspect(context.Context, struct{}) (replica, error) {
	snapshot, err := store().fsm.Snapshot()
	s := snapshot.(*state)
	return replica{s.Index, fmt.Sprintf("%.8x", sha256.Sum256(fmt.Append(nil, s.Values, s.Sum)))}, err
}

// values returns what the node has, once it has applied the log up to an index.
func values(ctx context.Context, index uint64) (map[string]string, error) {
	if err := store().WaitApplied(ctx, index); err != nil {
		return nil, err
	}
	return store().Values(), nil
}

// lead returns when the node leads.
func lead(ctx context.Context) error { return store().WaitLeading(ctx) }

// follow returns whom the node follows, when it does.
func follow(ctx context.Context, _ struct{}) (leader string, err error) {
	return store().WaitFollowing(ctx)
}

// compact returns the first index that the log still has afterwards.
func compact(ctx context.Context, _ struct{}) (uint64, error) {
	if err := store().Compact(); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return 0, err
	}
	return store().FirstIndex()
}
