package bugs

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/distkit/dist"
)

// A leader that was cut off has entries that were never committed. It keeps them when it installs
// its successor's snapshot, rejects what follows, and is sent the snapshot again, for ever.
//
// No release has a fix. The control is the same release in the same scenario, but without those entries.
//
//dist:nodes=3 ports=raft group=raft-1_8_0
//dist:nodes=3 ports=raft group=control
func TestRaft697(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) (seen symptom) {
		if _, err := dist.CallAll(t.Context(), c, startRaft, struct{}{}); err != nil {
			t.Fatal(err)
		}
		old := raftLeader(t, c.Nodes())
		others := slices.DeleteFunc(c.Nodes(), func(n *dist.Node) bool { return n == old })
		c.Links([]*dist.Node{old}, others).Both().Sever()
		if !strings.HasPrefix(old.Name(), "control") {
			callRaft(t, old, appendUncommitted, 35)
		}
		want := callRaft(t, raftLeader(t, others), commitAroundSnapshot, 30)
		c.Heal()
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			switch s := callRaft(t, old, raftStatus, struct{}{}); {
			case s.Applied == want && s.Snapshots > 0:
			case s.Snapshots >= 20:
				seen = symptomf("a follower has installed the same snapshot %d times, and still lacks the entry after it", s.Snapshots)
			default:
				t.Errorf("%s: %+v; want %d entries, by a snapshot", old.Name(), s, want)
			}
		})
		return seen
	})
}

func callRaft[In, Out any](t testing.TB, n *dist.Node, fn func(context.Context, In) (Out, error), in In) Out {
	t.Helper()
	out, err := dist.Call(t.Context(), n, fn, in)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func raftLeader(t *testing.T, nodes []*dist.Node) *dist.Node {
	t.Helper()
	var i int
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if i = slices.IndexFunc(nodes, func(n *dist.Node) bool { return callRaft(t, n, raftStatus, struct{}{}).Leads }); i < 0 {
			t.Error("there is no leader")
		}
	})
	return nodes[i]
}

// What follows runs on the nodes.

var (
	raftServer *raft.Raft
	raftFSM    entryCounter
)

func startRaft(ctx context.Context, _ struct{}) (struct{}, error) {
	self := dist.Self(ctx)
	var members raft.Configuration
	for _, addr := range self.Addrs("raft") {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(addr), Address: raft.ServerAddress(addr)})
	}
	addr, err := net.ResolveTCPAddr("tcp", self.Addrs("raft")[self.Index()])
	if err != nil {
		return struct{}{}, err
	}
	transport, err := raft.NewTCPTransport(self.ListenAddr("raft"), addr, 3, time.Second, nil)
	if err != nil {
		return struct{}{}, err
	}
	config, store := raft.DefaultConfig(), raft.NewInmemStore()
	config.LocalID, config.TrailingLogs, config.LogLevel = raft.ServerID(addr.String()), 10, "info"
	if raftServer, err = raft.NewRaft(config, &raftFSM, store, store, raft.NewInmemSnapshotStore(), transport); err != nil {
		return struct{}{}, err
	}
	if self.Index() == 0 { // the others learn the members from it
		err = raftServer.BootstrapCluster(members).Error()
	}
	return struct{}{}, err
}

type raftState struct {
	Leads              bool // and has committed in its term
	Applied, Snapshots uint64
}

func raftStatus(context.Context, struct{}) (raftState, error) {
	leads := raftServer.State() == raft.Leader && raftServer.Barrier(0).Error() == nil
	return raftState{leads, raftFSM.applied.Load(), raftFSM.restored.Load()}, nil
}

// appendUncommitted returns when a leader without followers has taken the entries, and stepped down.
func appendUncommitted(_ context.Context, entries int) (struct{}, error) {
	var last raft.Future
	for range entries {
		last = raftServer.Apply(nil, 0)
	}
	if err := last.Error(); err != raft.ErrLeadershipLost {
		return struct{}{}, fmt.Errorf("the last entry has not been left uncommitted: %v", err)
	}
	return struct{}{}, nil
}

// commitAroundSnapshot commits entries, takes a snapshot, and commits one more. It returns how many there are.
func commitAroundSnapshot(_ context.Context, entries int) (uint64, error) {
	for range entries {
		if err := raftServer.Apply(nil, 0).Error(); err != nil {
			return 0, err
		}
	}
	err := errors.Join(raftServer.Snapshot().Error(), raftServer.Apply(nil, 0).Error())
	return raftFSM.applied.Load(), err
}

// An entryCounter is a state machine whose state is the number of its entries.
type entryCounter struct{ applied, restored atomic.Uint64 }

func (c *entryCounter) Apply(*raft.Log) any { return c.applied.Add(1) }

func (c *entryCounter) Snapshot() (raft.FSMSnapshot, error) { return entryCount(c.applied.Load()), nil }

func (c *entryCounter) Restore(r io.ReadCloser) error {
	var count uint64
	err := binary.Read(r, binary.BigEndian, &count)
	c.applied.Store(count)
	c.restored.Add(1)
	return err
}

type entryCount uint64

func (n entryCount) Persist(sink raft.SnapshotSink) error {
	return errors.Join(binary.Write(sink, binary.BigEndian, n), sink.Close())
}

func (entryCount) Release() {}
