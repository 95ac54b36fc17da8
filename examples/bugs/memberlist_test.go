package bugs

import (
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

// UpdateNode takes an incarnation number before it takes the lock on the members. If the member refutes a message about
// itself in between, the refutation has a higher number and the old metadata, so the update is dropped as stale.
//
// Here a member has restarted, and refutes what its peer remembers of it. The control updates after the refutation.
func TestMemberlistLostUpdate(t *testing.T) {
	for _, release := range []string{"memberlist-0_7_0", "control"} {
		t.Run(release, func(t *testing.T) {
			bad := release != "control"
			judge(t, bad, 200, func() symptom { return updateAfterRestart(t, bad) })
		})
	}
}

func updateAfterRestart(t *testing.T, whileJoining bool) symptom {
	var network memberlist.MockNetwork
	transports := make(map[string]memberlist.Transport)
	for _, name := range []string{"peer", "self", "third"} {
		transports[name] = network.NewTransport(name)
	}
	create := func(name, meta string) (*memberlist.Memberlist, *gossiper) {
		g, config := &gossiper{asked: make(chan bool, 1)}, memberlist.DefaultLANConfig()
		g.meta.Store(meta)
		config.Name, config.Transport, config.Delegate, config.Alive, config.LogOutput = name, transports[name], g, g, io.Discard
		config.GossipInterval = 10 * time.Millisecond
		list, err := memberlist.Create(config)
		if err != nil {
			t.Fatal(err)
		}
		return list, g
	}
	peer, _ := create("peer", "")
	defer peer.Shutdown()
	join := func(list *memberlist.Memberlist) {
		if _, err := list.Join([]string{"peer/" + peer.LocalNode().Address()}); err != nil {
			t.Fatal(err)
		}
	}
	first, _ := create("self", "first")
	join(first)
	third, _ := create("third", "") // shuffles the peer's list, in which the peer has to precede self
	defer third.Shutdown()
	join(third)
	first.Shutdown()

	self, g := create("self", "restarted")
	defer self.Shutdown()
	done := make(chan error, 1)
	update := sync.OnceFunc(func() {
		g.meta.Store("updated")
		<-g.asked // by Create
		go func() { done <- self.UpdateNode(time.Second) }()
		<-g.asked
	})
	if whileJoining {
		g.onPeer.Store(update)
	}
	join(self)
	update()
	err := <-done
	if meta := string(self.LocalNode().Meta); meta != "updated" {
		return symptomf("the member still announces %q; UpdateNode returned: %v", meta, err)
	}
	return ""
}

// A gossiper supplies a member's metadata, and calls onPeer when the member hears that its peer is alive.
type gossiper struct {
	meta   atomic.Value
	asked  chan bool    // gets a value for each call of NodeMeta
	onPeer atomic.Value // a func(), which runs under the lock on the members
}

func (g *gossiper) NodeMeta(int) []byte {
	g.asked <- true
	return []byte(g.meta.Load().(string))
}

func (g *gossiper) NotifyAlive(n *memberlist.Node) error {
	if f, ok := g.onPeer.Load().(func()); ok && n.Name == "peer" {
		f()
	}
	return nil
}

func (*gossiper) NotifyMsg([]byte)                {}
func (*gossiper) GetBroadcasts(int, int) [][]byte { return nil }
func (*gossiper) LocalState(bool) []byte          { return nil }
func (*gossiper) MergeRemoteState([]byte, bool)   {}
