package api_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"reflect"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/testenv"
)

// A member is a node as it sees itself and the groups.
type member struct {
	Name        string
	Index, Size int
	Names       []string
	Servers     []string // addresses of the group server
	Clients     []string // names of the group client
}

func introduce(ctx context.Context, _ struct{}) (member, error) {
	s := dist.Self(ctx)
	servers, clients := s.Group("server"), s.Group("client")
	if servers.Size() != len(servers.Names()) {
		return member{}, fmt.Errorf("%d servers, by name %v", servers.Size(), servers.Names())
	}
	return member{s.Name(), s.Index(), s.Size(), s.Names(), servers.Addrs("tcp"), clients.Names()}, nil
}

//dist:nodes=2 ports=tcp group=server reuse
//dist:nodes=3 group=client
func TestGroups(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	servers, clients := c.Group("server"), c.Group("client")
	if c.Size() != 5 || servers.Size() != 2 || clients.Size() != 3 || c.ID() != clients.ID() {
		t.Fatalf("%s has %d nodes: %d servers, %d clients", c.ID(), c.Size(), servers.Size(), clients.Size())
	}
	if c.Node(3) != clients.Node(1) || clients.Node(1).Index() != 1 || clients.Node(1).Name() != "client-2" {
		t.Errorf("the fourth node is %s, with index %d", c.Node(3).Name(), c.Node(3).Index())
	}
	all, err := dist.CallAll(ctx, c, introduce, struct{}{})
	if err != nil {
		t.Fatal(err)
	}
	addrs, serverNames, clientNames := servers.Addrs("tcp"), []string{"server-1", "server-2"}, []string{"client-1", "client-2", "client-3"}
	for i, want := range []member{
		{"server-1", 0, 2, serverNames, addrs, clientNames},
		{"server-2", 1, 2, serverNames, addrs, clientNames},
		{"client-1", 0, 3, clientNames, addrs, clientNames},
		{"client-2", 1, 3, clientNames, addrs, clientNames},
		{"client-3", 2, 3, clientNames, addrs, clientNames},
	} {
		if !reflect.DeepEqual(all[i], want) {
			t.Errorf("node %d sees %+v, want %+v", i, all[i], want)
		}
	}
	some, err := dist.CallAll(ctx, clients, nameOf, struct{}{})
	if err != nil || !slices.Equal(some, clientNames) {
		t.Errorf("a call on the clients: %v, %v", some, err)
	}

	// Each group has its own barriers.
	if _, err := dist.CallAll(ctx, clients, meet, []string{"there"}); err != nil {
		t.Errorf("the clients have not met without the servers: %v", err)
	}
	if err := clients.Barrier(ctx, "there"); err != nil {
		t.Error(err)
	}
	if err := c.Barrier(ctx, "there"); err == nil || !strings.Contains(err.Error(), "the cluster has the groups server, client: use Cluster.Group") {
		t.Errorf("a barrier of no group: %v", err)
	}

	// One group may be unhealthy while the other is healthy.
	if err := servers.Node(0).Kill(); err != nil {
		t.Fatal(err)
	}
	if err := clients.WaitHealthy(ctx); err != nil {
		t.Errorf("the clients are not healthy: %v", err)
	}
	if err := c.WaitHealthy(ctx); err == nil || !strings.Contains(err.Error(), "server-1: ") {
		t.Errorf("all are healthy, though server-1 is killed: %v", err)
	}
	if err := servers.Node(0).Restart(ctx); err != nil {
		t.Fatal(err)
	}
	if m, err := dist.Call(ctx, servers.Node(0), introduce, struct{}{}); err != nil || m.Name != "server-1" || !slices.Equal(m.Servers, addrs) {
		t.Errorf("after its restart server-1 is %+v, %v", m, err)
	}

	// A later call may name one of them, and gets all.
	if again := dist.Require(t, dist.Group("client", dist.Nodes(3))); again.Size() != 5 {
		t.Errorf("another Require got %d nodes", again.Size())
	}
	for _, test := range []struct {
		in         *dist.Cluster
		name, want string
	}{
		{c, "servres", `there is no such group; did you mean "server"? there are server, client`},
		{c, "database", `there is no such group; there are server, client`},
		{clients, "server", `there is no such group; there are client`},
	} {
		func() {
			defer func() {
				if v := fmt.Sprint(recover()); !strings.HasSuffix(v, test.want) {
					t.Errorf("the group %s: %v, want %s", test.name, v, test.want)
				}
			}()
			test.in.Group(test.name)
		}()
	}
	_, err = dist.Call(ctx, servers.Node(0), sizeOf, "cleint")
	if want := `there is no such group; did you mean "client"? the test has server, client`; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("on a node: %v, want %s", err, want)
	}
}

