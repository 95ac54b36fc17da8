package stacks

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/distkit/dist"
	"github.com/distkit/dist/explore"
)

var replays = flag.Int("replays", 1, "how often to replay each mistake")

// handle serves a request on a node.
var handle atomic.Pointer[func(ctx context.Context, id string) error]

// serve is the end of a served function. The port only tells dist that the node is ready.
func serve(ctx context.Context, f func(ctx context.Context, id string) error) error {
	handle.Store(&f)
	_, err := dist.Self(ctx).Listen("ready")
	return err
}

func handleOnNode(ctx context.Context, id string) error { return (*handle.Load())(ctx, id) }

func request(ctx context.Context, n *dist.Node, id string) error {
	return dist.Do(ctx, n, handleOnNode, id)
}

// A scenario is a sweep, and what it should show.
type scenario struct {
	request func(context.Context, *dist.Node, string) error
	check   func(context.Context, string, []error) error
	options []explore.Option

	labels  []string // of the correct version
	failure string   // of the other, as a regular expression
}

// sweepBoth sweeps both versions of a service, and replays the failure. start runs one on the group "api" of a new cluster.
func sweepBoth(t *testing.T, start func(t *testing.T, c *dist.Cluster, buggy bool) scenario) {
	sweep := func(t *testing.T, buggy bool) (scenario, *transcript) {
		c, said := dist.Require(t), &transcript{T: t}
		s := start(t, c, buggy)
		explore.Exchanges(said, c.Group("api"), s.request, s.check, s.options...)
		return s, said
	}
	t.Run("correct", func(t *testing.T) {
		s, said := sweep(t, false)
		if said.failures != "" {
			t.Fatal("the correct version fails")
		}
		for _, label := range s.labels {
			if !strings.Contains(said.log, " "+label) {
				t.Errorf("no exchange has the label %q", label)
			}
		}
		if line := regexp.MustCompile(`→.*( bytes|from the server).*`).FindString(said.log); line != "" {
			t.Errorf("an exchange has no label: %s", line)
		}
	})
	var replay string
	finds := func(t *testing.T) {
		t.Setenv("DIST_EXCHANGE", replay)
		s, said := sweep(t, true)
		m := regexp.MustCompile(`(?s)` + s.failure + `.*?replay: DIST_EXCHANGE=(\S+)`).FindStringSubmatch(said.failures)
		if m == nil {
			t.Fatalf("no failure matches %#q", s.failure)
		}
		replay = cmp.Or(replay, m[len(m)-1])
	}
	if t.Run("mistake", finds) && replay != "" {
		for range *replays {
			t.Run("replay", finds)
		}
	}
}

// A transcript keeps what a sweep says, and only logs its failures.
type transcript struct {
	*testing.T
	log, failures string
}

func (s *transcript) Logf(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); strings.Contains(text, "→") { // progress comes from another goroutine
		s.log += text
	}
	s.T.Logf(format, args...)
}

func (s *transcript) Errorf(format string, args ...any) {
	s.failures += fmt.Sprintf(format+"\n", args...)
	s.T.Logf(format, args...)
}

// wantCount returns err, or else an error unless got is want.
func wantCount(what string, got, want int, err error) error {
	if err == nil && got != want {
		return fmt.Errorf("got %d %s, want %d", got, what, want)
	}
	return err
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
