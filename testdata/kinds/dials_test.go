package kinds

import (
	"errors"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"github.com/distkit/dist"
	"github.com/distkit/dist/internal/cluster/network/namespaces"
	"github.com/distkit/dist/internal/sys/private"
)

// Package e2e checks that the log has the limit once.
//
//dist:nodes=2 program=target
func TestDials(t *testing.T) {
	observeDials(newScene(t, dist.Require(t), ""))
}

// observeDials checks that each fault either holds up a dial, or says that it does not.
func observeDials(s scene) {
	const delay = 10 * time.Minute // longer than any dial is given
	check := func(what string, inject func(), connects func(limit time.Duration) bool) {
		inject()
		defer s.c.Heal()
		applied := private.Get(s.c).Applied()
		if limits := applied[len(applied)-1].Limits; len(limits) == 0 && connects(silence) {
			s.Errorf("%s does not hold up a dial, and does not say so", what)
		} else if len(limits) > 0 && !connects(time.Minute) {
			s.Errorf("%s holds up a dial, but says: %q", what, limits)
		}
	}

	if *place != "pod" {
		link := s.c.Client().Link(s.b)
		check("a cut of the client", func() { link.Cut() }, s.clientConnects)
		check("a severed client", func() { link.Sever() }, s.clientConnects)
		check("a delay of requests", func() { link.Delay(delay, 0) }, s.clientConnects)
		check("a delay of replies", func() { link.Replies().Delay(delay, 0) }, s.clientConnects)
	}
	check("a partition", func() { s.c.Partition(s.c.Nodes()[:1]) }, s.nodeConnects)
	check("a severed link", func() { s.ab.Sever() }, s.nodeConnects)
	check("a cut of the way back", func() { s.c.Link(s.b, s.a).Cut() }, s.nodeConnects)
	if os.Getenv("DIST_NETWORK_FAULTS") != "namespaces" || namespaces.TryShaping() == nil {
		check("a delay", func() { s.ab.Delay(delay, 0) }, s.nodeConnects)
	}
}

// clientConnects reports whether the test's dial to b succeeds within a limit.
func (s scene) clientConnects(limit time.Duration) bool {
	c, err := net.DialTimeout("tcp", s.b.Addr("rpc"), limit)
	if err == nil {
		c.Close()
	} else if e, ok := errors.AsType[net.Error](err); !ok || !e.Timeout() {
		s.Fatal(err)
	}
	return err == nil
}

// nodeConnects reports whether a's dial to b succeeds within a limit.
func (s scene) nodeConnects(limit time.Duration) bool {
	got := s.ask(s.a, fmt.Sprintf("probe %v %s", limit, s.b.Addr("rpc")))
	if got != "true" && got != "false" {
		s.Fatal(got)
	}
	return got == "true"
}