func sizeOf(ctx context.Context, group string) (int, error) {
	return dist.Self(ctx).Group(group).Size(), nil
}

func TestGroupOptions(t *testing.T) {
	c := dist.Require(t, dist.Group("a", dist.Nodes(1), dist.Ports("tcp")), dist.Group("b", dist.Nodes(2)))
	if c.Group("a").Size() != 1 || c.Group("b").Node(1).Name() != "b-2" || c.Group("a").Node(0).Addr("tcp") == "" {
		t.Errorf("%d and %d nodes", c.Group("a").Size(), c.Group("b").Size())
	}
}

func serveEcho(ctx context.Context, _ struct{}) (struct{}, error) {
	return struct{}{}, serve(ctx, func(c net.Conn) { go io.Copy(c, c) })
}

// reachable reports by address whether a server answers this node.
func reachable(ctx context.Context, addrs []string) ([]bool, error) {
	answers := make([]bool, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() {
			const patience = 500 * time.Millisecond
			c, err := net.DialTimeout("tcp", addr, patience)
			if err != nil {
				return
			}
			defer c.Close()
			c.SetDeadline(time.Now().Add(patience))
			fmt.Fprint(c, "x")
			_, err = c.Read(make([]byte, 1))
			answers[i] = err == nil
		})
	}
	wg.Wait()
	return answers, nil
}

//dist:nodes=2 ports=tcp group=left
//dist:nodes=2 ports=tcp group=right
func TestNetworkOfGroups(t *testing.T) {
	testenv.NeedExtended(t)
	t.Parallel()
	c, ctx := dist.Require(t), t.Context()
	left, right := c.Group("left"), c.Group("right")
	if _, err := dist.CallAll(ctx, c, serveEcho, struct{}{}); err != nil {
		t.Fatal(err)
	}
	// see checks which nodes reach which, in the order left-1, left-2, right-1, right-2. On a busy machine an answer may come
	// too late, so it retries.
	see := func(when, want string) {
		t.Helper()
		for begin := time.Now(); ; {
			rows, err := dist.CallAll(ctx, c, reachable, c.Addrs("tcp"))
			got := strings.NewReplacer("true", "x", "false", "-", "[", "", "]", "").Replace(fmt.Sprint(rows))
			if err == nil && got == want {
				return
			}
			noLeak := slices.EqualFunc([]byte(got), []byte(want), func(g, w byte) bool { return g == w || g == '-' })
			if err != nil || !noLeak || time.Since(begin) > patience {
				t.Fatalf("%s: %s, %v; want %s", when, got, err, want)
			}
		}
	}
	c.Links(left.Nodes()[:1], right.Nodes()).Both().Cut()
	see("left-1 is cut off from the right", "x x - - x x x x - x x x - x x x")
	left.Isolate(left.Node(1))
	see("left-2 is cut off from left-1, too", "x - - - - x x x - x x x - x x x")
	left.Heal()
	see("the left is healed", "x x - - x x x x - x x x - x x x")
	right.Partition(right.Nodes()[:1])
	see("the right is parted", "x x - - x x x x - x x - - x - x")
	c.Heal()
	see("all is healed", "x x x x x x x x x x x x x x x x")
}

func names(ctx context.Context, _ struct{}) ([]string, error) {
	self := dist.Self(ctx)
	return append(self.Names(), self.Group("late").Addrs("http")...), nil
}

// A late node has a name and an address before it starts.
//
//dist:nodes=2 group=member
//dist:nodes=1 group=late late ports=http
func TestLate(t *testing.T) {
	c, ctx := dist.Require(t), t.Context()
	late := c.Group("late").Node(0)
	if late.Running() || late.PID() != 0 {
		t.Errorf("it has started already, as process %d", late.PID())
	}
	if err := c.WaitHealthy(ctx); err != nil {
		t.Errorf("while nobody has wanted it: %v", err)
	}
	known, err := dist.Call(ctx, c.Node(0), names, struct{}{})
	if err != nil || len(known) != 3 || known[2] != late.Addr("http") {
		t.Errorf("a member knows %q, %v", known, err)
	}
	if _, err := dist.Call(ctx, late, names, struct{}{}); err == nil {
		t.Error("it answers before it has started")
	}
	if _, err := dist.Restart(ctx, late, names, struct{}{}); err != nil {
		t.Error(err)
	}
	if !late.Running() {
		t.Error("it does not run")
	}
}

// A late node does not have to be started.
//
//dist:nodes=1 group=member
//dist:nodes=1 group=late late
func TestNeverStarted(t *testing.T) {
	late := dist.Require(t).Group("late").Node(0)
	if _, err := late.Wait(t.Context()); err == nil {
		t.Error("it has ended")
	}
	if err := late.Kill(); err != nil {
		t.Error(err)
	}
}
