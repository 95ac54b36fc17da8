package e2e

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/distkit/dist"
)

// between makes one node send a request to another, over a persistent connection.
func between(ctx context.Context, from, to *dist.Node, path string) error {
	_, err := ask(ctx, http.MethodGet, from.Addr("http"), "/ask/"+to.Addr("http")+path, "")
	return err
}

// timeout is how long to wait for an answer. A timeout is needed because a connection to an exited container hangs instead of
// being refused.
const timeout = 2 * time.Second

// reaches waits for an answer. It retries, because earlier connections may have to be reopened.
func reaches(t *testing.T, from, to *dist.Node) {
	t.Helper()
	dist.Eventually(t, 20*time.Second, func(t testing.TB) {
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		if err := between(ctx, from, to, "/user"); err != nil {
			t.Errorf("%s does not reach %s: %v", from.Name(), to.Name(), err)
		}
	})
}

// waits checks that there is no answer within a time that normally allows many.
func waits(t *testing.T, from, to *dist.Node) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := between(ctx, from, to, "/user"); ctx.Err() == nil {
		t.Errorf("%s is cut off from %s, and has an answer: %v", from.Name(), to.Name(), err)
	}
}

// takes checks that an answer takes at least a given time.
func takes(t *testing.T, least time.Duration, from, to *dist.Node, path string) {
	t.Helper()
	began := time.Now()
	if err := between(t.Context(), from, to, path); err != nil {
		t.Errorf("%s asks %s: %v", from.Name(), to.Name(), err)
	}
	if took := time.Since(began); took < least {
		t.Errorf("%s has %s of %s after %v, want %v at least", from.Name(), path, to.Name(), took, least)
	}
}

//dist:nodes=2 program=plain
func TestFaultsOfProcesses(t *testing.T) {
	c, ctx := require(t), t.Context()
	a, b := c.Node(0), c.Node(1)
	reaches(t, a, b)
	b.Pause()
	waits(t, a, b)
	b.Resume()
	reaches(t, a, b)
	b.Kill()
	if b.Running() {
		t.Error("the node runs after Kill")
	}
	b.Restart(ctx)
	reaches(t, a, b)
	for _, end := range []func() error{b.Kill, func() error { return b.Stop(ctx) }, func() error { return b.Restart(ctx) }} {
		b.Restart(ctx)
		b.Pause()
		end()
	}
	reaches(t, a, b)
}

//dist:nodes=3 program=plain
func TestFaultsOfNetworks(t *testing.T) {
	c := require(t)
	networkFaults(t, c)
}

// Containers, programs of this machine and nodes of the test binary are in one network.
//
//dist:group=container nodes=1 program=plain
//dist:group=process nodes=1 program=process
//dist:group=test nodes=1 ports=http
func TestFaultsBetweenKinds(t *testing.T) {
	c := require(t)
	if _, err := dist.CallAll(t.Context(), c.Group("test"), serve, struct{}{}); err != nil {
		t.Fatal(err)
	}
	networkFaults(t, c)
}

// The test's own connections to a container have faults, and its probes have none.
//
//dist:nodes=1 program=plain
func TestFaultsOfClient(t *testing.T) {
	c, ctx := require(t), t.Context()
	n := c.Node(0)
	c.Client().Link(n).Cut()
	if err := n.Restart(ctx); err != nil {
		t.Fatal(err)
	}
	c.Heal()

	c.Client().Link(n).Replies().Sever()
	lost := make(chan error, 1)
	go func() {
		_, err := ask(ctx, http.MethodPut, n.Addr("http"), "/file/tmp/request", "arrived")
		lost <- err
	}()
	dist.Eventually(t, time.Minute, func(t testing.TB) {
		if text, err := n.ReadFile(ctx, "/tmp/request"); string(text) != "arrived" {
			t.Errorf("the request has not arrived: %q, %v", text, err)
		}
	})
	c.Heal()
	if err := <-lost; err == nil {
		t.Error("the reply has arrived")
	}
	wants{"/file/tmp/request": "arrived"}.check(t, n)
}

// serve runs the server's handler on a node of the test binary.
func serve(ctx context.Context, _ struct{}) (struct{}, error) {
	l, err := dist.Self(ctx).Listen("http")
	if err != nil {
		return struct{}{}, err
	}
	s := &http.Server{Handler: Handler()}
	go s.Serve(l)
	dist.Self(ctx).Cleanup(func() { s.Close() })
	return struct{}{}, nil
}

// networkFaults injects all faults between each pair of three nodes.
func networkFaults(t *testing.T, c *dist.Cluster) {
	const delay = 100 * time.Millisecond
	for i, a := range c.Nodes() {
		b, other := c.Nodes()[(i+1)%3], c.Nodes()[(i+2)%3]
		reaches(t, a, b)

		c.Partition([]*dist.Node{a})
		waits(t, a, b)
		waits(t, b, a)
		reaches(t, b, other)
		c.Heal()
		reaches(t, a, b)

		c.Isolate(b)
		waits(t, a, b)
		reaches(t, a, other)
		c.Heal()
		reaches(t, b, a)

		c.Link(b, a).Cut()
		waits(t, a, b)
		c.Link(b, a).Heal()
		reaches(t, a, b)

		c.Link(a, b).Delay(delay, 0)
		takes(t, delay, a, b, "/user")
		c.Link(a, b).Heal()

		c.Link(b, a).Bandwidth(100_000)
		takes(t, delay, a, b, "/bytes/20000")
		c.Link(b, a).Heal()

		lost := make(chan error)
		go func() {
			_, err := ask(t.Context(), http.MethodPost, a.Addr("http"), "/ask/"+b.Addr("http")+"/hang/"+a.Name(), "")
			lost <- err
		}()
		waitLog(t, b, a.Name()+" hangs")
		c.Link(a, b).Reset()
		if err := <-lost; err == nil {
			t.Errorf("%s has an answer of %s over a connection that was reset", a.Name(), b.Name())
		}
	}
}
