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
		if _, err := dist.CallAll(t.Context(), c, startRaft, raftTransport{Timeout: time.Second}); err != nil {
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

// A leadership transfer waits for the goroutine that replicates to its target. If that goroutine is stuck for two transfers,
// and exits because the leader is deposed, the second transfer never ends. When the server leads again, it refuses all writes.
//
// No release has a fix. The control is the same release in the same scenario, but with one transfer.
//
//dist:nodes=3 ports=raft group=raft-1_8_0
//dist:nodes=3 ports=raft group=control
func TestRaft696(t *testing.T) {
	reproduce(t, 1, func(t *testing.T, c *dist.Cluster) symptom {
		// A pipeline would get past the second transfer by chance.
		if _, err := dist.CallAll(t.Context(), c, startRaft, raftTransport{Timeout: time.Minute, MaxRPCsInFlight: 1}); err != nil {
			t.Fatal(err)
		}
		old := raftLeader(t, c.Nodes())
		others := slices.DeleteFunc(c.Nodes(), func(n *dist.Node) bool { return n == old })
		c.Link(old, others[0]).Both().Cut()
		callRaft(t, old, commitAroundSnapshot, 1) // so that the target lags
		callRaft(t, old, transferTo, others[0].Index())
		if !strings.HasPrefix(old.Name(), "control") {
			callRaft(t, old, transferTo, others[0].Index())
		}
		c.Isolate(old)
		raftLeader(t, others)
		c.Heal()
		dist.Eventually(t, time.Minute, func(t testing.TB) {
			for _, n := range others {
				callRaft(t, n, transferTo, old.Index())
			}
			if !callRaft(t, old, raftStatus, struct{}{}).Elected {
				t.Errorf("%s does not lead again", old.Name())
			}
		})
		for end := time.Now().Add(3 * time.Second); time.Now().Before(end); time.Sleep(100 * time.Millisecond) { // a transfer times out after 1 s
			if _, err := dist.Call(t.Context(), old, commitAroundSnapshot, 1); err == nil {
				return ""
			} else if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
				t.Fatal(err)
			}
		}
		return symptomf("the leader refuses every write: %v", raft.ErrLeadershipTransferInProgress)
	})
}

func init() { dist.RegisterErrors(raft.ErrLeadershipTransferInProgress) }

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

type raftTransport struct {
	Timeout         time.Duration
	MaxRPCsInFlight int
}

func startRaft(ctx context.Context, with raftTransport) (struct{}, error) {
	self := dist.Self(ctx)
	var members raft.Configuration
	for _, addr := range self.Addrs("raft") {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(addr), Address: raft.ServerAddress(addr)})
	}
	addr, err := net.ResolveTCPAddr("tcp", self.Addrs("raft")[self.Index()])
	if err != nil {
		return struct{}{}, err
	}
	transport, err := raft.NewTCPTransportWithConfig(self.ListenAddr("raft"), addr, &raft.NetworkTransportConfig{MaxPool: 3, Timeout: with.Timeout, MaxRPCsInFlight: with.MaxRPCsInFlight})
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
	Elected            bool
	Leads              bool // and has committed in its term
	Applied, Snapshots uint64
}

func raftStatus(context.Context, struct{}) (raftState, error) {
	elected := raftServer.State() == raft.Leader
	return raftState{elected, elected && raftServer.Barrier(0).Error() == nil, raftFSM.applied.Load(), raftFSM.restored.Load()}, nil
}

// transferTo tries to hand the leadership to the node with an index. Like an operator, it tries again if the
// last transfer has not quite ended.
func transferTo(ctx context.Context, index int) (struct{}, error) {
	addr := dist.Self(ctx).Addrs("raft")[index]
	for range 10 {
		if raftServer.LeadershipTransferToServer(raft.ServerID(addr), raft.ServerAddress(addr)).Error() != raft.ErrLeadershipTransferInProgress {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	return struct{}{}, nil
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
