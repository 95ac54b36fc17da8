package states

import (
	"context"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

//go:generate go tool distgen

// settling is long enough for a heartbeat to time out, and for the next to arrive.
const settling = 2 * time.Second

// knowEachOther is the check of convergence.
func knowEachOther(seen map[*dist.Node]View) error {
	var names []string
	for n := range seen {
		names = append(names, n.Name())
	}
	slices.Sort(names)
	for n, v := range seen {
		if !slices.Equal(v.Members, names) {
			return fmt.Errorf("%s knows %v", n.Name(), v.Members)
		}
	}
	return nil
}

func nameBeat(data []byte) string {
	name, n, ok := strings.Cut(string(data), " ")
	if !ok {
		return ""
	}
	return "Beat n=" + n + " of=<" + name + ">"
}

// embed starts the members in this process, and observes them.
func embed(t testing.TB, c *dist.Cluster) *dist.Observation[View] {
	var peers []string
	for _, n := range c.Nodes() {
		peers = append(peers, n.Name()+":7000")
	}
	c.NameMessages(nameBeat)
	members := dist.Embed(t.Context(), c, func(ctx context.Context, n *dist.Node) (*Member, error) {
		l, err := net.Listen("tcp", peers[n.Index()])
		if err != nil {
			return nil, err
		}
		return Start(ctx, n.Name(), l, peers), nil
	})
	if os.Getenv("UNOBSERVED") != "" {
		return nil
	}
	return dist.Observe(c, "members", func(_ context.Context, n *dist.Node) (View, error) { return members.On(n).View(), nil })
}

var member atomic.Pointer[Member]

func start(ctx context.Context) error {
	self := dist.Self(ctx)
	l, err := net.Listen("tcp", self.ListenAddr("http"))
	if err != nil {
		return err
	}
	member.Store(Start(ctx, self.Name(), l, self.Addrs("http")))
	<-ctx.Done()
	return nil
}

func view(context.Context, struct{}) (View, error) {
	if m := member.Load(); m != nil {
		return m.View(), nil
	}
	return View{}, net.ErrClosed
}

// serve is embed for processes.
func serve(t testing.TB, c *dist.Cluster) *dist.Observation[View] {
	c.NameMessages(nameBeat)
	c.Serve(t.Context(), start)
	if os.Getenv("UNOBSERVED") != "" {
		return nil
	}
	return dist.Observe(c, "members", func(ctx context.Context, n *dist.Node) (View, error) { return dist.Call(ctx, n, view, struct{}{}) })
}

// isolateOne checks that both sides converge, the smaller one too.
func isolateOne(t *testing.T, c *dist.Cluster, members *dist.Observation[View]) {
	var sizes [17]atomic.Bool
	members.Converges("they know each other", settling, func(seen map[*dist.Node]View) error {
		sizes[len(seen)].Store(true)
		return knowEachOther(seen)
	})
	await := func(want ...int) {
		dist.Eventually(t, 5*settling, func(attempt testing.TB) {
			if slices.ContainsFunc(want, func(size int) bool { return !sizes[size].Load() }) && !t.Failed() {
				attempt.Errorf("the check has not had sets of %v nodes", want)
			}
		})
	}
	c.Isolate(c.Node(c.Size() - 1))
	await(1, c.Size()-1)
	c.Heal()
	await(c.Size())
}

//dist:nodes=3 ports=http
func TestProcesses(t *testing.T) {
	c := dist.Require(t)
	isolateOne(t, c, serve(t, c))
}

//dist:nodes=3 embedded
func TestEmbedded(t *testing.T) {
	c := dist.Require(t)
	isolateOne(t, c, embed(t, c))
}

//dist:nodes=16 embedded
func TestSixteen(t *testing.T) {
	c := dist.Require(t)
	isolateOne(t, c, embed(t, c))
}

func search(t *explore.T, c *dist.Cluster, members *dist.Observation[View]) {
	if members != nil && os.Getenv("UNCHECKED") == "" {
		members.Converges("they know each other", settling, knowEachOther)
	}
	t.Faults(c, explore.Without("power-off", "power-off-at", "kill-at", "disk-slow"))
}

//dist:nodes=3 embedded
func TestSearchOfEmbedded(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		search(t, c, embed(t, c))
	})
}

//dist:nodes=3 ports=http
func TestSearchOfProcesses(t *testing.T) {
	explore.Run(t, func(t *explore.T) {
		c := dist.Require(t)
		search(t, c, serve(t, c))
	})
}
