package gossip

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/distkit/dist"
)

// group returns the member of this node. It listens before Open returns, so calls may have to wait for it.
var (
	opened = make(chan *Group, 1)
	group  = sync.OnceValue(func() *Group { return <-opened })
)

// probe is long enough for nodes that share a busy machine, and short enough for
// an impatient reader.
const probe = 100 * time.Millisecond

// start starts the node's member, on its own.
func start(ctx context.Context, suspicion int) error { return startWith(ctx, timing{probe, suspicion}) }

// timing is the part of a Config that tests vary.
type timing struct {
	Probe     time.Duration
	Suspicion int
}

func startWith(ctx context.Context, with timing) error {
	self := dist.Self(ctx)
	g, err := Open(Config{
		Name:      self.Name(),
		Listen:    self.ListenAddr("gossip"),
		Advertise: self.Addr("gossip"),
		Probe:     with.Probe,
		Suspicion: with.Suspicion,
		Log:       os.Stderr, // shown with a test that fails
	})
	if err != nil {
		return err
	}
	self.Cleanup(func() { g.Close() })
	opened <- g
	return nil
}

// join has the node join the others by way of the first of them.
func join(ctx context.Context) error {
	return group().Join(dist.Self(ctx).Addrs("gossip")[0])
}

// members returns when just these are the node's members.
func members(ctx context.Context, names []string) error {
	return group().WaitMembers(ctx, names...)
}

// say has the node say something to all.
func say(ctx context.Context, text string) error {
	return group().Say(ctx, text)
}

// A saying is what a member says.
type saying struct{ Name, Text string }

// hear returns when the node has heard something.
func hear(ctx context.Context, s saying) error {
	return group().WaitSays(ctx, s.Name, s.Text)
}

// lost returns whom the node has declared dead, or heard that others did.
func lost(ctx context.Context, _ struct{}) ([]string, error) { return group().Lost(), nil }
