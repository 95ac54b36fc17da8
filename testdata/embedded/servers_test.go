package embedded

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/workload"
)

func TestServersStartTogether(t *testing.T) {
	c := dist.Require(t)
	var all sync.WaitGroup
	all.Add(c.Size())
	servers := dist.Embed(t.Context(), c, func(ctx context.Context, n *dist.Node) (*Server, error) {
		all.Done()
		all.Wait()
		return open(ctx, n)
	})
	must(t, servers.On(c.Node(0)).Send(servers.On(c.Node(2)).Addr, "hello"))
	for _, n := range c.Nodes() {
		must(t, servers.On(n).Close())
	}
}

func TestOnFollowsRestarts(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	servers, n := dist.Embed(ctx, c, open), c.Node(1)
	old := servers.On(n)
	must(t, Say(old.Addr, "in memory"))
	if n.Kill(); servers.On(n) != old {
		t.Error("a node that is down has lost its server")
	}
	if n.Restart(ctx); servers.On(n) == old || servers.On(n).HasHeard("in memory") {
		t.Error("the restarted node has its old server")
	}
}

//dist:nodes=2 late=1 embedded
func TestLateNodeStartsItsServerLater(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	servers, late := dist.Embed(ctx, c, open), c.Node(1)
	if late.Running() || servers.On(late) != nil {
		t.Fatal("Embed has started a late node")
	}
	late.Start(ctx)
	must(t, Say(servers.On(late).Addr, "hello"))
}

//dist:group=first nodes=1 embedded
//dist:group=second nodes=2 embedded
func TestServersOfAGroup(t *testing.T) {
	c := dist.Require(t)
	servers := dist.Embed(t.Context(), c.Group("second"), open)
	if servers.On(c.Group("first").Node(0)) != nil {
		t.Error("another group has a server")
	}
	for _, n := range c.Group("second").Nodes() {
		must(t, servers.On(n).Close())
	}
}

func TestTryHasTheErrorOfAStart(t *testing.T) {
	c := dist.Require(t)
	servers := dist.Embed(t.Context(), c.Try(), func(context.Context, *dist.Node) (*Server, error) { return nil, errors.New("no configuration") })
	wantRefusal(t, "Err", servers.Err(), "no configuration")
}

// Ten processes would be too many in CI.
//
//dist:nodes=10 embedded
func TestMembersAreAddedOneByOne(t *testing.T) {
	c := dist.Require(t)
	var servers *dist.Servers[*Server]
	add := func(t *testing.T) *dist.Node {
		n := dist.Require(t).Spare()
		servers = dist.Embed(t.Context(), n, open)
		return n
	}
	first := add(t)
	for _, name := range []string{"second", "third"} {
		t.Run(name, func(t *testing.T) {
			n := add(t)
			if must(t, Say(servers.On(n).Addr, name)); n.Index() == first.Index() || servers.On(first).HasHeard(name) {
				t.Errorf("%s has been taken twice", n.Name())
			}
		})
	}
	must(t, Say(servers.On(first).Addr, "lead"))
	leader := c.Role("leader", func(_ context.Context, n *dist.Node) (bool, error) { return servers.On(n).HasHeard("lead"), nil })
	if got := leader.Wait(t.Context()); got.Index() != first.Index() {
		t.Errorf("the leader is %s", got.Name())
	}
	first.Kill()
}

func TestOnDuringRestarts(t *testing.T) {
	n, ctx := dist.Require(t).Node(0), t.Context()
	servers := dist.Embed(ctx, n, func(ctx context.Context, n *dist.Node) (*Server, error) {
		time.Sleep(5 * time.Millisecond)
		return open(ctx, n)
	})
	var asking sync.WaitGroup
	t.Cleanup(asking.Wait)
	asking.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(time.Millisecond) {
			s := servers.On(n)
			time.Sleep(time.Millisecond) // in which a restart may overtake it
			s.HasHeard("anything")
		}
	})
	for range 5 {
		n.Kill()
		n.Restart(ctx)
	}
}

// set is an adapter for workload.Set that needs neither Run nor its context.
type set struct {
	servers *dist.Servers[*Server]
	n       *dist.Node
}

func (s set) Add(_ context.Context, value string) error {
	return s.servers.On(s.n).Submit(value).Await()
}

func (s set) Elements(context.Context) ([]string, error) {
	err := s.servers.On(s.n).Remember("that it is up", 0)
	return Lines(s.n.Dir()), err
}

func TestWorkloadWithSparesAndADeadNode(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	n := c.Spare()
	servers := dist.Embed(ctx, n, open)
	w := workload.Set(t, c, func(n *dist.Node) (workload.SetClient, error) { return set{servers, n}, nil })
	n.Pause()
	time.Sleep(3 * time.Second)
	n.Kill()
	time.Sleep(time.Second) // in which Submit returns nil
	n.Restart(ctx)
	w.Check()
}
